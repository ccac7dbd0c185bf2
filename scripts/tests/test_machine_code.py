"""Runs `scripts/check/machine-code` in a repository with one small library."""

import platform
import shutil
import subprocess
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]
CHECK = "scripts/check/machine-code"


def write_library(folder, functions):
    lines = (f"pub fn f{n}(text: &str) -> String {{ format!(\"{n}{{text}}{{text:?}}\") }}\n" for n in range(functions))
    (folder / "src/lib.rs").write_text("".join(lines))


def commit(folder, *paragraphs):
    subprocess.run(["git", "add", "scripts"], cwd=folder, check=True)
    identity = ["-c", "user.name=test", "-c", "user.email=test@example.org", "-c", "commit.gpgsign=false"]
    subprocess.run(["git", *identity, "commit", "-q", *(f"-m{text}" for text in paragraphs)], cwd=folder, check=True)


def check(folder, *flags):
    return subprocess.run([folder / CHECK, *flags], capture_output=True, text=True, check=False)


@pytest.fixture
def pinned(tmp_path):
    for name in ("src", "scripts/check"):
        (tmp_path / name).mkdir(parents=True)
    for name in (CHECK, "rust-toolchain.toml"):
        shutil.copy(ROOT / name, tmp_path / name)
    (tmp_path / f"{CHECK}.txt").touch()
    (tmp_path / "Cargo.toml").write_text('[package]\nname = "small"\nedition = "2024"\n\n[profile.release]\nopt-level = 0\n')
    write_library(tmp_path, 400)

    for command in (["cargo", "generate-lockfile", "--offline"], ["git", "init"]):
        subprocess.run(command, cwd=tmp_path, check=True, capture_output=True)
    assert check(tmp_path, "--renew").returncode == 0
    return tmp_path


def test_growth_by_a_tenth_fails(pinned):
    write_library(pinned, 420)
    assert check(pinned).returncode == 0

    write_library(pinned, 460)
    grown = check(pinned)
    assert (grown.returncode, grown.stdout.split()[0]) == (1, "GROWN")


def test_a_renewal_needs_a_reason(pinned):
    commit(pinned, "pin")
    assert "Machine-code: REASON" in check(pinned).stderr

    write_library(pinned, 460)
    check(pinned, "--renew")
    commit(pinned, "pin again", "Machine-code: 60 new functions")
    assert check(pinned).returncode == 0


def test_another_architecture_is_not_judged_and_says_so(pinned):
    pins = pinned / f"{CHECK}.txt"
    pins.write_text(pins.read_text().replace(platform.machine(), "vax"))
    assert "NOT JUDGED" in check(pinned).stdout
