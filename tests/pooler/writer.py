"""Inserts numbers with psycopg until the file "stop" exists, and prints each one after its commit. The first error ends it."""
import itertools
import os
import sys
import time

import psycopg

# psycopg prepares a statement after some executions, unless the threshold is None
with psycopg.connect(prepare_threshold=0 if sys.argv[1] == "prepared" else None) as connection:
    for number in itertools.count(1):
        connection.execute("INSERT INTO written VALUES ('psycopg', %s)", [number])
        connection.commit()
        print(number, flush=True)
        if os.path.exists("stop"):
            break
        time.sleep(0.02)
