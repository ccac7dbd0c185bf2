"""`trial test` under the seeded scheduler: what repeats, what it finds, and what it leaves to the real clock."""

import json
import os
import re
import shlex
import signal
import socket
import subprocess
import sys
import time
from pathlib import Path

import pytest
from test_quirks import valid

TRIAL = os.environ["TRIAL"]
THREADED = [sys.executable, str(Path(__file__).with_name("threaded.py"))]
EXAMPLES = Path(__file__).parents[4] / "scenarios/apps/python"
COPY = "--in in --out out"
RACE = "chain:stall:1s+kill-after:OffsetCommit:75s"


def judge(flags, command, **options):
    ran = subprocess.run([TRIAL, "test", "--json", *shlex.split(flags), "--", *command], capture_output=True, text=True, check=False, **options)
    assert ran.stdout, ran.stderr
    return valid("test", ran.stdout) | {"stderr": ran.stderr}


def repeat(command, *replacement):
    """Runs a printed command, if asked with another last word."""
    flags, application = command.removeprefix("trial test ").split(" -- ")
    words = shlex.split(application)
    return judge(flags, words[: len(words) - len(replacement)] + list(replacement))


def hashes(result):
    return [case["trace_hash"] for case in result["tries"]]


def leading(result):
    return next(case for case in result["tries"] if case["repeat"] == result["repeat"] and case["outcome"] == "harmed")


def test_a_run_is_the_same_from_another_folder_with_other_variables_and_behind_a_script(tmp_path):
    flags = f"{COPY} --only kill-after:Produce"
    plain = judge(flags, [*THREADED, "waits"])
    script = f"{shlex.quote(sys.executable)} -c 'import json' && {shlex.join([*THREADED, 'waits'])}; exit $?"
    wrapped = judge(flags, ["sh", "-c", script], cwd=tmp_path, env=os.environ | {"PADDING": "x" * 3000})

    assert plain["verdict"] == "fail" and plain["repetition"]["is_exact"]
    assert hashes(plain) == hashes(wrapped)


def test_requests_and_the_writes_of_sqlite_are_part_of_the_run():
    result = f"{shlex.join([sys.executable, str(EXAMPLES / 'rows.py')])} {{dir}}"
    flags = f"--http /payments --out out --promise at-least-once --records 20 --result {shlex.quote(result)} --only kill-after:database"
    first, second = (judge(flags, [sys.executable, "-B", EXAMPLES / "outbox.py", "--mistake", "dual-write"]) for _ in range(2))

    assert first["verdict"] == "fail" and first["repetition"]["is_exact"]
    assert hashes(first) == hashes(second)


def test_a_race_is_found_under_some_order_and_its_command_tells_the_fix_from_the_bug():
    found = judge(f"{COPY} --promise at-least-once --records 40 --only {RACE} --orders 30 --fail-fast", [*THREADED, "hopes"])
    assert found["verdict"] == "fail" and found["repetition"]["is_exact"]

    again = repeat(found["repeat"])
    assert leading(again)["trace_hash"] == leading(found)["trace_hash"]
    fixed = repeat(found["repeat"], "waits")
    assert fixed["verdict"] == "pass" and len({case["order"] for case in fixed["tries"] if case["name"] == RACE}) == 20


def test_a_kill_waits_until_a_record_is_at_risk_and_so_spares_a_sound_application():
    flags = f"{COPY} --promise at-least-once --only chain:stall:1s+kill-at-risk:75s+steady:2s --orders 8"
    racy, sound = (judge(flags, [*THREADED, way]) for way in ("hopes", "waits"))

    assert racy["mistake"] == "early-commit" and "its commits and its outputs disagreed" in racy["why"]
    assert not any("killed" in case["about"] for case in sound["tries"])
    assert sound["verdict"] == "pass" and not sound["reservations"]
    assert leading(racy)["simulated_ns"] > 75e9 > max(case["simulated_ns"] for case in sound["tries"]), "only one was killed"


def test_the_search_finds_a_race_and_shrinks_it_to_one_round():
    result = judge(f"{COPY} --promise at-least-once --records 240 --only close-after:Produce --for 5m --fail-fast", [*THREADED, "hopes"])

    assert result["verdict"] == "fail" and result["repetition"]["is_exact"]
    assert re.match(r"chain:stall:\w+\+kill-at-risk:", leading(result)["name"]) and "+then+" not in leading(result)["name"]


def test_the_first_failure_is_shrunk_and_its_page_has_the_lines_between_the_requests(tmp_path):
    result = judge(f"{COPY} --fail-fast --report {tmp_path}", [*THREADED, "waits"])
    assert [case["outcome"] for case in result["tries"]] == ["held"] * (len(result["tries"]) - 1) + ["harmed"]

    smallest = repeat(result["repetition"]["smallest"])
    assert smallest["verdict"] == "fail" and leading(smallest)["inputs"] == result["repetition"]["fewest_records"] <= 4

    table = re.search(r'<table class="course">.*?</table>', (tmp_path / "report.html").read_text(), re.DOTALL)[0]
    assert re.search(r"copying.*Produce.*was killed.*started.*on Linux.*copying.*Produce", table, re.DOTALL)
    replayed = subprocess.run([TRIAL, "replay", "--json", leading(result)["session"]], capture_output=True, text=True, check=False)
    assert json.loads(replayed.stdout)["trace_hash"] == leading(result)["trace_hash"]


def test_a_failure_that_depends_on_the_machine_is_not_said_to_repeat(tmp_path):
    source = Path(THREADED[1]).read_text().replace("message.value(), message.key()", "message.value(), str(os.getpid())")
    (tmp_path / "by_pid.py").write_text(source)
    result = judge(f"{COPY} --compare ids --only kill-after:Produce", [sys.executable, tmp_path / "by_pid.py", "waits"])

    assert result["verdict"] == "fail" and not result["repetition"]["is_exact"] and result["repetition"]["smallest"] is None


@pytest.mark.parametrize(("way", "why"), [("reports-restart", "a port of UDP"), ("forks", "starts another process")])
def test_what_the_scheduler_cannot_hold_runs_freely_and_one_line_says_why(way, why):
    with socket.socket(type=socket.SOCK_DGRAM) as monitor:
        monitor.bind(("127.0.0.1", 0))
        result = judge(f"{COPY} --promise at-least-once --only restart-when-idle", [*THREADED, way, str(monitor.getsockname()[1])])

    assert result["verdict"] == "pass" and why in result["why_real_clock"]
    assert not any("trace_hash" in case for case in result["tries"])


def test_a_hang_under_the_scheduler_is_told_even_if_a_free_run_passes(tmp_path):
    result = judge(f"{COPY} --promise at-least-once --only restart-when-idle", [*THREADED, "spins-once", tmp_path / "mark"])

    assert result["verdict"] == "pass" and "computes without end" in result["why_real_clock"]
    assert [(each["kind"], "restart-when-idle" in each["what"]) for each in result["reservations"]] == [("not-repeated", True)]


@pytest.mark.parametrize("flag", ["--no-scheduler", "--speed 50"])
def test_the_scheduler_can_be_switched_off(flag):
    result = judge(f"{COPY} --only kill-after:Produce {flag}", [*THREADED, "waits"])

    assert result["verdict"] == "fail" and not {"repetition", "why_real_clock"} & set(result) and "--orders" not in result["repeat"]


def test_ctrl_c_ends_a_test_whose_thread_spins(tmp_path):
    mark = tmp_path / "spinning"
    command = [TRIAL, "test", "--json", *COPY.split(), "--only", "restart-when-idle", "--", *THREADED, "spins-once", mark]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as trial:
        while not mark.exists() and trial.poll() is None:
            time.sleep(0.01)
        trial.send_signal(signal.SIGINT)
        result = json.loads(trial.communicate()[0])

    # Had the watchdog ended the turn, the test case would be listed as one that broke off.
    assert "was stopped" in result["why"] and {case["name"] for case in result["tries"]} == {"no-faults"}
