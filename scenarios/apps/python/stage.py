"""What join.py, retry.py and pair.py share: a consumer whose offsets are committed in the transaction of its outputs.

Any exception ends the process. The next start settles the transaction, and resumes at the committed offsets.
"""

import os
import signal
import threading
from collections.abc import Iterator, Sequence

from confluent_kafka import Consumer, KafkaException, Message, Producer, TopicPartition

SERVERS = os.environ["KAFKA_BOOTSTRAP_SERVERS"]


class Stage:
    def __init__(self, name: str, topics: list[str], isolation: str = "read_committed") -> None:
        self.producer = Producer({"bootstrap.servers": SERVERS, "transactional.id": f"{name}-{os.environ.get('INSTANCE', '0')}"})
        self.producer.init_transactions()

        self.batch: list[Message] = []
        self.consumer = Consumer({
            "bootstrap.servers": SERVERS,
            "group.id": name,
            "auto.offset.reset": "earliest",
            "enable.auto.commit": False,
            "isolation.level": isolation,
        })
        self.consumer.subscribe(topics, on_revoke=lambda *_: self.batch.clear())

    def batches(self) -> Iterator[list[Message]]:
        """Yields a batch at least every second, which may be empty. SIGTERM ends that."""
        stop = threading.Event()
        signal.signal(signal.SIGTERM, lambda *_: stop.set())

        while not stop.is_set():
            self.batch.clear()
            while len(self.batch) < 100 and (message := self.consumer.poll(0.1 if self.batch else 1.0)) is not None:
                error = message.error()
                if error is None:
                    self.batch.append(message)
                elif error.fatal():
                    raise KafkaException(error)
            yield self.batch
        self.consumer.close()

    def write(self, outputs: Sequence[tuple[str, bytes | None, bytes | None]], done: list[Message]) -> None:
        """Writes each output, given as topic, key and value, and commits the inputs that are done."""
        membership = self.consumer.consumer_group_metadata()
        self.producer.begin_transaction()
        for topic, key, value in outputs:
            self.producer.produce(topic, key=key, value=value)
        if done:
            self.producer.send_offsets_to_transaction(next_offsets(done), membership)
        self.producer.commit_transaction()


def next_offsets(messages: list[Message]) -> list[TopicPartition]:
    last = {(message.topic(), message.partition()): message.offset() for message in messages}
    return [TopicPartition(topic, partition, offset + 1) for (topic, partition), offset in last.items()]
