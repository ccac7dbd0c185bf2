"""Puts Trial in place of the `KafkaContainer` of Testcontainers. With TRIAL_OBSERVE, it also reports Kafka clients.

The wheel or `sitecustomize` calls `install` when Python starts, so the swap works under any test runner. Every program in
the environment pays for that, so this module imports nothing until a module that it patches is imported.

The package runs on Python 3.10 and later, because it joins projects whose virtual environment is pinned to an older Python.

Pytest warns of a plugin that was imported before it, unless it finds this word here: PYTEST_DONT_REWRITE
"""

from __future__ import annotations

import os
import sys

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable, Sequence
    from importlib.machinery import ModuleSpec
    from types import ModuleType
    from typing import Any

# Tests may clear the environment before they import a client.
OBSERVE_FOLDER = os.environ.get("TRIAL_OBSERVE", "")

# The patches of modules other than Testcontainers', by the module's name.
_patches: dict[str, Callable[[ModuleType], None]] = {}


def install() -> None:
    if any(isinstance(finder, _Finder) for finder in sys.meta_path):
        return

    if OBSERVE_FOLDER:
        _patches.update(dict.fromkeys(["confluent_kafka.cimpl", "kafka", "aiokafka"], _observe))
    sys.meta_path.insert(0, _Finder())
    for name in list(filter(_is_container_module, sys.modules)):
        _swap(sys.modules[name])


def join_pytest() -> None:
    """Makes pytest load the plugin without the wheel's entry point.

    PYTEST_PLUGINS would also reach child processes that cannot import the plugin, and pytest would fail there.
    """
    _patches["_pytest.config"] = _add_plugin


class _Finder:
    """Lets the other finders find a module that has a patch, and patches the module once it has run."""

    def __init__(self) -> None:
        self._searching: set[str] = set()

    def find_spec(self, name: str, path: Sequence[str] | None, target: ModuleType | None = None) -> ModuleSpec | None:
        patch = _swap if _is_container_module(name) else _patches.get(name)
        if patch is None or name in self._searching:
            return None

        from importlib.util import find_spec

        self._searching.add(name)
        try:
            spec = find_spec(name)
        finally:
            self._searching.remove(name)

        if spec is not None and spec.loader is not None:
            spec.loader = _Loader(spec, patch)  # type: ignore[assignment]
        return spec


class _Loader:
    def __init__(self, spec: ModuleSpec, patch: Callable[[ModuleType], None]) -> None:
        self._spec = spec
        self._original: Any = spec.loader
        self._patch = patch

    def exec_module(self, module: ModuleType) -> None:
        # Some tools find a package's data files by the type of its loader.
        module.__loader__ = self._spec.loader = self._original
        self._original.exec_module(module)
        self._patch(module)

    def __getattr__(self, name: str) -> Any:
        return getattr(object.__getattribute__(self, "_original"), name)


def _is_container_module(name: str) -> bool:
    # The module has moved before: it is `testcontainers.kafka` or `testcontainers.community.kafka`.
    return name.startswith("testcontainers.") and "kafka" in name


def _swap(module: ModuleType) -> None:
    from . import container

    container.patch(module)


def _observe(module: ModuleType) -> None:
    from . import observe

    observe.patch(module)


def _add_plugin(config: Any) -> None:
    # The wheel's entry point has the same name, so pytest loads the plugin only once.
    config.default_plugins = (*getattr(config, "default_plugins", ()), "trial_swap.plugin")
