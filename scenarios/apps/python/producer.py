"""Writes 120 payments to `out`, and prints `acked ID` for each one that the brokers have acknowledged."""

import argparse
import json
import os
import secrets
import signal
import sys
import threading
import time
from functools import partial

from confluent_kafka import KafkaError, Message, Producer

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("--mistake", choices=["ack-on-send", "no-idempotence"])
MISTAKE = parser.parse_args().mistake


def main() -> None:
    stop = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stop.set())

    producer = Producer({
        "bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"],
        # This is off by default in librdkafka.
        "enable.idempotence": MISTAKE != "no-idempotence",
    })

    for _ in range(12):
        if stop.is_set():
            break
        for account in range(10):
            send(producer, account)
        producer.flush()
        time.sleep(0.5)


def send(producer: Producer, account: int) -> None:
    # Random ids stay unique across restarts and instances.
    payment_id = secrets.randbits(52)
    value = json.dumps({"id": payment_id, "amount": 5})

    if MISTAKE == "ack-on-send":
        producer.produce("out", key=f"key-{account}", value=value)
        print(f"acked {payment_id}", flush=True)
    else:
        producer.produce("out", key=f"key-{account}", value=value, on_delivery=partial(report, payment_id))


def report(payment_id: int, error: KafkaError | None, _: Message) -> None:
    if error is None:
        print(f"acked {payment_id}", flush=True)
    else:
        print(f"payment {payment_id} may not have been written: {error}", file=sys.stderr)


if __name__ == "__main__":
    main()
