"""The load of FailoverTest with pymongo; see Load.java. Arguments: URI, resume token, names of workers."""
import os
import sys
import threading
import time

import pymongo

ALL_WORKERS = 6
client = pymongo.MongoClient(sys.argv[1])
shop = client.get_default_database()
stopping = threading.Event()


def report(line):
    os.write(1, (line.replace("\n", " ") + "\n").encode())


def play(worker, number):
    order = {"_id": f"{worker}-{number}", "worker": worker}

    def draw():
        counter = shop.counters.find_one_and_update({"_id": worker}, {"$inc": {"tickets": 1}})
        assert counter["tickets"] == number - 1, counter

    def read():
        assert shop.orders.find_one({"_id": order["_id"]}) == order, order

    def pay(session):
        shop.payments.insert_one(order, session=session)
        shop.counters.update_one({"_id": worker}, {"$inc": {"paid": 1}}, session=session)

    def transaction():
        with client.start_session() as session:
            session.with_transaction(pay)

    longest = 0
    for operation in (lambda: shop.orders.insert_one(order),
                      lambda: shop.counters.update_one({"_id": "all"}, {"$inc": {"orders": 1}}),
                      draw, read, transaction):
        start = time.monotonic()
        operation()
        longest = max(longest, time.monotonic() - start)
    report(f"round {worker} {number} {round(longest * 1000)}")


def work(worker):
    try:
        number = 0
        while not stopping.is_set():
            number += 1
            play(worker, number)
            if os.path.exists("target/slow-load"):
                time.sleep(1)
        shop.orders.insert_one({"_id": f"{worker}-{number + 1}", "last": True})
    except Exception as error:
        report(f"error {worker} {error!r}")


def watch():
    try:
        finished = 0
        with shop.orders.watch(resume_after={"_data": sys.argv[2]}) as stream:
            while finished < ALL_WORKERS:
                order = stream.next()["fullDocument"]
                report(f"event python {order['_id']}")
                finished += "last" in order
    except Exception as error:
        report(f"error in the stream of python {error!r}")


threading.Thread(target=watch).start()
for name in sys.argv[3:]:
    threading.Thread(target=work, args=(name,)).start()
sys.stdin.read()
stopping.set()
for thread in threading.enumerate():
    if thread is not threading.current_thread() and not thread.daemon:
        thread.join()
