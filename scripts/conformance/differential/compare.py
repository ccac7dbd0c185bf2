"""Compares the recorded answers of Kafka and Trial, and holds the differences against known.toml."""

import json
import re
import tomllib
from collections import defaultdict
from pathlib import Path

import protocol

HERE = Path(__file__).resolve().parent
DOCS = HERE.parents[2] / "docs/differences-from-kafka.md"


def short_release() -> str:
    """Returns the version under test as Trial and known.toml spell it."""
    return ".".join(map(str, protocol.release()))


class Recording:
    """One side's answers, from all setups."""

    def __init__(self, files):
        parts = [json.loads(file.read_text()) for file in files]
        self.offered = {(api, version) for part in parts for api, versions in part["offered"].items() for version in versions}
        self.offered = {it for it in self.offered if protocol.is_compared(*it)}
        self.answers = {(api, label, version): fields for part in parts for api, label, version, fields in part["answers"]}
        self.broken = [entry for part in parts for entry in part["broken"]]


def differing(kafka, trial):
    """Yields a line for each field that differs. A part that one side lacks counts once."""
    if ("connection" in kafka) != ("connection" in trial):
        kafka, trial = ({"connection": side.get("connection", "open")} for side in (kafka, trial))
    reported: tuple[str, ...] = ()
    for path in sorted(kafka | trial):
        wanted, got = (json.dumps(side[path]) if path in side else "absent" for side in (kafka, trial))
        if wanted != got and not path.startswith(reported):
            reported += (path + ".", path + "[")
            yield f"{path} | {wanted} | {got}"


def differences(kafka, trial):
    """Maps each difference, as "API | case: request | field | Kafka | Trial", to the versions that have it."""
    found, shared = defaultdict(list), kafka.offered & trial.offered
    for key in kafka.answers | trial.answers:
        api, label, version = key
        if (api, version) in shared:
            for line in differing(*(side.answers.get(key, {"connection": "not asked"}) for side in (kafka, trial))):
                found[f"{api} | {label} | {line}"].append(version)
    return found


def problems(kafka, trial, apis):
    """Yields (API, text) for everything that fails the test. `apis` limits the test, unless it is empty."""
    for name, side in (("Kafka", kafka), ("Trial", trial)):
        yield from ((api, f"on {name}, {text}") for api, text in side.broken)
    asked = {(api, version) for api, _, version in kafka.answers.keys() & trial.answers.keys()}
    # A version that Trial lacks shows as a difference in ApiVersions.
    yield from ((api, f"v{version} has no case") for api, version in sorted(kafka.offered & trial.offered - asked))

    found, explained = differences(kafka, trial), set()
    docs = " ".join(DOCS.read_text().split())
    for entry in tomllib.loads((HERE / "known.toml").read_text())["difference"]:
        if entry["reason"] not in docs:
            yield "known.toml", f"{DOCS.name} does not say: {entry['reason']}"
        for pattern in entry.get("lines", []) + entry.get(f"only in {short_release()}", []):
            matches = set(filter(re.compile(".*".join(map(re.escape, pattern.split("*")))).fullmatch, found))
            explained |= matches
            is_reached = protocol.release() >= (4, 0) or pattern not in entry.get("lines", [])
            if is_reached and not matches and (not apis or pattern.split()[0] in apis):
                yield "known.toml", f"no longer differs: {pattern}"
    for line, versions in found.items():
        if line not in explained:
            yield line.split()[0], f"{line}   (v{','.join(map(str, versions))})"


def report(kafka, trial, apis):
    """Prints one result for each API. Returns true if all passed."""
    failures = defaultdict(list)
    for api, text in problems(kafka, trial, apis):
        failures[api].append(text)
    shared = {(api, version) for api, version in kafka.offered & trial.offered if not apis or api in apis}
    names = sorted({api for api, _ in shared} | set(apis))
    for name in [*names, "known.toml"]:
        print(f"{name:56}", f"FAIL: {len(failures[name])} to look at" if failures[name] else "ok")
        for text in failures[name]:
            print(f"    {text}")
    compared = sum((api, version) in shared for api, _, version in trial.answers)
    print(f"Compared {compared} answers in {len(shared)} versions of {len(names)} APIs.")
    if not apis and protocol.release() >= (4, 0):
        lacking = sorted({api for api, _ in kafka.offered - trial.offered})
        print(f"Kafka {short_release()} also offers: {', '.join(lacking)}")
    return not any(failures[name] for name in [*names, "known.toml"])
