"""Starts the scripts that the manuals of earlier releases named, in a copy where today's scripts only echo."""

import os
import shutil
import subprocess
from pathlib import Path

SCRIPTS = Path(__file__).resolve().parents[1]
KEPT_THEIR_NAMES = {
    "check": ["catalog", "engines", "known-bugs", "sizing-questions"],
    "measure": ["accuracy", "kafka-vs-rabbitmq", "load-generators", "pgo", "speed", "speed-vs-kafka"],
    "real": ["found-in-kafka", "streams/differential", "streams/speed"],
}
MOVED = {"real-kafka": "real/kafka"} | {name: f"{folder}/{name}" for folder, names in KEPT_THEIR_NAMES.items() for name in names}


def test_old_names_pass_on_arguments_and_exit_codes(tmp_path: Path) -> None:
    copy = shutil.copytree(SCRIPTS, tmp_path / "the scripts", symlinks=True, ignore=shutil.ignore_patterns("conformance"))
    for old, new in MOVED.items():
        assert os.access(copy / new, os.X_OK)
        (copy / new).write_text(f'#!/bin/sh\necho "{new}: $2"\nexit 3\n')

        done = subprocess.run([copy / old, "-n", "two words"], cwd=tmp_path, capture_output=True, text=True, check=False)
        assert (done.returncode, done.stdout) == (3, f"{new}: two words\n")
