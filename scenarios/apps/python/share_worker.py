"""Copies `in` to `out` at least once in a share group: it accepts a record only after its copy is acknowledged."""

import argparse
import os
import signal
import threading
from functools import partial

from confluent_kafka import AcknowledgeType, KafkaError, Message, Producer, ShareConsumer

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("--mistake", choices=["accept-first", "ignore-delivery", "ignore-patiently", "release-at-once"])
MISTAKE = parser.parse_args().mistake
SERVERS = os.environ["KAFKA_BOOTSTRAP_SERVERS"]


def main() -> None:
    stop = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stop.set())

    # Each release uses up one of a record's five deliveries, so the producer keeps trying for five minutes first.
    patience_ms = 5_000 if MISTAKE in ("ignore-delivery", "release-at-once") else 300_000
    producer = Producer({"bootstrap.servers": SERVERS, "enable.idempotence": True, "delivery.timeout.ms": patience_ms})
    consumer = ShareConsumer({"bootstrap.servers": SERVERS, "group.id": "workers", "share.acknowledgement.mode": "explicit"})
    consumer.subscribe(["in"])

    # Any exception ends the process. The records that it held are then delivered again.
    try:
        while not stop.is_set():
            if batch := list(consumer.poll(0.5)):
                copy(batch, consumer, producer)
    finally:
        consumer.close()


def copy(batch: list[Message], consumer: ShareConsumer, producer: Producer) -> None:
    if MISTAKE == "accept-first":
        for message in batch:
            consumer.acknowledge(message, AcknowledgeType.ACCEPT)
        consumer.commit_sync()

    def delivered(message: Message, error: KafkaError | None, _: Message) -> None:
        if MISTAKE != "accept-first":
            is_safe = error is None or MISTAKE in ("ignore-delivery", "ignore-patiently")
            consumer.acknowledge(message, AcknowledgeType.ACCEPT if is_safe else AcknowledgeType.RELEASE)

    for message in batch:
        producer.produce("out", key=message.key(), value=message.value(), on_delivery=partial(delivered, message))
    producer.flush()

    # A failed acknowledgement needs no handling: its record comes again.
    consumer.commit_sync()


if __name__ == "__main__":
    main()
