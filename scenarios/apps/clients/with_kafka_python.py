"""Copies `in` to `out` with kafka-python. Its arguments are at-least-once or at-most-once, and optionally --verbose."""

import os
import sys
import traceback

from kafka import ConsumerRebalanceListener, KafkaConsumer, KafkaProducer
from kafka.errors import CommitFailedError


class Log(ConsumerRebalanceListener):
    def on_partitions_assigned(self, assigned: object) -> None:
        print("assigned:", assigned)

    def on_partitions_revoked(self, revoked: object) -> None:
        print("revoked:", revoked)


def main() -> None:
    commits_first = {"at-least-once": False, "at-most-once": True}[sys.argv[1]]
    servers = os.environ["KAFKA_BOOTSTRAP_SERVERS"].split(",")
    producer = KafkaProducer(bootstrap_servers=servers, acks="all", enable_idempotence=True)
    consumer = KafkaConsumer(
        bootstrap_servers=servers,
        group_id="copy",
        enable_auto_commit=False,
        auto_offset_reset="earliest",
        isolation_level="read_committed",
    )
    consumer.subscribe(["in"], listener=Log() if "--verbose" in sys.argv else None)

    while True:
        batch = [record for records in consumer.poll(timeout_ms=1000).values() for record in records]
        if not batch:
            continue

        if commits_first:
            consumer.commit()
        for delivery in [producer.send("out", record.value, record.key) for record in batch]:
            delivery.get()
        if not commits_first:
            try:
                consumer.commit()
            except CommitFailedError as error:
                print("not committed:", error)


try:
    main()
finally:
    # Closing a client after an error can block. The next start resumes at the committed offsets.
    traceback.print_exc()
    os._exit(1)
