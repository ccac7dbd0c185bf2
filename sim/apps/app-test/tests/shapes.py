"""Small applications for test_shapes.py. The first argument names one."""

import contextlib
import json
import os
import socket
import sys
import time
import urllib.request
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

from confluent_kafka import Consumer, Producer

SERVERS = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"]}
FOLDER = Path(os.environ["TRIAL_DIR"])


def batches(*topics):
    consumer = Consumer(SERVERS | {"group.id": "shapes", "auto.offset.reset": "earliest", "enable.auto.commit": False})
    consumer.subscribe(list(topics))
    while True:
        batch = [message for message in consumer.consume(100, 0.2) if not message.error()]
        yield [json.loads(message.value()) for message in batch if message.topic() == "in"]
        if batch:
            consumer.commit(asynchronous=False)


def bank():
    """Charges each key once, and lists the charges."""
    charges = {}

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            if (key := self.headers["Key"]) and self.headers["Host"].endswith(os.environ["PORT"]):
                charges[key] = self.path[1:]
            self.send_response(200)
            self.end_headers()
            self.wfile.write("\n".join(charges.values()).encode())

    HTTPServer(("127.0.0.1", int(os.environ["PORT"])), Handler).serve_forever()


def shop(port, key):
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    for batch in batches("in"):
        for order in batch:
            headers = {"Key": str(order["id"]) if key == "id" else os.urandom(8).hex()}
            opener.open(urllib.request.Request(f"http://127.0.0.1:{port}/{order['id']}", headers=headers)).read()


def ledger(way):
    """Sends each id to the stand-in for PostgreSQL in test_proxies.py. It may swallow errors, or go around the proxy."""
    port = int(os.environ["REAL_PORT" if way == "around" else "PGPORT"])
    for batch in batches("in"):
        for order in batch:
            condition = " where until < now()" * way.endswith("lease")
            queries = [f"{text}\0".encode() for text in ("begin", f"insert {os.environ['PGDATABASE']} {order['id']}{condition}", "commit")]
            messages = [(b"Q" + (len(query) + 4).to_bytes(4) + query, 6) for query in queries]
            try:
                with socket.create_connection(("127.0.0.1", port)) as database, database.makefile("rb") as answers:
                    for message, length in (bytes.fromhex("00000009 00030000 00"), 15), *messages:
                        database.sendall(message)
                        if len(answers.read(length)) < length:
                            raise OSError("closed")
            except OSError:
                if not way.startswith("swallows"):
                    raise


def careless():
    """Calls the bank, and ignores its errors."""
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    for batch in batches("in"):
        for order in batch:
            with contextlib.suppress(OSError):
                opener.open(urllib.request.Request(f"{os.environ['BANK']}/{order['id']}", headers={"Key": order["id"]})).read()


def detour():
    """Passes every record through a topic that does not exist at its start."""
    producer = Producer(SERVERS)
    consumer = Consumer(SERVERS | {"group.id": "shapes", "auto.offset.reset": "earliest"})
    consumer.subscribe(["in", "later"])
    while True:
        if (message := consumer.poll(1)) is not None and not message.error():
            producer.produce("later" if message.topic() == "in" else "out", message.value())
            producer.flush()


def journal():
    """Notes an id as done in one file before it writes it to another."""
    done = FOLDER / "done"
    done.touch()
    for batch in batches("in"):
        for order in batch:
            for name in ["done", "rows"] * (str(order["id"]) not in done.read_text().split()):
                with (FOLDER / name).open("a") as file:
                    print(order["id"], file=file)


def burst(acks):
    """Sends all its records at once to the last partition, and exits."""
    producer = Producer(SERVERS | {"acks": acks})

    def report(error, message):
        if not error:
            print("acked", json.loads(message.value())["id"])

    for number in range(50):
        producer.produce("out", json.dumps({"id": number}), partition=2, on_delivery=report)
    producer.flush()


def charges(way):
    """Stores each amount with the time of its write. It may add to the amount of an earlier delivery."""
    amounts = FOLDER / "amounts"
    amounts.mkdir(exist_ok=True)
    for batch in batches("in"):
        for order in batch:
            file = amounts / str(order["id"])
            earlier = int(file.read_text().split()[1]) if way == "adds" and file.exists() else 0
            file.write_text(f"{order['id']} {earlier + order['amount']} {time.time()}\n")


def balances(place):
    """Keeps a count in memory, and puts it into each output's key or header. Its other headers are random, or count from the start."""
    producer = Producer(SERVERS)
    counts = {}
    for batch in batches("in"):
        for order in batch:
            account = order["id"] % 12
            counts[account] = counts.get(account, 0) + 1
            parts = {"key": str(account), "header": str(account), place: str(counts[account])}
            headers = {"count": parts["header"], "trace": os.urandom(8).hex(), "seq": str(sum(counts.values()))}
            producer.produce("out", json.dumps(order), parts["key"], headers=headers)
        producer.flush()


def deletes(when):
    """Follows each output with a tombstone, before or after the commit. Or it writes one for each batch."""
    producer = Producer(SERVERS)
    keys = []
    for batch in batches("in"):
        late, keys = keys, [str(order["id"] % 12) for order in batch]
        for key, order in zip(keys, batch):
            producer.produce("out", json.dumps(order), key)
        for key in {"before": keys, "after": late, "batch": keys[:1]}[when]:
            producer.produce("out", None, key)
        producer.flush()


def spool(expiry):
    """Sends the files of a folder, but drops those that it saw more than `expiry` seconds ago."""
    producer = Producer(SERVERS)
    while True:
        for file in FOLDER.glob("*.json"):
            seen = file.with_suffix(".seen")
            if not seen.exists():
                seen.write_text(str(time.time()))
            if time.time() - float(seen.read_text()) < float(expiry):
                producer.produce("out", file.read_text())
                producer.flush()
            file.unlink()
        time.sleep(0.5)


def beating():
    """Copies `in`, and keeps writing to a topic that it reads itself."""
    producer = Producer(SERVERS)
    for turn, batch in enumerate(batches("in", "beats", "unused")):
        for order in batch:
            producer.produce("out", json.dumps(order))
        if turn % 20 == 0:
            producer.produce("beats", "")
        producer.flush()


def outdated():
    """Sends ApiVersions v0 and CreateTopics v1."""
    host, port = SERVERS["bootstrap.servers"].split(",")[0].split(":")
    with socket.create_connection((host, int(port))) as broker:
        for request in ("0000000a 0012 0000 00000001 ffff", "00000013 0013 0001 00000002 ffff 00000000 000003e8 00"):
            broker.sendall(bytes.fromhex(request))
            broker.recv(9999)
    sys.exit("cut off")


globals()[sys.argv[1]](*sys.argv[2:])
