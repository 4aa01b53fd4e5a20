"""A PostgreSQL client for lab hosts that commits rows through libpq: `libpq_client.py CONNINFO`.

One connection writes all the time with the given parameters, and is reopened only after an error. Each line on
standard input also starts a search for the first moment at which a new connection can commit. Every commit is printed
as `SOURCE KEY VALUE SENT ANSWERED`, where SOURCE is the number of the lasting connection, or `new`.
"""

import itertools
import os
import secrets
import sys
import threading
import time
from contextlib import closing, suppress

import psycopg2

_INTERVAL, _NEW_INTERVAL = 0.1, 0.2
#: New connections overlap, so that one that hangs delays no other. They must not use up max_connections.
_MAX_NEW, _NEW_TIMEOUTS = 20, "tcp_user_timeout=2000"


def commit(connection, source):
    key, value, sent = f"client-{secrets.token_hex(8)}", secrets.token_hex(32), time.monotonic()
    connection.autocommit = True
    connection.cursor().execute("INSERT INTO writes VALUES (%s, %s)", (key, value))
    os.write(1, f"{source} {key} {value} {sent} {time.monotonic()}\n".encode())


def keep_writing(conninfo):
    for number in itertools.count():
        with suppress(psycopg2.Error), closing(psycopg2.connect(conninfo)) as connection:
            while True:
                commit(connection, number)
                time.sleep(_INTERVAL)
        time.sleep(_INTERVAL)


def connect_until_commit(conninfo):
    done, slots = threading.Event(), threading.Semaphore(_MAX_NEW)

    def attempt():
        with suppress(psycopg2.Error), closing(psycopg2.connect(f"{conninfo} {_NEW_TIMEOUTS}")) as connection:
            commit(connection, "new")
            done.set()
        slots.release()

    while not done.wait(_NEW_INTERVAL):
        if slots.acquire(blocking=False):
            threading.Thread(target=attempt, daemon=True).start()


if __name__ == "__main__":
    threading.Thread(target=keep_writing, args=sys.argv[1:], daemon=True).start()
    for _line in sys.stdin:
        threading.Thread(target=connect_until_commit, args=sys.argv[1:], daemon=True).start()
