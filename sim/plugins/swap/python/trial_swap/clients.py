"""Sees what a broker cannot: which consumers only the test polls, and which producers retry.

Some clients fetch in the background. If such a consumer got its input again, the next test's poll would find it.
"""

import functools
import importlib
import inspect
import sys
import threading
from collections.abc import Callable
from typing import Any, NamedTuple

from . import cluster


class _Poll(NamedTuple):
    topics: set[str]
    thread: threading.Thread
    task: Any


# The last poll of each consumer that has got records in this test.
_polls: dict[int, _Poll] = {}
_own_tasks: list[Any] = []


@functools.cache
def watch() -> None:
    """Patches the clients that are installed. Call it before the tests import them."""
    for module, name, methods in [
        ("confluent_kafka", "Consumer", ["poll", "consume"]),
        ("confluent_kafka", "DeserializingConsumer", ["poll"]),
        ("kafka", "KafkaConsumer", ["poll"]),
        ("aiokafka", "AIOKafkaConsumer", ["getone", "getmany"]),
    ]:
        _patch(module, name, dict.fromkeys(methods, _noting))
    for module, name, describe in [
        ("confluent_kafka", "Producer", _describe_confluent),
        ("confluent_kafka", "SerializingProducer", _describe_confluent),
        ("kafka", "KafkaProducer", lambda producer, _: (producer.config["client_id"], producer.config["retries"] != 0)),
        ("aiokafka", "AIOKafkaProducer", lambda _, config: (config.get("client_id") or "aiokafka", True)),
    ]:
        _patch(module, name, {"__init__": functools.partial(_describing, describe)})


def begin_test() -> Callable[[], list[str]]:
    """Returns a function that lists the topics which no other thread or task will poll."""
    _polls.clear()
    _own_tasks.clear()
    own_thread = threading.current_thread()

    def is_idle(poll: _Poll) -> bool:
        if poll.task is not None:
            return bool(poll.task.done()) or poll.task in _own_tasks
        return poll.thread is own_thread or not poll.thread.is_alive()

    return lambda: [topic for poll in list(_polls.values()) if is_idle(poll) for topic in poll.topics]


def adopt_task() -> None:
    _own_tasks.append(_task())


def _patch(module_name: str, name: str, wrappers: dict[str, Callable[[Any], Any]]) -> None:
    try:
        module = importlib.import_module(module_name)
        original = getattr(module, name)
    except (ImportError, AttributeError):
        return

    methods = {method: wrap(getattr(original, method)) for method, wrap in wrappers.items()}
    try:
        for method, wrapped in methods.items():
            setattr(original, method, wrapped)
    except TypeError:
        # A class that is written in C cannot be changed.
        setattr(module, name, type(name, (original,), {**methods, "__module__": original.__module__}))


def _noting(poll: Any) -> Any:
    def note(consumer: Any, records: Any) -> Any:
        if records is not None and records not in ([], {}):
            topics = {partition.topic for partition in consumer.assignment()}
            _polls[id(consumer)] = _Poll(topics, threading.current_thread(), _task())
        return records

    @functools.wraps(poll)
    def run(consumer: Any, *args: Any, **kwargs: Any) -> Any:
        return note(consumer, poll(consumer, *args, **kwargs))

    @functools.wraps(poll)
    async def run_async(consumer: Any, *args: Any, **kwargs: Any) -> Any:
        return note(consumer, await poll(consumer, *args, **kwargs))

    return run_async if inspect.iscoroutinefunction(poll) else run


def _describing(describe: Callable[[Any, dict[str, Any]], tuple[str, bool]], init: Any) -> Any:
    """A lost response would fail the send of a producer without retries, and with it a sound test."""

    @functools.wraps(init)
    def run(producer: Any, *args: Any, **kwargs: Any) -> None:
        init(producer, *args, **kwargs)
        client_id, retries = describe(producer, {**(args[0] if args else kwargs.get("conf", {})), **kwargs})
        for running in cluster.running.copy():
            running.describe_producer(client_id, retries=retries)

    return run


def _describe_confluent(_: Any, config: dict[str, Any]) -> tuple[str, bool]:
    return config.get("client.id", "rdkafka"), all(str(config.get(name)) != "0" for name in ("retries", "message.send.max.retries"))


def _task() -> Any:
    try:
        return sys.modules["asyncio"].current_task()
    except (KeyError, RuntimeError):
        return None
