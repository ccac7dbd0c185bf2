"""Holds that stages and tiers share their builds. Cargo compiles a crate again, with all above it, if its features differ."""

import subprocess
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
WORKSPACE = ["--workspace", "--exclude=trial-web-bind"]


def crates(*flags: str) -> set[str]:
    """Lists the crates of a build with their features, but for `trial` itself."""
    command = ["cargo", "tree", "--locked", "--prefix=none", "--format={p} {f}", *flags]
    lines = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=True).stdout.splitlines()
    return {line.removesuffix(" (*)") for line in lines if line and not line.startswith("trial v")}


def test_both_stages_and_a_plain_build_have_the_same_features() -> None:
    assert crates("--edges=normal,build", "-p", "trial", "-p", "trial-commands") == crates("--edges=normal,build")


def test_both_tiers_and_a_plain_test_have_the_features_of_the_workspace() -> None:
    core = {line.split()[0] for line in crates("--edges=normal", "-p", "trial-commands") if line.startswith("trial-")}
    workspace = crates(*WORKSPACE)

    assert crates("-p", "trial", *(f"--package={name}" for name in core)) - workspace == set()
    assert crates(*WORKSPACE, *(f"--exclude={name}" for name in core)) - workspace == set()
    assert crates() - workspace == set()
