import sysconfig

import pytest

from pytest_trial import TrialError, binary


def program(folder, version="trial 0.3.0"):
    folder.mkdir()
    path = folder / "trial"
    path.write_text(f"#!/bin/sh\necho '{version}'\n")
    path.chmod(0o755)
    return str(path)


@pytest.fixture(autouse=True)
def empty_places(tmp_path, monkeypatch):
    monkeypatch.delenv("TRIAL", raising=False)
    monkeypatch.setenv("PATH", str(tmp_path / "path"))
    monkeypatch.setattr(sysconfig, "get_path", lambda _: str(tmp_path / "scripts"))


def test_the_variable_comes_first_then_the_interpreter_then_the_path(tmp_path, monkeypatch):
    on_path = program(tmp_path / "path")
    assert binary.find() == on_path

    beside = program(tmp_path / "scripts")
    assert binary.find() == beside

    named = program(tmp_path / "named")
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("TRIAL", "named/trial")
    assert binary.find() == named


def test_the_test_runner_of_twisted_is_passed_over(tmp_path):
    program(tmp_path / "scripts", "Twisted version: 24.3.0")
    ours = program(tmp_path / "path")
    assert binary.find() == ours


def test_a_missing_binary_is_explained(tmp_path, monkeypatch):
    with pytest.raises(TrialError, match="set TRIAL"):
        binary.find()

    program(tmp_path / "path")
    monkeypatch.setenv("TRIAL", "no/such/file")
    with pytest.raises(TrialError, match="TRIAL=no/such/file is not an executable"):
        binary.find()
