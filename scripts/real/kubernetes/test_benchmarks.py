"""Benchmarks in pods, against Apache Kafka."""

import base64
import json
import os
import re
import signal
import subprocess
import zlib
from pathlib import Path

import pytest

PASSWORD = os.environ["PASSWORD"]
CONFORMANCE = Path(__file__).parents[2] / "conformance"
LOAD = "--rate 3000/s --size 200B --duration 15s"


def login(user, password=PASSWORD):
    jaas = f'org.apache.kafka.common.security.plain.PlainLoginModule required username="{user}" password="{password}";'
    Path(f"{user}.properties").write_text(f"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config={jaas}\n")
    return f"--bootstrap-server {os.environ['BOOTSTRAP']} --command-config {user}.properties"


def printed(*command):
    return subprocess.check_output(command, text=True, stderr=subprocess.DEVNULL).strip()


def tool(name, line):
    return printed("java", "-cp", printed(CONFORMANCE / "kafka-jars"), name, *f"{login('free')} {line}".split())


def figures(report):
    record = json.loads(Path(report, "bench.json").read_text())
    run = record["runs"][record["best"]]
    [load] = run["loads"]
    [group] = load["groups"]
    rate, read = (count * 1e9 / run["measured_ns"] for count in (load["acked_records"], group["read_records"]))

    print(f"{report}: {run['state']}, {rate:.0f}/s written, {read:.0f}/s read, lag {group['lag']}. {record['answer']}")
    return {"state": run["state"], "rate": rate, "read": read, "lag": group["lag"], "notes": " ".join(record["notes"])}


def assert_no_password(text):
    """Also looks into the logs' compressed data, and into anything else in base64."""
    packed = re.findall(r'"data":"(.+?)"', text)
    assert PASSWORD not in text + "".join(zlib.decompress(base64.b64decode(data)).decode() for data in packed)
    assert not any(base64.b64encode(PASSWORD[skipped:].encode()).decode()[:-4] in text for skipped in range(3))


@pytest.fixture(autouse=True)
def no_topic_or_group_stays(site):
    yield
    for command in "TopicCommand", "GroupsCommand":
        assert "trial" not in tool(f"org.apache.kafka.tools.{command}", "--list")


def test_three_parts_equal_one_process_and_keep_the_password_secret(site):
    site.trial(f"bench {login('free')} {LOAD} --report one", 0)
    process = site.start(f"bench {login('free')} {LOAD} --report three {site.on} --parts 3")
    site.pod(1, "backlog")
    objects = site.kubectl("get jobs,pods,configmaps,services,events -o json")
    with pytest.raises(AssertionError):
        assert_no_password(site.kubectl("get secrets -o json"))
    output = "".join(site.end(process, 0))

    for found in figures("one"), figures("three"):
        assert found["state"] == "sustained" and found["lag"] < 150
        assert [found["rate"], found["read"]] == pytest.approx([3000, 3000], rel=0.01)
    files = [*Path(os.environ["POD_LOGS"]).glob("*.log"), *Path("three").rglob("*.*")]
    assert_no_password(objects + output + "".join(file.read_text() for file in files))


def test_the_highest_rate_under_a_quota_is_that_of_one_process(site):
    for user in "alone", "split":
        quota = f"--alter --entity-type users --entity-name {user} --add-config producer_byte_rate=4000000"
        tool(printed(CONFORMANCE / "config-command", printed(CONFORMANCE / "kafka-jars")), quota)

    # Each has a quota of its own, so they can run at the same time.
    alone = site.start(f"bench {login('alone')} --report one")
    site.trial(f"bench {login('split')} --report three {site.on} --parts 3", 0)
    site.end(alone, 0)

    one, three = figures("one"), figures("three")
    assert three["rate"] == pytest.approx(one["rate"], rel=0.15)
    assert three["rate"] * 1024 == pytest.approx(4000000, rel=0.15)
    assert "a quota (producer_byte_rate" in three["notes"]


@pytest.mark.parametrize(("part", "is_evicted"), [(2, True), (3, False), (1, True), (1, False)])
def test_a_lost_pod_is_replaced(site, part, is_evicted):
    process = site.start(f"bench {login('free')} {LOAD} --report three {site.on} --parts 3")
    site.pod(1, " left")
    if is_evicted:
        site.evict(site.pod(part, ""))
    else:
        site.signal(site.pod(part, ""), signal.SIGKILL)

    assert f"part {part} starts over" in site.end(process, 0)[1]
    three = figures("three")
    assert [three["rate"], three["read"]] == pytest.approx([3000, 3000], rel=0.01)
    assert three["lag"] < 150
    assert (f"repeated after the loss of part {part}" in three["notes"]) == (part > 1)


def test_ctrl_c_gives_partial_results(site):
    process = site.start(f"bench {login('free')} --rate 100/s --duration 1h --warmup 5s --report three {site.on} --parts 3")
    site.pod(1, " left")
    os.killpg(process.pid, signal.SIGINT)

    site.end(process, 1)
    assert figures("three")["state"] == "interrupted"


def test_printed_manifests_have_no_password(site):
    Path("my orders.jsonl").write_text('{"order": 1}\n{"order": 2}\n')
    manifests, merge = site.apply_by_hand(f"bench {login('free')} --rate 900/s --payload 'my orders.jsonl' --parts 2")
    assert_no_password(manifests + Path("parts.log").read_text())
    assert "my orders.jsonl" in site.trial(merge, 0)[0]


def test_a_wrong_password_gets_one_message(site):
    error = site.error(site.start(f"bench {login('split', 'wrong-sesame')} {site.on} --parts 3"))
    assert "password" in error and "sesame" not in error


def test_a_quota_that_admits_only_some_parts_stops_all(site):
    site.kubectl("create quota small --hard=pods=2")
    assert "exceeded quota: small" in site.error(site.start(f"bench {login('free')} {site.on} --parts 3"))
