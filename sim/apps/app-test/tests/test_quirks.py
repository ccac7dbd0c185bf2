"""`trial test` on applications that are odd or broken. They need a real client; scripts/check/plugins runs this."""

import json
import os
import re
import signal
import socket
import subprocess
import sys
import time
from pathlib import Path

import jsonschema
import pytest

QUIRKY = [sys.executable, str(Path(__file__).with_name("quirky.py"))]
TEST = [os.environ["TRIAL"], "test", "--in", "in", "--out", "out", "--json"]


def run(command, only="kill-after:Produce", promise="at-least-once", scenario=()):
    arguments = [*TEST, *scenario, "--promise", promise, "--only", only, "--", *command]
    return subprocess.run(arguments, capture_output=True, text=True, check=False)


def valid(name, printed):
    """Parses an output, which must have the JSON Schema of this name."""
    output = json.loads(printed)
    jsonschema.validate(output, json.loads(subprocess.check_output([os.environ["TRIAL"], "manual", "schema", name])))
    return output


def verdict(command, **options):
    ran = run(command, **options)
    return valid("test", ran.stdout) | {"code": ran.returncode, "stderr": ran.stderr}


def test_the_list_of_test_cases_has_its_schema():
    listed = valid("tries", run([*QUIRKY, "none"], scenario=["--list"]).stdout)

    assert "kill-after:Produce" in [planned["name"] for planned in listed["tries"]]


@pytest.mark.parametrize(
    ("command", "message", "last_line"),
    [
        (["sh", "-c", "echo usage: app; exit 3"], "exited with code 3 before it connected", "usage: app"),
        (["sh", "-c", "echo waiting; sleep 1000000"], "did not connect to Kafka within 5 s", "waiting"),
        (["yes", "noise"], "floods its output", "noise"),
        ([*QUIRKY, "other-topic"], "does not read `in`, but asks for `other`", "subscribed"),
    ],
)
def test_what_does_not_start_gets_one_message_with_its_last_lines(command, message, last_line):
    ran = run(command, scenario=["--start-timeout", "5s"])

    assert ran.returncode == 2
    assert ran.stderr.count(message) == 1, ran.stderr
    assert f"app-0 | {last_line}" in ran.stderr


@pytest.mark.parametrize(
    ("quirk", "reasons"),
    [
        ("other-output", ["it writes to `elsewhere`", "app-0 | subscribed"]),
        ("no-ids", ["The outputs have no id", "app-0 | subscribed"]),
        ("crashes", ["never catches up", "app-0 | ValueError: no such column"]),
        ("random", ["two runs without faults differ"]),
        ("copies-markers", ["took the marker of a transaction"]),
    ],
)
def test_results_that_cannot_be_learned_are_inconclusive_and_no_bad_input(quirk, reasons):
    result = verdict([*QUIRKY, quirk])

    assert (result["code"], result["verdict"]) == (2, "inconclusive") and "error:" not in result["stderr"]
    assert all(reason in result["why"] for reason in reasons), result["why"]


def test_an_application_that_hangs_without_faults_does_not_pass_for_a_filter():
    result = verdict([*QUIRKY, "hangs"], only="close-after")

    assert (result["code"], result["verdict"]) == (2, "inconclusive")


def test_an_application_that_no_fault_hit_is_not_green():
    result = verdict([*QUIRKY, "none"], only="no-faults")

    assert (result["code"], result["verdict"]) == (2, "inconclusive")


@pytest.mark.parametrize(("promise", "code"), [("at-least-once", 0), ("exactly-once", 1)])
def test_a_filter_is_held_to_its_own_results_and_its_promise(promise, code):
    result = verdict([*QUIRKY, "filters-and-splits"], promise=promise)

    assert result["code"] == code
    assert any("40 inputs should have no output" in line for line in result["not_checked"])


@pytest.mark.parametrize("quirk", ["commits-outputs-of-a-few-keys", "commits-most-outputs"])
def test_a_filter_need_not_commit_what_it_drops(quirk):
    result = verdict([*QUIRKY, quirk], only="chain:slow-link:30ms+input+wait:4m", scenario=["-j1"])

    assert (result["code"], result["reservations"]) == (0, [])


def test_a_filter_that_forgets_in_a_restart_is_red():
    result = verdict([*QUIRKY, "first-per-key"], only="kill-after:OffsetCommit,restart-when-idle", promise="exactly-once")

    assert result["code"] == 1
    assert "12 outputs differed from a run without faults" in result["why"]


def test_the_page_draws_the_lost_inputs_below_their_ids(tmp_path):
    example = Path(__file__).parents[4] / "scenarios/apps/python/at_least_once.py"
    command = [sys.executable, example, "--mistake", "commit-first"]
    result = verdict(command, only="kill-after:OffsetCommit", scenario=["--report", tmp_path])

    failed = next(case for case in result["tries"] if case["repeat"] == result["repeat"] and case["why"] == result["why"])
    lost = {record["id"] for record in failed["harms"][0]["records"]}
    page = (tmp_path / "report.html").read_text()
    drawn = set(re.findall(r'class="record lost"><title>(.*?)</title><rect x="(.*?)"', page))
    inputs = set(re.findall(r'<title>(.*?)</title><rect x="(.*?)"', "".join(re.findall('data-row="input".*', page))))
    assert drawn and drawn <= inputs and {name for name, _ in drawn} <= lost


def test_times_and_instance_numbers_in_outputs_are_no_harm():
    result = verdict([*QUIRKY, "none"], only="kill-after:OffsetCommit", promise="exactly-once", scenario=["--strict"])

    assert (result["code"], result["reservations"]) == (0, [])
    assert "that outputs have the same `amount`, `id` and the key as without faults" in result["checked"]


def test_an_application_that_does_not_come_back_is_stuck():
    result = verdict([*QUIRKY, "hangs-after-restart"], scenario=["--start-timeout", "5s", "--min-downtime", "75s"])

    assert (result["code"], result["tries"][-1]["outcome"]) == (1, "stuck")


@pytest.mark.parametrize(("flags", "expected"), [([], (2, "inconclusive")), (["--allow", "fault-missed"], (0, "pass"))])
def test_a_written_fault_that_never_fires_must_be_allowed(tmp_path, flags, expected):
    scenario = tmp_path / "two-faults.toml"
    scenario.write_text("""
        duration = "20s"
        cluster.nodes = 3
        fault = [{ when.after = "EndTxn", kill = "sender", for = "1s" }, { at = "10s", kill = "app-0", for = "1s" }]
    """)
    result = verdict([*QUIRKY, "none"], only="scenario", scenario=[scenario, *flags])

    assert (result["code"], result["verdict"]) == expected
    assert any("after EndTxn" in line and "never fired" in line for line in result["not_checked"])
    assert [each["kind"] for each in result["reservations"]] == ["fault-missed"]


def test_waits_that_do_not_follow_the_skips_lead_to_the_real_clock_and_fail_strict(tmp_path):
    junit = tmp_path / "junit.xml"
    result = verdict([*QUIRKY, "own-clock"], only="close-after", scenario=["--strict", "--junit", junit])

    assert (result["code"], result["verdict"]) == (2, "inconclusive")
    assert "starts again on the real one" in result["stderr"]
    assert 'type="inconclusive"' in junit.read_text() and "--allow real-clock" in junit.read_text()


def test_ignoring_sigterm_is_told_once():
    result = verdict([*QUIRKY, "ignores-sigterm"], only="restart")

    assert result["verdict"] == "pass"
    assert result["stderr"].count("does not end after SIGTERM") == 1


def test_copies_that_disturb_each_other_run_one_by_one():
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    result = verdict([*QUIRKY, "fixed-port", str(port)], only="kill-after", scenario=["--no-scheduler"])

    assert [attempt["outcome"] for attempt in result["tries"]] == ["held"] * 6
    assert "one by one" in result["stderr"]


def test_a_second_instance_that_never_comes_up_leaves_zombies_untested():
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    result = verdict([*QUIRKY, "fixed-port", str(port)], only="kill-after:OffsetCommit,zombie-after", scenario=["-j1", "--no-scheduler"])

    assert result["code"] == 2 and "ports and files of its own" in result["why"] and "--allow not-hit" in result["why"]


def test_a_step_of_a_written_chain_that_finds_nothing_to_act_on_is_a_gap():
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    result = verdict([*QUIRKY, "fixed-port", str(port)], only="chain:slow-link:30ms+join", scenario=["-j1", "--no-scheduler"])

    assert result["code"] == 2 and "step join never fired" in result["why"]


@pytest.mark.parametrize("how", [signal.SIGINT, signal.SIGKILL])
def test_no_process_outlives_trial(tmp_path, how):
    pipe = tmp_path / "pipe"
    os.mkfifo(pipe)
    trial = subprocess.Popen([*TEST, "--", "sh", "-c", 'setsid sleep 1000000 >"$0" & wait', pipe], stdout=subprocess.DEVNULL)

    # The pipe opens when the grandchild has started, and ends when it is gone.
    with pipe.open() as grandchild:
        trial.send_signal(how)
        assert trial.wait() != 0
        os.set_blocking(grandchild.fileno(), False)
        for _ in range(600):
            try:
                if os.read(grandchild.fileno(), 1) == b"":
                    return
            except BlockingIOError:
                time.sleep(0.1)
    pytest.fail("the grandchild is still there")
