"""Copies `in` to `out` at least once: it commits a batch only after the brokers have acknowledged all of it."""

import argparse
import os
import signal
import sys
import threading

from confluent_kafka import Consumer, KafkaError, KafkaException, Message, Producer

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("--mistake", choices=["commit-first", "auto-commit", "ignore-delivery"])
MISTAKE = parser.parse_args().mistake
SERVERS = os.environ["KAFKA_BOOTSTRAP_SERVERS"]


def main() -> None:
    stop = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stop.set())

    producer = Producer({"bootstrap.servers": SERVERS, "enable.idempotence": True})
    consumer = Consumer({
        "bootstrap.servers": SERVERS,
        "group.id": "at-least-once",
        "auto.offset.reset": "earliest",
        "enable.auto.commit": MISTAKE == "auto-commit",
    })
    consumer.subscribe(["in"])

    # Any exception ends the process. The next start resumes at the committed offsets.
    try:
        while not stop.is_set():
            if batch := read(consumer):
                copy(batch, consumer, producer)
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


def copy(batch: list[Message], consumer: Consumer, producer: Producer) -> None:
    if MISTAKE == "commit-first":
        commit(consumer)

    reports: list[KafkaError | None] = []
    for message in batch:
        producer.produce("out", key=message.key(), value=message.value(), on_delivery=lambda error, _: reports.append(error))

    if MISTAKE == "auto-commit":
        producer.poll(0)
        return

    if MISTAKE == "ignore-delivery":
        producer.flush(5)
    else:
        producer.flush()
        if errors := [error for error in reports if error is not None]:
            raise KafkaException(errors[0])

    if MISTAKE != "commit-first":
        commit(consumer)


def commit(consumer: Consumer) -> None:
    try:
        consumer.commit(asynchronous=False)
    except KafkaException as exception:
        # There is nothing to commit if a rebalance took the partitions away.
        if exception.args[0].code() != KafkaError._NO_OFFSET:
            raise


if __name__ == "__main__":
    main()
