"""A member of the share group `python`. It ends when it gets a line of input. Argument: bootstrap servers.

It releases a record that ends in 7 at its first delivery, and accepts all others. It prints what it did with each record, and
after each commit whether the brokers have confirmed it.
"""

import select
import sys

from confluent_kafka import AcknowledgeType, ShareConsumer

config = {"bootstrap.servers": sys.argv[1], "group.id": "python", "share.acknowledgement.mode": "explicit", "log_level": 2}
with ShareConsumer(config) as consumer:
    consumer.subscribe(["jobs"])
    while not select.select([sys.stdin], [], [], 0)[0]:
        records = [record for record in consumer.poll(0.2) if not record.error()]
        if not records:
            continue
        for record in records:
            value = record.value().decode()
            fails = value.endswith("7") and record.delivery_count() == 1
            consumer.acknowledge(record, AcknowledgeType.RELEASE if fails else AcknowledgeType.ACCEPT)
            print("released" if fails else "accepted", value)
        print("unconfirmed" if any(consumer.commit_sync(20).values()) else "confirmed", flush=True)
