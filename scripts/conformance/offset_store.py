"""Kills a consumer in the middle of a record. librdkafka and Trial's consume workload must lose the same records.

Usage: scripts/conformance/python-client confluent-kafka offset_store.py
"""

import json
import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from confluent_kafka import Consumer, Producer, TopicPartition, libversion

TRIAL = os.environ.get("TRIAL", str(Path(__file__).parents[2] / "target/release/trial"))
CASES = [(commits, stores) for commits in ("true", "false") for stores in ("true", "false")]
# The kill comes during the second record, and six commit intervals after its poll.
SCENARIO = """
duration = "30s"
cluster.nodes = 3
topic = [{ name = "jobs", partitions = 1, replication_factor = 3 }]
fault = [{ at = "22s", kill = "consume-0", for = "2s" }]
workload = [
    { kind = "produce", topic = "jobs", rate = "1/10s" },
    { kind = "consume", topic = "jobs", group = "workers", processing_time = "8s" },
]
"""


def settings(commits: str, stores: str) -> dict[str, str]:
    return {
        "enable.auto.commit": commits,
        "enable.auto.offset.store": stores,
        "auto.commit.interval.ms": "1000",
        "auto.offset.reset": "earliest",
    }


def member(bootstrap: str, commits: str, stores: str) -> Consumer:
    return Consumer({"bootstrap.servers": bootstrap, "group.id": f"{commits}-{stores}", **settings(commits, stores)})


def crash_in_second_record(bootstrap: str, commits: str, stores: str) -> None:
    consumer = member(bootstrap, commits, stores)
    consumer.subscribe(["jobs"])
    first = consumer.poll(60)
    assert first is not None
    if commits == "false":
        consumer.commit(message=first, asynchronous=False)
    elif stores == "false":
        consumer.store_offsets(first)

    assert consumer.poll(60) is not None
    time.sleep(6)  # the work on the record
    os._exit(0)


def lost_by_librdkafka(bootstrap: str, commits: str, stores: str) -> int:
    subprocess.run([sys.executable, __file__, bootstrap, commits, stores], check=True)
    successor = member(bootstrap, commits, stores)
    resumes_at = int(successor.committed([TopicPartition("jobs", 0)], 60)[0].offset)
    successor.close()
    return resumes_at - 1


def lost_by_trial(commits: str, stores: str) -> int:
    flags = [f"--set={name}={value}" for name, value in settings(commits, stores).items()]
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "jobs.toml").write_text(SCENARIO)
        command = [TRIAL, "run", f"{folder}/jobs.toml", "--report", f"{folder}/report", "--json", "--no-reruns", *flags]
        record = json.loads(subprocess.run(command, stdout=subprocess.PIPE, check=False).stdout)
    lost = int(record["acked_records"] - record["read_records"] + record["read_again_records"])
    assert (record["verdict"] == "pass") == (lost == 0), record["violations"]
    return lost


def main(bootstrap: str) -> None:
    producer = Producer({"bootstrap.servers": bootstrap})
    for _ in range(3):
        producer.produce("jobs", b"job", partition=0)
    assert producer.flush(60) == 0

    for commits, stores in CASES:
        theirs, ours = lost_by_librdkafka(bootstrap, commits, stores), lost_by_trial(commits, stores)
        print(f"auto commit {commits}, auto store {stores}: librdkafka {libversion()[0]} loses {theirs}, Trial {ours}")
        assert theirs == ours


if __name__ == "__main__":
    if sys.argv[2:]:
        crash_in_second_record(*sys.argv[1:])
    main(sys.argv[1])
