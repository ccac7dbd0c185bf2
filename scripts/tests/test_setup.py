"""Starts the scripts on a machine with few programs, by default a Mac. It uses the first bash on PATH, which may be 3.2."""

import re
import shutil
import subprocess
from pathlib import Path

SCRIPTS = Path(__file__).resolve().parents[1]


def on_machine(root: Path, script: str, programs: dict[str, str], *arguments: str) -> subprocess.CompletedProcess[str]:
    for folder in ("bin", "scripts", "target/release"):
        (root / folder).mkdir(parents=True)
    for name in ("setup", "build", script):
        Path(shutil.copy(SCRIPTS / name, root / "scripts")).chmod(0o755)

    (root / "bin/bash").symlink_to(str(shutil.which("bash")))
    (root / "bin/dirname").symlink_to(str(shutil.which("dirname")))
    usual = dict.fromkeys(["cc", "xcode-select", "curl", "rustup", "cargo"], "")
    for name, body in (usual | {"uname": "echo Darwin", "../target/release/trial-core": "echo ran"} | programs).items():
        (root / "bin" / name).write_text(f"#!/bin/sh\n{body}\n")
        (root / "bin" / name).chmod(0o755)

    environment = {"PATH": str(root / "bin"), "HOME": str(root)}
    return subprocess.run([root / "scripts" / script, *arguments], env=environment, capture_output=True, text=True, check=False)


def test_trial_needs_no_homebrew(tmp_path: Path) -> None:
    ended = on_machine(tmp_path, "trial", {})
    assert (ended.returncode, ended.stdout, ended.stderr) == (0, "ran\n", "")


def test_a_failed_setup_is_no_failed_run_and_starts_no_old_binary(tmp_path: Path) -> None:
    ended = on_machine(tmp_path, "trial", {"cargo": "exit 1", "rustup": "exit 1"})
    assert (ended.returncode, ended.stdout) == (2, "")


def test_a_missing_compiler_is_named(tmp_path: Path) -> None:
    assert "xcode-select --install" in on_machine(tmp_path, "trial", {"xcode-select": "exit 2"}).stderr


def test_the_tests_name_all_missing_formulae_at_once(tmp_path: Path) -> None:
    ended = on_machine(tmp_path, "test", {"shellcheck": ""}, "--rest")

    assert ended.returncode == 2
    assert set(ended.stderr.split("brew install")[1].split()) - {"bash"} == {"coreutils", "gnu-sed", "grep", "python", "node", "prometheus"}


def test_the_first_tier_needs_no_other_language(tmp_path: Path) -> None:
    assert set(on_machine(tmp_path, "test", {}).stderr.split("brew install")[1].split()) - {"bash"} == {"coreutils", "gnu-sed", "grep"}


LINUX = {"uname": "echo Linux"}


def test_all_outdated_languages_are_named_with_their_versions(tmp_path: Path) -> None:
    old = {"python3": "echo Python 3.9.18", "javac": "echo javac 25", "mvn": "echo Apache Maven 3.9.16", "node": "echo v27.0.0"}
    ended = on_machine(tmp_path, "setup", LINUX | old, "python", "java", "node", "go")

    assert ended.returncode == 2
    assert ended.stderr.splitlines()[1:] == [
        "  Python 3.15 or later (found: 3.9)",
        "  Maven 3.10 or later (found: 3.9)",
        "  Go 1.27 or later (found: none)",
    ]


def test_a_compiler_without_c23_is_named(tmp_path: Path) -> None:
    ended = on_machine(tmp_path, "trial", LINUX | {"cc": "exit 1"})
    assert (ended.returncode, ended.stdout) == (2, "")
    assert "install GCC 16" in ended.stderr


def test_a_newer_compiler_beside_the_default_is_used(tmp_path: Path) -> None:
    programs = LINUX | {"cc": "exit 1", "gcc-16": "", "cargo": 'echo "$HOST_CC"'}
    assert on_machine(tmp_path, "build", programs, "core").stderr == "gcc-16\n"


FINISHED = "echo '    Finished `release` profile [unoptimized] target(s) in 1s' >&2"


def test_a_build_is_announced_and_never_called_unoptimized(tmp_path: Path) -> None:
    ended = on_machine(tmp_path, "build", {"nproc": "echo 2", "cargo": f"echo '   Compiling a' >&2; {FINISHED}"}, "whole", "real brokers")

    first, compiling, last = ended.stderr.splitlines()
    assert re.fullmatch(r"Building the rest of Trial, because this needs real brokers. That takes about \d minutes on 2 cores.*", first)
    assert (compiling, last.split(",")[0]) == ("   Compiling a", "Built the rest of Trial as a release build")


def test_nothing_is_said_if_nothing_is_built(tmp_path: Path) -> None:
    assert on_machine(tmp_path, "trial", {"cargo": FINISHED}).stderr == ""


def test_a_link_to_the_script_finds_the_checkout(tmp_path: Path) -> None:
    on_machine(tmp_path, "trial", {})
    (tmp_path / "bin/readlink").symlink_to(str(shutil.which("readlink")))
    link = tmp_path / "project/bin/trial"
    link.parent.mkdir(parents=True)
    link.symlink_to("../../scripts/trial")

    environment = {"PATH": str(tmp_path / "bin"), "HOME": str(tmp_path)}
    assert subprocess.run([link], env=environment, capture_output=True, text=True, check=False).stdout == "ran\n"
