"""Asks programs that answer one line of JSON with another."""

import json
import os
import subprocess
from collections.abc import Sequence
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[3]
Line = dict[str, Any]


def ask(command: Sequence[str | Path], questions: list[Line]) -> list[Line]:
    lines = "".join(json.dumps(question) + "\n" for question in questions)
    output = subprocess.run(command, input=lines.encode(), stdout=subprocess.PIPE, check=True).stdout
    return [json.loads(line) for line in output.splitlines()]


def ask_trial(example: str, questions: list[Line]) -> list[Line]:
    """Runs an example of trial-schema-formats. EXAMPLES names their folder, if they are already built."""
    if built := os.environ.get("EXAMPLES"):
        return ask([Path(built) / example], questions)
    return ask(["cargo", "run", "-q", "--manifest-path", ROOT / "Cargo.toml", "-p", "trial-schema-formats", "--example", example], questions)
