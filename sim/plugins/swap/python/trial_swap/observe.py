"""Patches the constructors of producers and consumers, so that each client is tagged and reported.

No error of the patches may reach the application. If a release differs from the known ones, less is reported.
"""

import functools
import inspect
import itertools
from collections.abc import Mapping
from contextlib import suppress
from types import ModuleType
from typing import Any

from . import built

# The other names that librdkafka has for a setting.
_ALIASES = {"max.in.flight": "max.in.flight.requests.per.connection", "queue.buffering.max.ms": "linger.ms"}


def patch(module: ModuleType) -> None:
    for kind in ("producer", "consumer"):
        with suppress(Exception):
            if module.__name__ == "kafka":
                _patch_kafka_python(getattr(module, f"Kafka{kind.title()}"), kind)
            elif module.__name__ == "aiokafka":
                _patch_aiokafka(getattr(module, f"AIOKafka{kind.title()}"), kind)
            else:
                _patch_confluent(module, kind)


def _patch_confluent(cimpl: ModuleType, kind: str) -> None:
    """Replaces a class that is written in C with a subclass, before the rest of the library imports it."""
    original = getattr(cimpl, kind.title())

    @functools.wraps(original.__init__)
    def init(client: Any, /, *args: Any, **kwargs: Any) -> None:
        is_known_call = (len(args) == 1 and isinstance(args[0], dict)) if args else bool(kwargs)
        if not is_known_call:
            original.__init__(client, *args, **kwargs)
            return

        tag = built.new_tag()
        config = {**args[0], **kwargs} if args else kwargs
        client_id = config.get("client.id")
        original.__init__(client, {**config, "client.id": built.tagged("rdkafka" if client_id is None else client_id, tag)})

        with suppress(Exception):
            passed = {**config.get("default.topic.config", {}), **config}
            settings = {_ALIASES.get(name, name).removeprefix("topic."): value for name, value in passed.items()}
            built.report(tag, kind=kind, library="librdkafka", package="confluent_kafka", settings=settings, given=settings)

    members = {"__init__": init, "__module__": original.__module__, "__doc__": original.__doc__}
    setattr(cimpl, original.__name__, type(original.__name__, (original,), members))


def _patch_kafka_python(client_class: Any, kind: str) -> None:
    original = client_class.__init__
    # A project's own module may be called `kafka` too. It has no such table, and is left alone.
    default_id = client_class.DEFAULT_CONFIG["client_id"]
    numbers = itertools.count(1)

    @functools.wraps(original)
    def init(client: Any, /, *args: Any, **kwargs: Any) -> None:
        tag = built.new_tag()
        client_id = kwargs.get("client_id")
        if client_id is None:
            client_id = default_id or f"kafka-python-producer-{next(numbers)}"
        original(client, *args, **{**kwargs, "client_id": built.tagged(client_id, tag)})

        with suppress(Exception):
            # The connections have their own copy of the config.
            client.config["client_id"] = client_id
            settings = _dotted(client.config)
            built.report(tag, kind=kind, library="kafka-python", package="kafka", settings=settings, given=_dotted(kwargs))

    client_class.__init__ = init


def _patch_aiokafka(client_class: Any, kind: str) -> None:
    original = client_class.__init__
    defaults = {name: parameter.default for name, parameter in inspect.signature(original).parameters.items()}

    @functools.wraps(original)
    def init(client: Any, /, *args: Any, **kwargs: Any) -> None:
        original(client, *args, **kwargs)

        tag = built.new_tag()
        with suppress(Exception):
            # Nothing connects before `start`.
            network = client.client if kind == "producer" else client._client
            network._client_id = built.tagged(network._client_id, tag)

        with suppress(Exception):
            settings = _dotted(defaults | kwargs)
            if kind == "producer":
                # The constructor derives these two from other arguments.
                settings["enable.idempotence"] = settings["enable.idempotence"] or settings["transactional.id"] is not None
                settings["acks"] = kwargs.get("acks", "all" if settings["enable.idempotence"] else 1)
            built.report(tag, kind=kind, library="aiokafka", package="aiokafka", settings=settings, given=_dotted(kwargs))

    client_class.__init__ = init


def _dotted(config: Mapping[str, object]) -> dict[str, object]:
    return {name.replace("_", "."): value for name, value in config.items()}
