"""Feeds a Java and a Python worker while brokers lose power, then manages their groups with kafka-share-groups.

Argument: bootstrap servers. JARS is Kafka's classpath. Without CONTROL (`trial serve --control`), there are no faults.
"""

import json
import os
import subprocess
import sys
import threading
import time
import urllib.request
from collections.abc import Callable
from pathlib import Path

from confluent_kafka import KafkaError, Message, Producer
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewTopic, ResourceType

HERE = Path(__file__).resolve().parent
BOOTSTRAP = sys.argv[1]
CONTROL = os.environ.get("CONTROL")
JAVA = ["java", "-Xmx256m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", os.environ["JARS"]]
TOPIC, PARTITIONS = "jobs", 3
VICTIMS = {"leader": f"{TOPIC}-0", "group coordinator": "__consumer_offsets-0", "share coordinator": "__share_group_state-0"}
# The power stays off for longer than a broker's session, so that another broker takes over.
OFF_SECONDS, LOAD_SECONDS, RECORDS_PER_SECOND = 15, 20, 20
PATIENCE_SECONDS = 120


class Worker:
    """Runs a worker, and keeps track of what it prints."""

    def __init__(self, group: str, command: list[str]) -> None:
        self.group = group
        self.accepted: set[str] = set()
        self.confirmed: set[str] = set()
        self.released: set[str] = set()
        self.came_back: list[str] = []
        self.process = subprocess.Popen([*command, BOOTSTRAP], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        threading.Thread(target=self.listen, daemon=True).start()

    def listen(self) -> None:
        uncommitted: set[str] = set()
        for line in self.process.stdout or []:
            word, _, value = line.strip().partition(" ")
            if word in ("accepted", "released") and value in self.confirmed:
                self.came_back.append(value)
            if word == "accepted":
                self.accepted.add(value)
                uncommitted.add(value)
            elif word == "released":
                self.released.add(value)
            elif word in ("confirmed", "unconfirmed"):
                self.confirmed |= uncommitted if word == "confirmed" else set()
                uncommitted = set()

    def has_accepted(self, values: set[str]) -> bool:
        assert self.process.poll() is None, f"the {self.group} worker has ended"
        return values <= self.accepted

    def stop(self) -> None:
        assert self.process.stdin
        print("stop", file=self.process.stdin, flush=True)
        assert self.process.wait(PATIENCE_SECONDS) == 0, f"the {self.group} worker failed to close"


def until(what: str, is_done: Callable[[], bool]) -> None:
    deadline = time.monotonic() + PATIENCE_SECONDS
    while not is_done():
        assert time.monotonic() < deadline, f"gave up waiting until {what}"
        time.sleep(1)


def tool(*options: str) -> list[list[str]]:
    """Runs kafka-share-groups, and returns the words of each line."""
    command = [*JAVA, "org.apache.kafka.tools.consumer.group.ShareGroupCommand", "--bootstrap-server", BOOTSTRAP, *options]
    printed = subprocess.run(command, capture_output=True, text=True, check=False, timeout=PATIENCE_SECONDS).stdout
    return [line.split() for line in printed.splitlines() if line.strip()]


def lags(*groups: str) -> dict[str, int]:
    """Returns the lag of each group for which all partitions have one."""
    rows = tool("--describe", *(word for group in groups for word in ("--group", group)))
    columns = {group: [row[-1] for row in rows if row[:2] == [group, TOPIC] and row[-1].isdigit()] for group in groups}
    return {group: sum(map(int, column)) for group, column in columns.items() if len(column) == PARTITIONS}


def prepare() -> None:
    admin = AdminClient({"bootstrap.servers": BOOTSTRAP})
    admin.create_topics([NewTopic(TOPIC, PARTITIONS, 3)])[TOPIC].result(PATIENCE_SECONDS)
    for group in "java", "python":
        earliest = ConfigEntry("share.auto.offset.reset", "earliest", incremental_operation=AlterConfigOpType.SET)
        resource = ConfigResource(ResourceType.GROUP, group, incremental_configs=[earliest])
        admin.incremental_alter_configs([resource])[resource].result(PATIENCE_SECONDS)


def produce(producer: Producer, sent: set[str], seconds: int) -> None:
    def acknowledged(error: KafkaError | None, _: Message) -> None:
        assert not error, error

    for _ in range(seconds * RECORDS_PER_SECOND):
        producer.produce(TOPIC, str(len(sent)), partition=len(sent) % PARTITIONS, on_delivery=acknowledged)
        sent.add(str(len(sent)))
        producer.poll(0)
        time.sleep(1 / RECORDS_PER_SECOND)


def work(workers: list[Worker]) -> int:
    """Keeps the workers busy through each fault. Returns the number of records."""
    producer = Producer({"bootstrap.servers": BOOTSTRAP, "enable.idempotence": True, "log_level": 2})
    sent: set[str] = set()

    def finish(step: str) -> None:
        assert producer.flush(PATIENCE_SECONDS) == 0, "the producer could not send its records"
        until(f"the workers are done {step}", lambda: all(worker.has_accepted(sent) for worker in workers))
        print(f"both workers have accepted all {len(sent)} records {step}", flush=True)

    produce(producer, sent, 2)
    finish("at the start")
    for role, partition in VICTIMS.items() if CONTROL else []:
        produce(producer, sent, 2)
        fault = {"power_off": {"leader_of": partition}, "for": f"{OFF_SECONDS}s"}
        request = urllib.request.Request(f"{CONTROL}/fault", json.dumps(fault).encode())
        print(f"the {role} loses power:", urllib.request.urlopen(request, timeout=10).read().decode().strip(), flush=True)
        produce(producer, sent, LOAD_SECONDS)
        finish(f"after the loss of the {role}")
    return len(sent)


def manage(records: int) -> None:
    """Takes the empty group `java` through each command of kafka-share-groups that changes it."""
    group = ["--group", "java"]
    until("the group is empty", lambda: any("Empty" in row for row in tool("--describe", "--state", *group)))
    tool("--reset-offsets", "--to-earliest", "--topic", TOPIC, "--execute", *group)
    assert lags("java") == {"java": records}, "the reset did not bring all records back"
    assert [TOPIC, "Successful"] in tool("--delete-offsets", "--topic", TOPIC, *group)
    assert not lags("java"), "the offsets were not deleted"
    tool("--delete", *group)
    assert tool("--list") == [["python"]]
    print("kafka-share-groups has reset and deleted the offsets, and deleted the group")


def main() -> None:
    prepare()
    workers = [Worker("java", [*JAVA, str(HERE / "Worker.java")]), Worker("python", [sys.executable, str(HERE / "worker.py")])]
    try:
        records = work(workers)
        until("kafka-share-groups shows no lag", lambda: lags("java", "python") == {"java": 0, "python": 0})
        members = tool("--describe", "--members", "--group", "java")
        assert any(f"{TOPIC}:0,1,2" in row for row in members), members
        for worker in workers:
            worker.stop()
            assert worker.released and worker.confirmed, f"the {worker.group} worker had no record released or confirmed"
            assert not worker.came_back, f"the {worker.group} worker got confirmed records again: {worker.came_back}"
            print(f"{worker.group}: {len(worker.confirmed)} acceptances were confirmed, and none of those records came back")
        manage(records)
    finally:
        for worker in workers:
            worker.process.kill()


main()
