"""Runs the loop from the guide, which the test writes to loop.py. A job prints its number."""
import runpy
import sys
import time

import psycopg


def run_waiting_jobs():
    with psycopg.connect("host=localhost port=6432 dbname=app user=app") as connection:
        jobs = connection.execute("UPDATE job SET done = true WHERE NOT done RETURNING number").fetchall()
    for (number,) in jobs:
        print(number, flush=True)


runpy.run_path("loop.py", {"psycopg": psycopg, "run_waiting_jobs": run_waiting_jobs, "sys": sys, "time": time})
