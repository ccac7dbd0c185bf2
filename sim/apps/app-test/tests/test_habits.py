"""`trial test` on the habits of well-known programs. scripts/check/apps --shelf runs the programs themselves."""

import json
import os
import subprocess
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest
from test_shapes import failed, run, verdict

HABITS = [sys.executable, str(Path(__file__).with_name("habits.py"))]
COPY = "--in in --out out --promise at-least-once"
ONE_CASE = f"{COPY} --only close-after:Produce"


def test_a_config_file_gets_the_brokers_and_stays_as_it_is(tmp_path):
    text = 'brokers = {bootstrap:list}\nsecond = "{bootstrap:1}"\nhost = "{bootstrap:host}"\nport = {bootstrap:port}\n'
    (tmp_path / "app.toml").write_text(text)
    result = verdict(f"{ONE_CASE} --template app.toml --strict", [*HABITS, "configured", "./app.toml"], tmp_path)

    assert result["verdict"] == "pass" and (tmp_path / "app.toml").read_text() == text


@pytest.mark.parametrize(("text", "cause"), [("localhost:9092", "has no placeholder"), ("{bootstrap:3}", "from 0 to 2")])
def test_an_unusable_template_is_named(text, cause, tmp_path):
    (tmp_path / "app.toml").write_text(text)
    ran = run(f"{ONE_CASE} --template app.toml", ["cat", "app.toml"], tmp_path)

    assert ran.returncode == 2 and "--template app.toml" in ran.stderr and cause in ran.stderr


def test_a_crash_on_leftover_state_is_inconclusive_and_its_advice_ends_it(tmp_path):
    assert run(ONE_CASE, [*HABITS, "stateful"], tmp_path).returncode == 2

    (tmp_path / "trial.toml").write_text(f'[[app]]\ncommand = {json.dumps([*HABITS, "stateful"])}\nallow = "unasked-exit"')
    (warning,) = verdict(ONE_CASE, folder=tmp_path)["reservations"]
    assert warning["kind"] == "unasked-exit" and "another cluster" in warning["what"] and "--own-folder" in warning["what"]

    assert verdict(f"{ONE_CASE} --own-folder", [*HABITS, "stateful"], tmp_path)["reservations"] == []


@pytest.mark.parametrize(("habit", "mistake"), [("latest", "reset-to-latest"), ("batching", "restarts-at-end")])
def test_input_that_a_restart_skips_is_lost(habit, mistake):
    (tried,) = failed(verdict(f"{COPY} --only kill-in-first-batch", [*HABITS, habit]))

    assert (tried["outcome"], tried["mistake"]) == ("harmed", mistake)


def test_offsets_that_are_stored_in_any_order_lose_records_and_are_no_stall():
    tries = verdict(f"{COPY} --only late-answers,output-held-up", [*HABITS, "storing"])["tries"]

    outcomes = {tried["name"]: tried["outcome"] for tried in tries}
    assert (outcomes["late-answers"], outcomes["output-held-up"]) == ("held", "harmed")


def test_the_name_of_a_test_case_that_does_not_apply_is_blamed():
    ran = run(f"{COPY} --only slow-threads,kill-in-first-batch", [*HABITS, "none"])

    assert ran.returncode == 2 and "--only kill-in-first-batch: this application gets no such" in ran.stderr


@pytest.mark.parametrize(("habit", "flags", "note"), [("wrapping", "", "`data.id`"), ("windowing", "--compare outputs", "over 10 minutes")])
def test_the_test_adapts_to_the_outputs(habit, flags, note):
    ran = run(f"{ONE_CASE} {flags}", [*HABITS, habit])

    assert ran.returncode == 0 and note in ran.stderr, ran.stderr


def test_a_slow_service_uses_up_no_timeout():
    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            time.sleep(1 if self.path == "/slow" else 0)
            self.send_response(204)
            self.end_headers()

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        result = verdict(f"{ONE_CASE} --proxy SERVICE=http://127.0.0.1:{server.server_port}", [*HABITS, "calling"])
        server.shutdown()

    assert (result["verdict"], result["reservations"]) == ("pass", [])


def test_a_process_outside_the_command_is_not_hit(tmp_path):
    """The command only hands its job to a daemon, as `docker run` does."""
    daemon = 'while read -r servers; do kill -9 $last; KAFKA_BOOTSTRAP_SERVERS=$servers "$@" & last=$!; done; kill -9 $last'
    os.mkfifo(tmp_path / "job")

    # The daemon meets the end of its pipe only when this test closes it, and not between two jobs.
    held = (tmp_path / "job").open("r+b", buffering=0)
    with (
        (tmp_path / "job").open() as jobs,
        subprocess.Popen(["sh", "-c", daemon, "daemon", *HABITS, "none"], stdin=jobs, stderr=subprocess.DEVNULL),
        held,
    ):
        ran = run(ONE_CASE, ["sh", "-c", "echo $KAFKA_BOOTSTRAP_SERVERS >job; sleep 1000000"], tmp_path)

    result = json.loads(ran.stdout)
    assert ran.returncode == 2 and "`docker run`" in result["why"], result["why"]
    assert "is no child of the command" in result["why_real_clock"]


def test_a_mistyped_input_gets_no_other_advice():
    ran = run("--in orders --out out --start-timeout 5s", [*HABITS, "none"])

    assert "but asks for `in`; check --in" in ran.stderr and "--kafka" not in ran.stderr and "--topic" not in ran.stderr
