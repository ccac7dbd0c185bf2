"""Copies `in` to `out` at least once, with the quirk that its argument names."""

import ctypes
import json
import os
import signal
import socket
import sys
import threading
import time
from contextlib import nullcontext, suppress

from confluent_kafka import OFFSET_END, Consumer, KafkaException, Producer, TopicPartition

QUIRK = sys.argv[1]
SEEN = set()
NEXT = {}
IS_RESTARTED = bool(os.listdir(os.environ["TRIAL_DIR"]))
SERVERS = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"]}


def outputs(record):
    match QUIRK:
        case "no-ids":
            return [{"amount": record["amount"]}]
        case "filters-and-splits":
            return [record] * (record["id"] % 3)
        case "commits-outputs-of-a-few-keys":
            return [record] * (record["id"] % 4 == 0)
        case "commits-most-outputs":
            return [record] * (not 3 < record["id"] < 60)
        case "random":
            return [record] * (os.urandom(1)[0] % 2)
        case "first-per-key":
            is_new = record["id"] % 12 not in SEEN
            SEEN.add(record["id"] % 12)
            return [record] * is_new
        case "forgets" if IS_RESTARTED:
            return []
        case "crashes":
            raise ValueError("no such column")
        case _:
            return [record | {"at": time.time(), "by": os.environ["INSTANCE"]}]


def is_up(broker):
    with socket.socket() as probe:
        return probe.connect_ex((broker.host, broker.port)) == 0


def assigned(consumer, partitions):
    """Skips the backlog if the committed offsets are late."""
    if QUIRK == "impatient" and IS_RESTARTED:
        try:
            consumer.committed(partitions, timeout=2)
        except KafkaException:
            consumer.assign([TopicPartition("in", each.partition, OFFSET_END) for each in partitions])


def watchdog() -> None:
    """Wakes every five seconds, by a clock that no skip moves."""
    libc = ctypes.CDLL("libc.so.6", os.RTLD_NOLOAD)
    now = (ctypes.c_long * 2)()
    while True:
        libc.clock_gettime(time.CLOCK_MONOTONIC, now)
        time.sleep(5 - (now[0] + now[1] / 1e9) % 5)


if QUIRK == "own-clock":
    threading.Thread(target=watchdog, daemon=True).start()
if QUIRK == "ignores-sigterm":
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
if QUIRK == "fixed-port":
    listener = socket.create_server(("127.0.0.1", int(sys.argv[2])))
if QUIRK == "hangs-after-restart" and IS_RESTARTED:
    time.sleep(1e6)
os.makedirs(os.path.join(os.environ["TRIAL_DIR"], "started"), exist_ok=True)

producer = Producer(SERVERS | {"enable.idempotence": True})
consumer = Consumer(SERVERS | {"group.id": "quirky", "auto.offset.reset": "earliest", "enable.auto.commit": False})
brokers = producer.list_topics().brokers.values() if QUIRK == "needs-all-brokers" else []
consumer.subscribe(["other" if QUIRK == "other-topic" else "in"], on_assign=assigned)
print("subscribed")
if QUIRK == "dozes-after-restart" and IS_RESTARTED:
    time.sleep(280)

while True:
    batch = [message for message in consumer.consume(100, 0.2) if not message.error()]
    while batch and QUIRK == "needs-all-brokers" and not all(map(is_up, brokers)):
        time.sleep(5)
    if QUIRK == "hangs" and any(json.loads(message.value())["id"] > 40 for message in batch):
        time.sleep(1e6)
    for message in batch:
        # No client of today hands a marker out, so this writes one for the gap that it leaves in the offsets.
        if QUIRK == "copies-markers" and message.offset() > NEXT.get(message.partition(), 0):
            producer.produce("out", bytes(6), b"\0\0\0\1")
        NEXT[message.partition()] = message.offset() + 1
        for output in outputs(json.loads(message.value())):
            producer.produce("elsewhere" if QUIRK == "other-output" else "out", json.dumps(output), message.key())
    if QUIRK.startswith("commits-"):
        producer.flush()
        for message in batch:
            if outputs(json.loads(message.value())):
                consumer.commit(message, asynchronous=False)
    elif batch:
        producer.flush()
        # Whether a pause makes a commit fail is chance, so "forgets" must not be restarted for that.
        with suppress(KafkaException) if QUIRK == "forgets" else nullcontext():
            consumer.commit(asynchronous=False)
