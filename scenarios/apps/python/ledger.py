"""Books each payment of `in` once in MariaDB: it adds the entry, and marks the id as seen in the same transaction."""

import argparse
import functools
import json
import os
import signal
import sys
import threading

import pymysql
from confluent_kafka import Consumer, KafkaException

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("--mistake", choices=["two-transactions", "swallow-error"])
MISTAKE = parser.parse_args().mistake


def main() -> None:
    stop = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stop.set())

    # The consumer commits in the background, but only the offsets that were stored after their booking.
    consumer = Consumer({
        "bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"],
        "group.id": "ledger",
        "auto.offset.reset": "earliest",
        "isolation.level": "read_committed",
        "enable.auto.offset.store": False,
    })
    consumer.subscribe(["in"])

    # Any exception ends the process. The next start resumes at the committed offsets.
    try:
        while not stop.is_set():
            message = consumer.poll(0.5)
            if message is None:
                continue

            if error := message.error():
                if error.fatal():
                    raise KafkaException(error)
                print(error, file=sys.stderr)
            elif handle(json.loads(message.value() or b""), stop):
                consumer.store_offsets(message)
    finally:
        consumer.close()


def handle(payment: dict[str, int], stop: threading.Event) -> bool:
    """Retries until the database has the payment. Returns false if the service is stopped first."""
    while not stop.is_set():
        try:
            book(payment)
            return True
        except pymysql.Error as error:
            print(f"booking {payment['id']}: {error}", file=sys.stderr)
            # This drops the connection, and with it the open transaction.
            database.cache_clear()
            if MISTAKE == "swallow-error":
                return True
        stop.wait(1)
    return False


def book(payment: dict[str, int]) -> None:
    # If two instances race, the key of `seen` fails the second transaction.
    with database().cursor() as cursor:
        if not cursor.execute("SELECT 1 FROM seen WHERE id = %s", [payment["id"]]):
            cursor.execute("INSERT INTO entries VALUES (%s, %s)", [payment["id"], payment["amount"]])
            if MISTAKE == "two-transactions":
                database().commit()
            cursor.execute("INSERT INTO seen VALUES (%s)", [payment["id"]])
    database().commit()


@functools.cache
def database() -> pymysql.Connection:
    return pymysql.connect(
        host=os.environ["MYSQL_HOST"],
        port=int(os.environ["MYSQL_TCP_PORT"]),
        user=os.environ["MYSQL_USER"],
        password=os.environ.get("MYSQL_PWD", ""),
        database=os.environ["MYSQL_DATABASE"],
    )


if __name__ == "__main__":
    main()
