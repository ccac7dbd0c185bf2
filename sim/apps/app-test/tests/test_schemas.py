"""`trial test` on an application with Confluent's serializers. scripts/check/plugins runs this."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

HERE = Path(__file__).parent
TEST = [os.environ["TRIAL"], "test", "--in", "in", "--out", "out", "--promise", "at-least-once", "--json"]


def run(mistake, *flags):
    flags = ["--schema", HERE / "order.avsc", "--only", "kill-before:Produce", *flags]
    command = [*TEST, *flags, "--", sys.executable, HERE / "invoices.py", mistake]
    return subprocess.run(command, capture_output=True, text=True, check=False)


def test_a_right_application_is_green_on_records_of_the_schema():
    ran = run("none", "--records", "30")

    assert ran.returncode == 0, ran.stderr
    assert "30 inputs by id" in json.loads(ran.stdout)["checked"][0]


def test_one_that_commits_first_loses_the_records_of_a_file(tmp_path):
    orders = tmp_path / "orders.jsonl"
    orders.write_text("".join(f'{{"id": {number}, "customer": "Jörg"}}\n' for number in range(30)))
    result = json.loads(run("commits-first", "--input", orders).stdout)

    assert result["verdict"] == "fail"
    assert "lost" in result["why"]
    assert "--schema" in result["repeat"]


@pytest.mark.parametrize(("mistake", "reason"), [("cuts-short", "does not fit schema 2"), ("unknown-id", "the id 99")])
def test_one_record_that_cannot_be_decoded_rules_out_green(mistake, reason):
    ran = run(mistake, "--records", "10")

    assert ran.returncode == 2
    assert ran.stdout.count("cannot be decoded") == 1, ran.stdout
    assert reason in ran.stdout
