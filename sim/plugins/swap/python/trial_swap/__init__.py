"""Puts Trial in place of the `KafkaContainer` of Testcontainers.

A .start file calls `install` when Python starts, so the swap works under any test runner. Every program in the
environment pays for that, so this module imports nothing until Testcontainers' Kafka module is imported.

Pytest warns of a plugin that was imported before it, unless it finds this word here: PYTEST_DONT_REWRITE
"""

import sys
lazy from collections.abc import Sequence
lazy from importlib.machinery import ModuleSpec
lazy from importlib.util import find_spec
lazy from types import ModuleType
lazy from typing import Any

lazy from .container import patch


class _Finder:
    """Lets the other finders find Testcontainers' Kafka module, and patches the module once it has run."""

    def __init__(self) -> None:
        self._searching: set[str] = set()

    def find_spec(self, name: str, path: Sequence[str] | None, target: ModuleType | None = None) -> ModuleSpec | None:
        if not _is_kafka_module(name) or name in self._searching:
            return None

        self._searching.add(name)
        try:
            spec = find_spec(name)
        finally:
            self._searching.remove(name)

        if spec is not None and spec.loader is not None:
            spec.loader = _Loader(spec.loader)  # type: ignore[assignment]
        return spec


class _Loader:
    def __init__(self, original: Any) -> None:
        self._original = original

    def exec_module(self, module: ModuleType) -> None:
        self._original.exec_module(module)
        patch(module)

    def __getattr__(self, name: str) -> Any:
        return getattr(object.__getattribute__(self, "_original"), name)


def _is_kafka_module(name: str) -> bool:
    # The module has moved before: it is `testcontainers.kafka` or `testcontainers.community.kafka`.
    return name.startswith("testcontainers.") and "kafka" in name


def install() -> None:
    if any(isinstance(finder, _Finder) for finder in sys.meta_path):
        return

    sys.meta_path.insert(0, _Finder())
    for name in list(filter(_is_kafka_module, sys.modules)):
        patch(sys.modules[name])
