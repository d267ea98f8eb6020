import itertools
import time

from django.core import signals
from django.core.management import BaseCommand
from django.db import Error, transaction

from shop.models import Item


class Command(BaseCommand):
    """Acts like a series of requests, at whose signals Django checks its connection."""

    def handle(self, **options):
        for number in itertools.count(1):
            signals.request_started.send(None)
            try:
                with transaction.atomic():
                    Item.objects.create(number=number)
                    time.sleep(0.2)
                print(number, flush=True)
                for _ in Item.objects.order_by("-number")[:2].iterator(chunk_size=1):
                    time.sleep(0.05)
            except Error as error:
                self.stderr.write(repr(error))
                time.sleep(0.2)
            signals.request_finished.send(None)
