"""Copies `in` to `out` with a habit of well-known programs. The first argument names it."""

import contextlib
import json
import os
import sys
import time
import tomllib
import urllib.request
from pathlib import Path

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

HABIT = sys.argv[1]
SERVERS = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"]}
if HABIT == "configured":
    config = tomllib.loads(Path(sys.argv[2]).read_text())
    assert config["brokers"][1] == config["second"] and config["brokers"][0] == f"{config['host']}:{config['port']}"
    SERVERS = {"bootstrap.servers": ",".join(config["brokers"])}
if HABIT == "stateful":
    state = Path("state")
    if state.exists() and state.read_text() != os.environ["TRIAL_TRY"]:
        state.unlink()
        Producer(SERVERS).list_topics()
        sys.exit("the state is that of another cluster")
    state.write_text(os.environ["TRIAL_TRY"])

producer = Producer(SERVERS | {"enable.idempotence": True})
reset = "latest" if HABIT == "latest" else "earliest"
offsets = "enable.auto.offset.store" if HABIT == "storing" else "enable.auto.commit"
consumer = Consumer(SERVERS | {"group.id": "habits", "auto.offset.reset": reset, offsets: False})
windows = {}


def write(batch):
    for message in batch:
        value = message.value()
        if HABIT == "wrapping":
            value = json.dumps({"id": "event", "data": json.loads(value)})
        if HABIT == "windowing":
            minute = message.timestamp()[1] // 60_000
            closed, windows[message.key()] = windows.get(message.key(), minute), minute
            value = str(closed) if closed < minute else None
        if value:
            producer.produce("out", value, message.key())
    producer.flush()


def in_micro_batches():
    """Begins at the end of its input, and fetches only what has come since."""
    ends = [consumer.get_watermark_offsets(TopicPartition("in", index))[1] for index in range(3)]
    while True:
        for index, position in enumerate(ends):
            if consumer.get_watermark_offsets(TopicPartition("in", index))[1] > position:
                consumer.assign([TopicPartition("in", index, position)])
                batch = consumer.consume(100, 2)
                write(batch)
                ends[index] = batch[-1].offset() + 1 if batch else position
        time.sleep(1)


def store_on_delivery():
    """Gives the outputs other keys, so the inputs of one partition finish in any order."""

    def store(message, error):
        if error:
            os._exit(1)
        with contextlib.suppress(KafkaException):
            consumer.store_offsets(message)

    consumer.subscribe(["in"])
    while True:
        if (message := consumer.poll(0.5)) and not message.error():
            key = str(json.loads(message.value())["id"])
            producer.produce("out", message.value(), key, on_delivery=lambda error, _, message=message: store(message, error))
        producer.poll(0)


if HABIT == "batching":
    in_micro_batches()
if HABIT == "storing":
    store_on_delivery()

consumer.subscribe(["in"])
opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
path = "/slow"
while True:
    if batch := [message for message in consumer.consume(100, 0.2) if not message.error()]:
        if HABIT == "calling":
            opener.open(os.environ["SERVICE"] + path, timeout=3).close()
            path = "/quick"
        write(batch)
        consumer.commit(asynchronous=False)
