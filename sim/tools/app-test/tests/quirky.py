"""Copies `in` to `out` at least once, with the quirk that its argument names."""

import ctypes
import json
import os
import signal
import socket
import sys
import threading
import time

from confluent_kafka import Consumer, Producer

QUIRK = sys.argv[1]
SEEN = set()
SERVERS = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"]}


def outputs(record):
    match QUIRK:
        case "no-ids":
            return [{"amount": record["amount"]}]
        case "filters-and-splits":
            return [record] * (record["id"] % 3)
        case "random":
            return [record] * (os.urandom(1)[0] % 2)
        case "first-per-key":
            is_new = record["id"] % 12 not in SEEN
            SEEN.add(record["id"] % 12)
            return [record] * is_new
        case "crashes":
            raise ValueError("no such column")
        case _:
            return [record | {"at": time.time(), "by": os.environ["INSTANCE"]}]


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
if QUIRK == "hangs-after-restart" and os.listdir(os.environ["TRIAL_DIR"]):
    time.sleep(1e6)
os.makedirs(os.path.join(os.environ["TRIAL_DIR"], "started"), exist_ok=True)

producer = Producer(SERVERS | {"enable.idempotence": True})
consumer = Consumer(SERVERS | {"group.id": "quirky", "auto.offset.reset": "earliest", "enable.auto.commit": False})
consumer.subscribe(["other" if QUIRK == "other-topic" else "in"])
print("subscribed")

while True:
    batch = [message for message in consumer.consume(100, 0.2) if not message.error()]
    for message in batch:
        for output in outputs(json.loads(message.value())):
            producer.produce("elsewhere" if QUIRK == "other-output" else "out", json.dumps(output), message.key())
    if batch:
        producer.flush()
        consumer.commit(asynchronous=False)
