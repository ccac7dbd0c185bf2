"""Runs scripts/soak on made-up parts."""

import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest

SCRIPTS = Path(__file__).resolve().parents[1]


class Soak:
    def __init__(self, root):
        self.root = root
        (root / "scripts").mkdir()
        (root / ".gitignore").write_text("target\n")
        shutil.copy(SCRIPTS / "soak", root / "scripts")
        subprocess.run(["git", "init", "-q", root], check=True)

    def define(self, **parts):
        functions = [f"part_{name}() {{ {body}; }}" for name, body in parts.items()]
        names = "\n".join(parts)
        (self.root / "scripts/soak-parts.sh").write_text("\n".join([f"parts='{names}'", "with_own_build='web mutants'", *functions]))

    def run(self, *words, binary="true"):
        """Returns the exit code, the parts that were started, and the table."""
        command = [self.root / "scripts/soak", *words]
        done = subprocess.run(command, env=os.environ | {"TRIAL": shutil.which(binary)}, capture_output=True, text=True, check=False)
        return done.returncode, re.findall(r"(?m)^== (.*)", done.stdout), dict(re.findall(r"(?m)^(\w+) +\d+:\d\d  (.*)", done.stdout))


@pytest.fixture
def soak(tmp_path):
    return Soak(tmp_path)


@pytest.mark.parametrize("body", ["false", "sampled false -- x", "whole false; quick false", "needs Java true; false"])
@pytest.mark.parametrize("flags", [[], ["--quick"]])
def test_any_failed_command_fails_its_part_and_no_other(soak, body, flags):
    soak.define(bad=f"{body}; true", good="true")
    code, _, table = soak.run(*flags)
    assert (code, table["bad"][:6], table["good"]) == (1, "FAILED", "passed")


def test_a_part_that_lacks_something_names_it_and_is_no_pass(soak):
    soak.define(lacking="needs Java false", bad="false")
    assert soak.run("lacking")[0] == 1
    assert soak.run()[2] == {"lacking": "NOT RUN: it needs Java", "bad": "FAILED"}


def test_an_interrupted_soak_goes_on_with_what_has_not_passed(soak):
    soak.define(good="true", bad="false", cut="[ -e target/cut ] || { touch target/cut; kill $$; }", last="true")
    code, _, table = soak.run("--quick")
    assert (code, table["cut"], table["last"]) == (130, "NOT RUN: interrupted", "NOT RUN: interrupted")

    code, started, table = soak.run("--quick")
    assert (code, started) == (1, ["bad", "cut", "last"])
    assert table["good"] == table["cut"] == "passed"


def test_a_pass_counts_only_for_the_same_files_binary_and_mode(soak):
    soak.define(good="true")
    soak.run("--quick")
    assert soak.run("--quick") == (0, [], {"good": "passed"})

    for words in [[], ["--fresh"], ["good"]]:
        assert soak.run(*words)[1] == ["good"]
    (soak.root / "new.rs").touch()
    assert soak.run()[1] == ["good"]
    assert soak.run(binary="false")[1] == ["good"]


def test_a_pass_on_files_that_changed_meanwhile_is_none(soak):
    soak.define(edits="touch new.rs")
    code, _, table = soak.run()
    assert (code, table["edits"][:11]) == (1, "NOT COUNTED")


def test_an_untracked_file_is_not_copied_into_the_repository(soak):
    soak.define(good="true")
    (soak.root / ".env").write_text("PASSWORD=secret")
    assert soak.run()[0] == 0
    assert subprocess.check_output(["git", "-C", soak.root, "count-objects"], text=True).startswith("0 objects")


def test_only_quick_takes_the_sample_and_leaves_out_other_builds(soak):
    soak.define(some='sampled echo "$(amount 50 2)" -- sample >>target/said', web="true", mutants="true")
    assert soak.run()[1] == ["some", "web"]
    assert soak.run("--quick")[1] == ["some"]
    assert (soak.root / "target/said").read_text() == "50\n2 sample\n"
    assert soak.run("--quick", "web")[:2] == (2, [])


def test_the_list_has_exactly_the_parts_that_exist():
    listed = subprocess.check_output([SCRIPTS / "soak", "--list"], text=True)
    assert re.findall(r"(?m)^\S+", listed) == re.findall(r"(?m)^part_(\S+)\(\)", (SCRIPTS / "soak-parts.sh").read_text())
