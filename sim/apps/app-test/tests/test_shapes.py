"""`trial test` on each shape of application, with the few tries that tell right from wrong. scripts/check/apps makes all."""

import json
import os
import shlex
import subprocess
import sys
from pathlib import Path

import pytest

EXAMPLES = Path(__file__).parents[4] / "scenarios/apps/python"
SHAPES = [sys.executable, str(Path(__file__).with_name("shapes.py"))]
ROWS = shlex.quote(shlex.join([sys.executable, str(EXAMPLES / "rows.py"), "{dir}"]))


def example(name, mistake=None):
    return [sys.executable, "-B", str(EXAMPLES / f"{name}.py"), *(["--mistake", mistake] if mistake else [])]


def run(flags, command=(), folder=None):
    arguments = [os.environ["TRIAL"], "test", "--json", "-j1", *shlex.split(flags), "--", *command]
    return subprocess.run(arguments, capture_output=True, text=True, check=False, cwd=folder)


def verdict(*arguments, **options):
    ran = run(*arguments, **options)
    assert ran.returncode < 2, ran.stderr
    return json.loads(ran.stdout)


def failed(result):
    return [each for each in result["tries"] if each["outcome"] != "held"]


def test_a_mistake_on_the_second_input_is_aimed_at_and_shown():
    flags = "--in orders,refunds --table customers --out out --only kill-after:EndTxn --min-downtime 75s"
    result = verdict(flags, example("join", "refunds-outside-transaction"))

    (tried,) = failed(result)
    assert "`refunds`" in tried["about"] and tried["mistake"] == "offsets-outside-transaction"
    assert ("EndTxn to commit", None) in [(each["what"], each["response"]) for each in tried["requests"]]
    original, *copies = tried["harms"][0]["records"][:3]
    assert original["place"].startswith("refunds-")
    assert [json.loads(copy["value"])["id"] for copy in copies] == [int(original["id"])] * 2


@pytest.mark.parametrize(("mistake", "expected"), [(None, "pass"), ("wait-in-memory", "fail")])
def test_a_try_waits_for_delayed_retries(mistake, expected):
    result = verdict("--in in --topic retry --out out --only kill-while-processing", example("retry", mistake))

    assert (result["verdict"], result["tries"][0]["outputs"]) == (expected, 120)


def test_a_retry_topic_refuses_writes_too():
    listed = verdict("--in in --topic retry --out out --max-delay 5s --only refuse-writes --list", example("retry"))

    assert any(each["about"].startswith("`retry` refused") for each in listed["tries"])


@pytest.mark.parametrize(("mistake", "expected"), [(None, "pass"), ("dual-write", "fail")])
def test_an_outbox_is_green_and_a_dual_write_red(mistake, expected, tmp_path):
    flags = f"--http /payments --out out --result {ROWS} --promise at-least-once --records 40 --only kill-before:Produce"
    result = verdict(f"{flags} --max-downtime 5s --junit out.xml", example("outbox", mistake), tmp_path)

    assert (result["verdict"], result["mistake"]) == (expected, mistake)
    assert ('<property name="mistake" value="dual-write"/>' in (tmp_path / "out.xml").read_text()) == bool(mistake)


def test_the_gap_between_two_transactions_is_hit_and_ends_the_test():
    flags = f"--in in --result {ROWS} --only kill-before:OffsetCommit,kill-after:database --min-downtime 75s --fail-fast"
    result = verdict(flags, example("to_sqlite", "two-writes"))

    assert result["mistake"] == "two-transactions" and "(payments.db)" in result["why"]
    assert failed(result) == result["tries"][-1:]


@pytest.mark.parametrize(("acks", "expected", "mistake"), [("all", "pass", None), ("1", "fail", "weak-acks")])
def test_an_isolated_leader_loses_the_burst_of_a_producer_that_exits(acks, expected, mistake):
    result = verdict("--out out --promise at-least-once --only broker-isolate:leader", [*SHAPES, "burst", acks])

    assert (result["verdict"], result["mistake"]) == (expected, mistake)


@pytest.mark.parametrize(("way", "expected"), [("sets", "pass"), ("adds", "fail")])
def test_the_columns_of_rows_are_compared(way, expected):
    flags = "--in in --records 30 --result 'cat {dir}/amounts/*' --only kill-before:OffsetCommit --min-downtime 75s"

    assert verdict(flags, [*SHAPES, "charges", way])["verdict"] == expected


@pytest.mark.parametrize(("topic", "expected", "kinds"), [("in.DLT", "pass", []), ("audit", "inconclusive", ["not-judged"])])
def test_only_a_dead_letter_topic_may_stay_empty(topic, expected, kinds):
    flags = f"--in in --out out,{topic} --topic beats,unused --records 20 --max-delay 5s --only aborted-input"
    result = json.loads(run(flags, [*SHAPES, "beating"]).stdout)

    gaps = [each["kind"] for each in result["reservations"] if each["kind"] != "test-limit"]
    assert (result["verdict"], gaps) == (expected, kinds)


@pytest.mark.parametrize(("place", "named"), [("key", "the key"), ("header", "the header `count`"), ("nowhere", None)])
def test_keys_and_headers_are_compared_unless_they_are_unstable(place, named):
    result = verdict("--in in --out out --only kill-after:OffsetCommit --min-downtime 75s", [*SHAPES, "balances", place])

    examples = [example for each in failed(result) for harm in each["harms"] for example in harm["examples"]]
    assert result["verdict"] == ("fail" if named else "pass")
    assert bool(examples) == bool(named) and all(named in example for example in examples)
    assert any("the header `trace`" in line for line in result["not_checked"])


def test_values_that_at_least_once_lets_change_are_counted():
    flags = "--in in --out out --promise at-least-once --only kill-after:OffsetCommit --min-downtime 75s"
    result = verdict(flags, [*SHAPES, "balances", "key"])

    assert result["verdict"] == "pass" and "did differ" in result["not_checked"][0]


@pytest.mark.parametrize(("when", "expected"), [("before", "pass"), ("after", "fail"), ("batch", "inconclusive")])
def test_tombstones_are_counted(when, expected):
    flags = "--in in --out out --promise at-least-once --only kill-after:OffsetCommit --min-downtime 75s"

    assert json.loads(run(flags, [*SHAPES, "deletes", when]).stdout)["verdict"] == expected


def test_the_gap_between_two_files_is_hit():
    result = verdict("--in in --result 'cat {dir}/rows' --only kill-after:file --fail-fast", [*SHAPES, "journal"])

    assert result["why"].startswith("1 input was lost") and "(done)" in result["why"]


@pytest.mark.parametrize(("key", "mistake"), [("id", None), ("random", "call-not-idempotent")])
def test_calls_of_a_mock_are_outputs(key, mistake, tmp_path):
    (tmp_path / "trial.toml").write_text(f"""
        [[app]]
        name = "shop"
        command = {json.dumps([*SHAPES, "shop", "{port:bank}", key])}
        in = "in"
        records = 10
        only = "kill-after:http"
        [[app]]
        name = "bank"
        mock = true
        command = {json.dumps([*SHAPES, "bank"])}
        result = "curl -fs --noproxy '*' 127.0.0.1:{{port:bank}}"
    """)
    result = verdict("", folder=tmp_path)

    assert (result["verdict"], result["mistake"]) == ("fail" if mistake else "pass", mistake)


def test_each_of_a_pair_gets_its_own_tries(tmp_path):
    settings = (EXAMPLES / "trial.toml").read_text().replace("../../../target/apps/venv/bin/python", sys.executable)
    (tmp_path / "trial.toml").write_text(settings.replace('"pair.py"', json.dumps(str(EXAMPLES / "pair.py"))))
    flags = "--only kill-before:EndTxn --max-downtime 5s --env MISTAKE=read-uncommitted"

    listed = [each["name"] for each in verdict(f"{flags} --list", folder=tmp_path)["tries"]]
    assert listed == ["pricing/kill-before:EndTxn", "billing/kill-before:EndTxn"]
    assert [(each["name"], each["mistake"]) for each in failed(verdict(flags, folder=tmp_path))] == [(listed[0], "reader-sees-aborted")]


def test_harm_of_a_long_downtime_names_the_flag_that_rules_it_out():
    send = shlex.quote('cat >{dir}/new && mv {dir}/new "{dir}/$TRIAL_ID.json"')
    flags = f"--send {send} --records 20 --out out --promise at-least-once --only kill-before:Produce --max-delay 5s"

    why = verdict(flags, [*SHAPES, "spool", "70"])["why"]
    assert "Only the long downtime fails" in why and "--max-downtime" in why
    assert verdict(f"{flags} --max-downtime 5s", [*SHAPES, "spool", "70"])["verdict"] == "pass"


def test_topics_without_input_or_without_an_end_are_named():
    result = verdict("--in in --out out --topic beats,unused --max-delay 5s --only aborted-input", [*SHAPES, "beating"])

    assert result["verdict"] == "pass"
    assert any("`unused`" in line and "no input" in line for line in result["not_checked"])
    assert any("the end of `beats`" in line for line in result["not_checked"])


def test_a_request_that_kafka_has_dropped_is_named():
    assert "CreateTopics v1" in run("--in in --out out", [*SHAPES, "outdated"]).stderr


def test_a_subscribed_topic_that_is_missing_is_created_first(tmp_path):
    result = verdict("--in in --out out --records 20 --max-delay 5s --only aborted-input --report r", [*SHAPES, "detour"], tmp_path)

    assert (result["verdict"], result["tries"][0]["outputs"]) == ("pass", 20)
