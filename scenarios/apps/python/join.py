"""Joins each record of `orders` and `refunds` with its customer from the table `customers`, exactly once."""

import argparse
import json

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, TopicPartition
from stage import SERVERS, Stage, next_offsets

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("--mistake", choices=["refunds-outside-transaction"])
MISTAKE = parser.parse_args().mistake


def main() -> None:
    customers = load("customers")
    stage = Stage("join", ["orders", "refunds"])

    for batch in filter(None, stage.batches()):
        outputs = []
        for message in batch:
            joined = json.loads(message.value()) | {"kind": message.topic(), "customer": customers[message.key()]}
            outputs.append(("out", message.key(), json.dumps(joined).encode()))

        late = [message for message in batch if MISTAKE and message.topic() == "refunds"]
        stage.write(outputs, [message for message in batch if message not in late])
        if late:
            stage.consumer.commit(offsets=next_offsets(late), asynchronous=False)


def load(topic: str) -> dict[bytes, object]:
    """Reads the whole table at every start, since it lives only in memory."""
    consumer = Consumer({"bootstrap.servers": SERVERS, "group.id": "unused", "enable.auto.commit": False, "enable.partition.eof": True})
    unread = set(consumer.list_topics(topic).topics[topic].partitions)
    consumer.assign([TopicPartition(topic, partition, OFFSET_BEGINNING) for partition in unread])

    table = {}
    while unread:
        message = consumer.poll()
        if message.error() is None:
            table[message.key()] = json.loads(message.value())
        elif message.error().code() == KafkaError._PARTITION_EOF:
            unread.discard(message.partition())
    consumer.close()
    return table


if __name__ == "__main__":
    main()
