#!/usr/bin/env python3
"""Lists what changed files can affect, for `scripts/test --changed`. It reads their paths from its input, as `git -z` writes them.

Each line of the output is one of:
  file PATH      a changed file
  code CRATE     a crate that was changed, or that is built from one that was
  tests CRATE    a crate whose tests can have another result
  everything     a file changed that all builds or checks depend on
"""

import json
import re
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
COMMON = {"Cargo.toml", "Cargo.lock", "clippy.toml", "rust-toolchain.toml", ".python-version"}
COMMON |= {"scripts/affected.py", "scripts/build", "scripts/setup", "scripts/test"}
# Folders of a crate that are no part of its library.
BESIDE_LIBRARY = {"tests", "benches", "examples"}


@dataclass
class Crate:
    name: str
    folder: Path
    needs: set[str]
    tests_need: set[str]


def output(*command: str) -> str:
    done = subprocess.run(command, cwd=ROOT, stdout=subprocess.PIPE, text=True, check=False)
    # `git grep` ends with 1 if it finds nothing.
    if done.returncode > 1:
        sys.exit(f"error: {command[0]} {command[1]} failed")
    return done.stdout


def workspace() -> list[Crate]:
    crates = []
    for package in json.loads(output("cargo", "metadata", "--no-deps", "--format-version=1"))["packages"]:
        folder = Path(package["manifest_path"]).parent.relative_to(ROOT)
        needs = {other["name"] for other in package["dependencies"] if other["kind"] != "dev"}
        crates.append(Crate(package["name"], folder, needs, {other["name"] for other in package["dependencies"]}))
    return crates


def owner(file: Path, crates: list[Crate]) -> Crate | None:
    """Crates nest, so the deepest folder counts."""
    around = [crate for crate in crates if file.is_relative_to(crate.folder)]
    return max(around, key=lambda crate: len(crate.folder.parts), default=None)


def readers(file: Path) -> list[Path]:
    """Finds the Rust files that may read a file from outside their crate: they name it, or its folder, after a `../`."""
    named = ["/".join(file.parts[-2:]), *([file.parent.name] if file.suffix != ".rs" and file.parent.name else [])]
    patterns = [word for name in named for word in ("-e", rf"\.\./([^\"]*/)?{re.escape(name)}\b")]
    return [Path(line) for line in output("git", "grep", "--untracked", "-lE", *patterns, "--", "*.rs").splitlines()]


def affected(files: list[str]) -> list[str]:
    if COMMON.intersection(files):
        return ["everything"]

    crates = workspace()
    code: set[str] = set()
    tests: set[str] = set()
    for file in map(Path, files):
        crate = owner(file, crates)
        if crate and file.relative_to(crate.folder).parts[0] not in BESIDE_LIBRARY:
            code.add(crate.name)
        tests |= {reader.name for path in [file, *readers(file)] if (reader := owner(path, crates))}

    while above := {crate.name for crate in crates if crate.needs & code} - code:
        code |= above
    tests |= code | {crate.name for crate in crates if crate.tests_need & code}

    return [f"{kind} {name}" for kind, names in [("file", files), ("code", code), ("tests", tests)] for name in sorted(names)]


if __name__ == "__main__":
    print("\n".join(affected([file for file in sys.stdin.read().split("\0") if file])))
