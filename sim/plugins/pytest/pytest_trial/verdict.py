"""Runs `trial test` and reads its verdict."""

import json
import os
import shlex
import subprocess
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, fields
from typing import Any

from . import binary
from .binary import TrialError

SCHEMA = "trial.test/1"
HEADLINES = {"pass": "pass", "fail": "FAIL", "inconclusive": "INCONCLUSIVE"}


@dataclass(frozen=True)
class Try:
    """One run of the application with one fault. The outcome is `held`, `harmed`, `stuck` or `missed`."""

    name: str
    outcome: str
    why: str | None
    fix: str | None
    repeat: str | None
    session: str | None


@dataclass(frozen=True)
class Verdict:
    """The result of `trial test --json`. The verdict is `pass`, `fail` or `inconclusive`."""

    app: str
    promise: str
    verdict: str
    why: str | None
    fix: str | None
    repeat: str | None
    checked: list[str]
    not_checked: list[str]
    report: str | None
    wall_ns: int
    tries: list[Try]
    reservations: list[dict[str, str]] | None = None

    @property
    def passed(self) -> bool:
        return self.verdict == "pass"

    @property
    def failed(self) -> bool:
        """True if the application broke its promise. An inconclusive test has neither passed nor failed."""
        return self.verdict == "fail"

    def __str__(self) -> str:
        headline = f"{self.app}: {HEADLINES.get(self.verdict, self.verdict)} ({self.promise})"
        if self.failed:
            red = sum(attempt.outcome in ("harmed", "stuck") for attempt in self.tries)
            headline += f", in {red} of {len(self.tries)} test cases"

        rows = {"WHY": self.why, "FIX": self.fix, "repeat": self.repeat, "report": self.report}
        return "\n".join([headline, *(f"  {label:<7} {text}" for label, text in rows.items() if text)])


def judge(
    command: str | Sequence[str | os.PathLike[str]],
    scenario: str | os.PathLike[str] | None,
    options: Mapping[str, object],
    cwd: str | os.PathLike[str] | None,
) -> Verdict:
    words = shlex.split(command) if isinstance(command, str) else [str(word) for word in command]
    arguments = [binary.find(), "test", *([str(scenario)] if scenario else []), "--json", *binary.flags(options)]
    # A scenario may name the application itself.
    if words:
        arguments += ["--", *words]

    ended = subprocess.run(
        arguments, cwd=cwd, stdin=subprocess.DEVNULL, capture_output=True, encoding="utf-8", errors="replace", check=False
    )
    return _read(ended)


def _read(ended: subprocess.CompletedProcess[str]) -> Verdict:
    try:
        record = json.loads(ended.stdout)
    except ValueError:
        raise TrialError(f"trial test gave no verdict (exit code {ended.returncode}):\n{ended.stderr.strip()}") from None
    if not isinstance(record, dict) or record.get("schema") != SCHEMA:
        raise TrialError(f"{ended.args[0]} does not answer in the format {SCHEMA}; use the plugin of the same release")

    tries = [Try(**_known(Try, attempt)) for attempt in record["tries"]]
    verdict = Verdict(**_known(Verdict, record | {"tries": tries}))
    # For example, the report could not be written.
    if verdict.passed and ended.returncode != 0:
        raise TrialError(f"trial test ended with exit code {ended.returncode}:\n{ended.stderr.strip()}")
    return verdict


def _known(kind: type[Try | Verdict], record: Mapping[str, Any]) -> dict[str, Any]:
    """Leaves out the fields that a later release has added."""
    return {field.name: record.get(field.name) for field in fields(kind)}
