"""Takes payments by HTTP. Each goes into SQLite, and at least once to `out`: its event waits in the same database until Kafka has it."""

import argparse
import json
import os
import sqlite3
import threading
import time
from contextlib import closing
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from confluent_kafka import KafkaError, Producer

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("--mistake", choices=["dual-write", "delete-first"])
MISTAKE = parser.parse_args().mistake
PRODUCER = Producer({"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"], "enable.idempotence": True})


class Payments(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        amount = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["amount"]
        with closing(connect()) as database, database:
            number = database.execute("INSERT INTO payments (amount) VALUES (?)", [amount]).lastrowid
            event = json.dumps({"id": number, "amount": amount})
            if MISTAKE != "dual-write":
                database.execute("INSERT INTO outbox VALUES (?, ?)", [number, event])

        # Even with a check of the delivery, the row is committed and the event may not be.
        self.send_response(503 if MISTAKE == "dual-write" and not deliver([event]) else 201)
        self.send_header("Content-Length", str(len(event)))
        self.end_headers()
        self.wfile.write(event.encode())

    def log_request(self, *_: object, **__: object) -> None:
        pass


def main() -> None:
    database = connect()
    database.execute("PRAGMA journal_mode = WAL")
    database.execute("CREATE TABLE IF NOT EXISTS payments (id INTEGER PRIMARY KEY, amount INTEGER)")
    database.execute("CREATE TABLE IF NOT EXISTS outbox (id INTEGER PRIMARY KEY, event TEXT)")
    server = ThreadingHTTPServer(("127.0.0.1", int(os.environ["PORT"])), Payments)
    threading.Thread(target=server.serve_forever, daemon=True).start()

    while True:
        if waiting := dict(database.execute("SELECT id, event FROM outbox ORDER BY id").fetchall()):
            relay(waiting, database)
        time.sleep(0.5)


def relay(waiting: dict[int, str], database: sqlite3.Connection) -> None:
    if MISTAKE == "delete-first" or deliver(list(waiting.values())):
        with database:
            database.executemany("DELETE FROM outbox WHERE id = ?", [[number] for number in waiting])
    if MISTAKE == "delete-first":
        deliver(list(waiting.values()))


def deliver(events: list[str]) -> bool:
    reports: list[KafkaError | None] = []
    for event in events:
        PRODUCER.produce("out", event, on_delivery=lambda error, _: reports.append(error))
    PRODUCER.flush()
    return reports == [None] * len(events)


def connect() -> sqlite3.Connection:
    return sqlite3.connect(Path(os.environ["TRIAL_DIR"], "payments.db"))


if __name__ == "__main__":
    main()
