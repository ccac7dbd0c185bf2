"""Copies `in` to `out` exactly once, with one transaction per batch."""

import argparse
import os
import signal
import sys
import threading
from collections.abc import Callable

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaException, Message, Producer, TopicPartition

MISTAKES = ["offsets-outside-transaction", "no-rewind", "read-uncommitted", "off-by-one", "last-offset-only", "redo-commit"]
parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("--mistake", choices=MISTAKES)
MISTAKE = parser.parse_args().mistake
SERVERS = os.environ["KAFKA_BOOTSTRAP_SERVERS"]


def main() -> None:
    stop = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stop.set())

    producer = new_producer()
    consumer = Consumer({
        "bootstrap.servers": SERVERS,
        "group.id": "pipeline",
        "auto.offset.reset": "earliest",
        "enable.auto.commit": False,
        "isolation.level": "read_uncommitted" if MISTAKE == "read-uncommitted" else "read_committed",
    })

    # A rebalance revokes all partitions, and their next owners start at the committed offsets.
    batch: list[Message] = []
    consumer.subscribe(["in"], on_revoke=lambda *_: batch.clear())

    try:
        while not stop.is_set():
            fill(batch, consumer)
            if not batch:
                continue

            try:
                copy(batch, consumer, producer)
            except KafkaException as exception:
                if MISTAKE == "redo-commit" and exception.args[0].retriable():
                    producer = new_producer()
                    copy(batch, consumer, producer)
                elif exception.args[0].txn_requires_abort():
                    print(f"aborting: {exception}", file=sys.stderr)
                    retry(producer.abort_transaction)
                    if MISTAKE != "no-rewind":
                        rewind(consumer)
                else:
                    # The next start settles the transaction, and resumes at the committed offsets.
                    raise
            batch.clear()
    finally:
        consumer.close()


def new_producer() -> Producer:
    producer = Producer({"bootstrap.servers": SERVERS, "transactional.id": f"pipeline-{os.environ.get('INSTANCE', '0')}"})
    retry(producer.init_transactions)
    return producer


def fill(batch: list[Message], consumer: Consumer) -> None:
    while len(batch) < 100 and (message := consumer.poll(0.1 if batch else 1.0)) is not None:
        error = message.error()
        if error is None:
            batch.append(message)
        elif error.fatal():
            raise KafkaException(error)
        else:
            print(error, file=sys.stderr)


def copy(batch: list[Message], consumer: Consumer, producer: Producer) -> None:
    # With this, the group refuses the offsets if the partitions have moved to another member.
    membership = consumer.consumer_group_metadata()
    offsets = next_offsets(batch[-1:] if MISTAKE == "last-offset-only" else batch)

    producer.begin_transaction()
    for message in batch:
        producer.produce("out", key=message.key(), value=message.value())

    if MISTAKE == "offsets-outside-transaction":
        retry(producer.commit_transaction)
        consumer.commit(offsets=offsets, asynchronous=False)
        return

    retry(lambda: producer.send_offsets_to_transaction(offsets, membership))
    if MISTAKE == "redo-commit":
        producer.commit_transaction(10)
    else:
        retry(producer.commit_transaction)


def next_offsets(batch: list[Message]) -> list[TopicPartition]:
    step = 0 if MISTAKE == "off-by-one" else 1
    last = {message.partition(): message.offset() for message in batch}
    return [TopicPartition("in", partition, offset + step) for partition, offset in last.items()]


def rewind(consumer: Consumer) -> None:
    """Reads the aborted batch again: an abort does not move the consumer."""
    for partition in consumer.committed(consumer.assignment()):
        if partition.error:
            raise KafkaException(partition.error)
        if partition.offset < 0:
            partition.offset = OFFSET_BEGINNING
        consumer.seek(partition)


def retry(call: Callable[[], object]) -> None:
    """Repeats a transactional call until its outcome is known. A call that timed out may have succeeded."""
    while True:
        try:
            call()
            return
        except KafkaException as exception:
            if not exception.args[0].retriable():
                raise


if __name__ == "__main__":
    main()
