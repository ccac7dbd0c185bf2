"""Starts the scripts on a machine that calls itself a Mac and has few programs. It uses the first bash on PATH, which may be 3.2."""

import shutil
import subprocess
from pathlib import Path

SCRIPTS = Path(__file__).resolve().parents[1]


def on_mac(root: Path, script: str, programs: dict[str, str]) -> subprocess.CompletedProcess[str]:
    for folder in ("bin", "scripts", "target/release"):
        (root / folder).mkdir(parents=True)
    for name in ("setup", script):
        shutil.copy(SCRIPTS / name, root / "scripts")

    (root / "bin/bash").symlink_to(str(shutil.which("bash")))
    (root / "bin/dirname").symlink_to(str(shutil.which("dirname")))
    usual = dict.fromkeys(["cc", "xcode-select", "curl", "rustup", "cargo"], "")
    for name, body in (usual | {"uname": "echo Darwin", "../target/release/trial": "echo ran"} | programs).items():
        (root / "bin" / name).write_text(f"#!/bin/sh\n{body}\n")
        (root / "bin" / name).chmod(0o755)

    environment = {"PATH": str(root / "bin"), "HOME": str(root)}
    return subprocess.run([root / "scripts" / script], env=environment, capture_output=True, text=True, check=False)


def test_trial_needs_no_homebrew(tmp_path: Path) -> None:
    ended = on_mac(tmp_path, "trial", {})
    assert (ended.returncode, ended.stdout, ended.stderr) == (0, "ran\n", "")


def test_a_failed_setup_is_no_failed_run_and_starts_no_old_binary(tmp_path: Path) -> None:
    ended = on_mac(tmp_path, "trial", {"cargo": "exit 1", "rustup": "exit 1"})
    assert (ended.returncode, ended.stdout) == (2, "")


def test_a_missing_compiler_is_named(tmp_path: Path) -> None:
    assert "xcode-select --install" in on_mac(tmp_path, "trial", {"xcode-select": "exit 2"}).stderr


def test_the_tests_name_all_missing_formulae_at_once(tmp_path: Path) -> None:
    ended = on_mac(tmp_path, "test", {"shellcheck": ""})

    assert ended.returncode == 2
    assert set(ended.stderr.split("brew install")[1].split()) - {"bash"} == {"coreutils", "gnu-sed", "grep", "python", "node", "prometheus"}
