"""Runs a command of Django. The test writes the setting DATABASES to database.py."""
import os
import runpy

from django.conf import settings
from django.core.management import execute_from_command_line

settings.configure(
    DATABASES=runpy.run_path("database.py", {"os": os})["DATABASES"],
    INSTALLED_APPS=["django.contrib.auth", "django.contrib.contenttypes", "shop"],
    USE_TZ=True,
)
execute_from_command_line()
