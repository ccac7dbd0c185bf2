"""Runs the suites as a user would, and reads what they print. `check` installs the wheel and runs this file."""

import os
import re
import shutil
import socket
import subprocess
import sys
import time
from pathlib import Path

import pytest
import trial_swap.settings

SUITES = Path(__file__).parent / "suites"
ANNOUNCEMENT = "trial: Trial stands in for Testcontainers' KafkaContainer. Set TRIAL_SWAP=off for the original broker."
IMPORT = "from testcontainers.kafka import KafkaContainer\n"
IS_ORIGINAL = IMPORT + "assert KafkaContainer.__base__.__name__ == 'DockerContainer'"
PLANTED = {"TestPlanted::test_first", "TestPlanted::test_second", "TestWithTearDown::test_planted", "test_planted_on_the_loop"}


def python(*arguments, code=0, **variables):
    ended = subprocess.run(
        [sys.executable, *arguments], cwd=SUITES, env=os.environ | variables, capture_output=True, text=True, timeout=300, check=False
    )
    assert ended.returncode == code, ended.stdout + ended.stderr
    return ended


@pytest.fixture
def campaign(tmp_path):
    """Unpacks the adapter as `trial campaign` does, and returns the variables for a run."""
    unpacked = tmp_path / "python"
    shutil.copytree(Path(trial_swap.__file__).parent, unpacked / "trial_swap", ignore=shutil.ignore_patterns("bin"))
    shutil.copy(SUITES.parent / "sitecustomize.py", unpacked)
    (tmp_path / "settings").write_text("acks\nretries\nenable.idempotence\ngroup.id\nenable.auto.commit\nauto.offset.reset\n")
    return {"PYTHONPATH": str(unpacked), "TRIAL": trial_swap.settings.binary(), "TRIAL_OBSERVE": str(tmp_path)}


def test_a_campaign_reports_clients_and_loads_the_plugin_under_xdist(campaign):
    # Without autoloading, pytest ignores the wheel's entry point. Only the plugin shows a worker's notes.
    ended = python("-m", "pytest", "-p", "xdist", "-n", "1", "observed.py", PYTEST_DISABLE_PLUGIN_AUTOLOAD="1", **campaign)
    assert ended.stderr.count(ANNOUNCEMENT) == 1


def test_a_campaign_loads_the_plugin_once_beside_the_wheel(campaign):
    python("-m", "pytest", "-W", "error::pytest.PytestAssertRewriteWarning", "--markers", **campaign)


def test_a_campaign_needs_no_wheel_and_runs_the_shadowed_sitecustomize(campaign, tmp_path):
    (tmp_path / "sitecustomize.py").write_text("print('shadowed')")
    campaign["PYTHONPATH"] += f":{tmp_path}"
    # With -S, the wheel does not start.
    script = "import sitecustomize, sys; print(type(sys.meta_path[0]).__module__, sys.path[1] + ':' + sys.path[2])"
    assert python("-S", "-c", script, **campaign).stdout == f"shadowed\ntrial_swap {campaign['PYTHONPATH']}\n"


def test_duplicates_are_reported_for_the_right_tests():
    ended = python("-m", "pytest", "duplicates.py", TRIAL_DUPLICATES="report")
    assert set(re.findall(r"^trial: \S*duplicates\.py::(\S+): .* again, and", ended.stderr, re.MULTILINE)) == PLANTED, ended.stderr


def test_a_duplicate_fails_its_test_on_request():
    ended = python("-m", "pytest", "duplicates.py", "-k", "first", code=1, TRIAL_DUPLICATES="fail")
    assert re.findall(r"^FAILED duplicates\.py::(\S+)", ended.stdout, re.MULTILINE) == ["TestPlanted::test_first"]
    assert "TestPlanted-invoices" in ended.stdout


def test_the_containers_api_works_under_xdist_and_the_notes_come_once():
    ended = python("-m", "pytest", "-n", "2", "-W", "error::pytest.PytestAssertRewriteWarning", "containers.py")
    assert ended.stderr.count(ANNOUNCEMENT) == 1
    assert ended.stderr.count("with_command() has no effect") == 1
    assert re.search(r"^trial: .*no.such.setting", ended.stderr, re.MULTILINE | re.IGNORECASE), ended.stderr


def test_unittest_gets_trial_and_a_warning_about_duplicates():
    ended = python("-m", "unittest", "duplicates.TestWithTearDown", TRIAL_DUPLICATES="report")
    assert ANNOUNCEMENT in ended.stderr
    assert "TRIAL_DUPLICATES had no effect" in ended.stderr


def test_off_leaves_the_original():
    assert "trial:" not in python("-c", IS_ORIGINAL, TRIAL_SWAP="Off").stderr
    assert "TRIAL_SWAP=maybe is not valid" in python("-c", IMPORT, code=1, TRIAL_SWAP="maybe").stderr


def test_a_platform_without_a_binary_leaves_the_original():
    ended = python("-c", "import platform; platform.machine = lambda: 'vax'\n" + IS_ORIGINAL)
    assert ended.stderr.count("has no binary") == 1


def test_an_unknown_release_fails():
    unknown = "from testcontainers.core.container import DockerContainer; DockerContainer.__init__ = lambda self: None\n"
    assert re.search(r"cannot stand in.*TRIAL_SWAP=off", python("-c", unknown + IMPORT, code=1).stderr)


def test_a_failed_start_shows_the_binarys_reason():
    with socket.create_server(("127.0.0.1", 0)) as taken:
        port = taken.getsockname()[1]
        ended = python("-c", IMPORT + f"KafkaContainer().with_bind_ports(9093, {port}).start()", code=1)
    assert str(port) in ended.stderr.partition("Trial did not start")[2]


def test_other_programs_load_only_the_hook():
    assert python("-c", "import sys; print(*(name for name in sys.modules if 'trial' in name))").stdout == "trial_swap\n"


def test_the_cluster_ends_with_a_killed_run_although_its_fork_lives():
    script = IMPORT + "import os\nport = KafkaContainer().start().get_exposed_port(9093)\n"
    script += "if os.fork() == 0: print(port, flush=True)\nos.read(0, 1)"
    with subprocess.Popen([sys.executable, "-c", script], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as run:
        address = ("127.0.0.1", int(run.stdout.readline()))
        socket.create_connection(address).close()
        run.kill()

        with pytest.raises(ConnectionError):
            for _ in range(200):
                socket.create_connection(address).close()
                time.sleep(0.05)
