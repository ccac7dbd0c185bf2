"""Compares the faults and operator's steps of an imported scenario with the true ones."""

import re
import tomllib
from typing import Any, NamedTuple

NOT_KINDS = {"at", "for", "via", "timeout"}
UNITS = {"ms": 0.001, "s": 1, "m": 60, "h": 3600}
# The evidence may leave two kinds open. A longer list is no answer.
KINDS_MAX = 2


class Step(NamedTuple):
    """A fault on one host, or an operator's change to one thing."""

    at: float
    kinds: list[str]
    target: str

    def __str__(self) -> str:
        return f"{' or '.join(self.kinds)} {self.target}"


class Score(NamedTuple):
    """A wrong kind or host counts as both missed and invented."""

    missed: list[Step]
    invented: list[Step]
    vague: list[Step]
    out_of_order: list[Step]
    not_injected: list[str]


def seconds(text: str) -> float:
    return sum(float(number) * UNITS[unit] for number, unit in re.findall(r"([\d.]+) ?(ms|s|m|h)", text))


def hosts(target: Any) -> list[str]:
    if isinstance(target, list):
        return [host for each in target for host in hosts(each)]
    if isinstance(target, dict):
        if "between" in target:
            return [" from ".join(sorted(", ".join(sorted(hosts(side))) for side in target["between"]))]
        return hosts(target.get("on") or next(iter(target.values())))
    return [str(target)]


def settings(value: Any) -> list[str]:
    if isinstance(value, dict):
        return [f"{key} {rest}" for key, inner in value.items() for rest in settings(inner)]
    return [str(value).lower()]


def faults(text: str) -> list[Step]:
    """Reads the [[fault]] tables, with the other kinds that a comment of `trial import` names."""
    steps = []
    for fault, source in zip(tomllib.loads(text).get("fault", []), re.split(r"(?m)^\[\[fault\]\]", text)[1:], strict=True):
        (kind,) = fault.keys() - NOT_KINDS
        others = re.findall(r"([a-z_]+) would look the same", source.partition("\n[")[0])
        kinds = [kind, *others]
        steps += [Step(seconds(fault["at"]), kinds, host) for host in hosts(fault[kind])]
    return steps


def operations(text: str) -> list[Step]:
    steps = []
    for entry in tomllib.loads(text).get("admin", []):
        for kind in sorted(entry.keys() - NOT_KINDS):
            steps += [Step(seconds(entry["at"]), [kind], target) for target in settings(entry[kind])]
    return steps


def score(plan: str, injected: str, imported: str) -> Score:
    """`injected` is the run's fault-plan.toml, which has hosts in place of roles. Simultaneous steps may come in any order."""
    result = Score(sorted(faults(injected) + operations(plan)), [], [], [], [])
    planned, struck = (len(tomllib.loads(text).get("fault", [])) for text in (plan, injected))
    if struck < planned or not result.missed:
        result.not_injected.append(f"the run had {struck} of {planned} faults")

    latest = 0.0
    for step in sorted(faults(imported) + operations(imported), key=lambda step: step.at):
        true = next((it for it in result.missed if it.target == step.target and it.kinds[0] in step.kinds), None)
        if true is None:
            result.invented.append(step)
            continue

        result.missed.remove(true)
        if len(step.kinds) > KINDS_MAX:
            result.vague.append(step)
        if true.at < latest:
            result.out_of_order.append(step)
        latest = max(latest, true.at)
    return result
