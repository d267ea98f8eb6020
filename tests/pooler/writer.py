"""Inserts numbers with psycopg while the file "write" exists, and prints each one after its commit.

An error is one line on the standard error output. The program then connects again.
"""
import os
import sys
import time

import psycopg

number = 0
while os.path.exists("write"):
    try:
        # psycopg prepares a statement after some executions, unless the threshold is None
        with psycopg.connect(prepare_threshold=0 if sys.argv[1] == "prepared" else None) as connection:
            while os.path.exists("write"):
                number += 1
                connection.execute("INSERT INTO written VALUES ('psycopg', %s)", [number])
                connection.commit()
                print(number, flush=True)
                time.sleep(0.02)
    except psycopg.Error as error:
        print(*str(error).split(), file=sys.stderr, flush=True)
        time.sleep(0.1)
