"""Copies `in` to `out` with confluent-kafka. Its argument is at-least-once, idempotent or transactions."""

from __future__ import annotations

import os
import sys
import traceback

from confluent_kafka import Consumer, KafkaException, Message, Producer, TopicPartition


def main() -> None:
    transactional = {"at-least-once": False, "idempotent": False, "transactions": True}[sys.argv[1]]
    servers = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"]}
    if transactional:
        producer = Producer({**servers, "transactional.id": "copy-" + os.environ["INSTANCE"]})
        producer.init_transactions()
    else:
        producer = Producer({**servers, "enable.idempotence": sys.argv[1] == "idempotent"})

    # The client reads only committed records by default.
    consumer = Consumer({**servers, "group.id": "copy", "auto.offset.reset": "earliest", "enable.auto.commit": False})
    batch: list[Message] = []
    consumer.subscribe(["in"], on_revoke=lambda *_: batch.clear())

    while True:
        fill(batch, consumer)
        ends = {record.partition(): record.offset() + 1 for record in batch}
        offsets = [TopicPartition("in", partition, end) for partition, end in ends.items()]

        if transactional:
            member = consumer.consumer_group_metadata()
            producer.begin_transaction()
            write(batch, producer)
            producer.send_offsets_to_transaction(offsets, member, 60)
            producer.commit_transaction()
        else:
            write(batch, producer)
            try:
                consumer.commit(offsets=offsets, asynchronous=False)
            except KafkaException as error:
                print("not committed:", error)
        batch.clear()


def fill(batch: list[Message], consumer: Consumer) -> None:
    while len(batch) < 100:
        record = consumer.poll(0.05 if batch else 1)
        if record is not None:
            if record.error():
                raise KafkaException(record.error())
            batch.append(record)
        elif batch:
            return


def write(batch: list[Message], producer: Producer) -> None:
    errors = []
    for record in batch:
        producer.produce("out", record.value(), record.key(), on_delivery=lambda error, _: errors.append(error))
    producer.flush()

    if len(errors) != len(batch) or any(errors):
        raise RuntimeError(f"not written: {set(map(str, errors))}")


try:
    main()
finally:
    # Closing a client after an error can block. The next start resumes at the committed offsets.
    traceback.print_exc()
    os._exit(1)
