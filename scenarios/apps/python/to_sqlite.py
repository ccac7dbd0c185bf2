"""Stores each payment of `in` in SQLite exactly once, even if it was sent twice: the payment's id is a unique key."""

import argparse
import json
import os
import signal
import sqlite3
import sys
import threading
from pathlib import Path

from confluent_kafka import Consumer, KafkaError, KafkaException, Message

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("--mistake", choices=["commit-first", "unique-by-offset", "unique-in-memory", "two-writes"])
MISTAKE = parser.parse_args().mistake


def main() -> None:
    stop = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stop.set())

    database = sqlite3.connect(Path(os.environ["TRIAL_DIR"], "payments.db"))
    database.execute("PRAGMA journal_mode = WAL")
    database.execute("CREATE TABLE IF NOT EXISTS payments (id INTEGER, amount INTEGER, unique_key TEXT UNIQUE)")
    database.execute("CREATE TABLE IF NOT EXISTS done (id INTEGER PRIMARY KEY)")

    consumer = Consumer({
        "bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"],
        "group.id": "to-sqlite",
        "auto.offset.reset": "earliest",
        "enable.auto.commit": False,
    })
    consumer.subscribe(["in"])

    # Any exception ends the process. The next start resumes at the committed offsets.
    seen: set[int] = set()
    try:
        while not stop.is_set():
            batch = read(consumer)
            if batch and MISTAKE == "commit-first":
                commit(consumer)
                store(batch, database, seen)
            elif batch:
                store(batch, database, seen)
                commit(consumer)
    finally:
        consumer.close()


def read(consumer: Consumer) -> list[Message]:
    batch = []
    for message in consumer.consume(100, 0.5):
        error = message.error()
        if error is None:
            batch.append(message)
        elif error.fatal():
            raise KafkaException(error)
        else:
            print(error, file=sys.stderr)
    return batch


def store(batch: list[Message], database: sqlite3.Connection, seen: set[int]) -> None:
    rows = []
    for message in batch:
        payment = json.loads(message.value() or b"")
        unique_key = payment["id"]

        if MISTAKE == "unique-by-offset":
            unique_key = f"{message.partition()}@{message.offset()}"
        if MISTAKE == "unique-in-memory":
            if payment["id"] in seen:
                continue
            seen.add(payment["id"])
            unique_key = None

        if MISTAKE == "two-writes":
            store_in_two_steps(payment, database)
            continue

        rows.append((payment["id"], payment["amount"], unique_key))

    with database:
        database.executemany("INSERT INTO payments VALUES (?, ?, ?) ON CONFLICT DO NOTHING", rows)


def store_in_two_steps(payment: dict[str, int], database: sqlite3.Connection) -> None:
    if not database.execute("SELECT 1 FROM done WHERE id = ?", [payment["id"]]).fetchall():
        with database:
            database.execute("INSERT INTO payments VALUES (?, ?, NULL)", [payment["id"], payment["amount"]])
        with database:
            database.execute("INSERT INTO done VALUES (?)", [payment["id"]])


def commit(consumer: Consumer) -> None:
    try:
        consumer.commit(asynchronous=False)
    except KafkaException as exception:
        # There is nothing to commit if a rebalance took the partitions away.
        if exception.args[0].code() != KafkaError._NO_OFFSET:
            raise


if __name__ == "__main__":
    main()
