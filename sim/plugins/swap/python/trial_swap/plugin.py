"""The pytest plugin. It shows Trial's notes, and with TRIAL_DUPLICATES it marks where each test begins and ends.

Pytest loads this module wherever the wheel is installed, so it uses nothing that old releases lack, such as the stash.
"""

import functools
import inspect
import unittest
from collections.abc import Callable, Generator
from typing import Any

import pytest

from . import clients, cluster, install, notes, settings
from .binary import TrialError

Wrapper = Generator[None, Any, None]

# Python reads no .start or .pth files on PYTHONPATH. Then this is the first call, and Testcontainers may be loaded already.
install()


@pytest.hookimpl(tryfirst=True)
def pytest_load_initial_conftests(early_config: pytest.Config) -> None:
    # This is before the first conftest.py, which may start a container.
    try:
        if not settings.is_active():
            return
    except TrialError as error:
        raise pytest.UsageError(str(error)) from None

    messenger = Messenger()
    early_config.add_cleanup(messenger.close)
    early_config.pluginmanager.register(messenger)
    if settings.duplicates():
        clients.watch()
        early_config.pluginmanager.register(Duplicates())


class Messenger:
    """Shows the notes at the end of the run. They travel on the tests' reports, which xdist sends to its controller."""

    def __init__(self) -> None:
        self._new: list[notes.Note] = []
        self._reported: list[notes.Note] = []
        # A test may run pytest within this process.
        self._outer, notes.held = notes.held, self._new

    @pytest.hookimpl(hookwrapper=True)
    def pytest_runtest_makereport(self) -> Wrapper:
        report = (yield).get_result()
        if report.when == "teardown" and self._new:
            report.trial_notes = [tuple(note) for note in self._take()]

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        self._reported += [notes.Note(*note) for note in getattr(report, "trial_notes", [])]

    def pytest_terminal_summary(self, terminalreporter: Any) -> None:
        terminalreporter.flush()
        self._show()

    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        if hasattr(session.config, "workerinput"):
            self._reported.clear()

    def close(self) -> None:
        notes.held = self._outer
        self._show()

    def _take(self) -> list[notes.Note]:
        # The thread of a cluster may add a note meanwhile.
        return [self._new.pop(0) for _ in range(len(self._new))]

    def _show(self) -> None:
        for note in self._reported + self._take():
            notes.show(note)
        self._reported.clear()


class Duplicates:
    """Ends each test before its tear-down, which may stop the application or empty its table of seen records."""

    def __init__(self) -> None:
        self._test = cluster.Test("")
        self._failures: list[str] = []

    @pytest.hookimpl(hookwrapper=True, tryfirst=True)
    def pytest_runtest_setup(self, item: pytest.Item) -> Wrapper:
        self._test = cluster.Test(item.nodeid, polled_topics=clients.begin_test())
        cluster.begin_test(self._test)
        yield

    @pytest.hookimpl(hookwrapper=True, tryfirst=True)
    def pytest_runtest_call(self, item: Any) -> Wrapper:
        body = getattr(item, "obj", None)
        case = getattr(item, "_testcase", None) or getattr(item, "instance", None)
        is_unittest = isinstance(case, unittest.TestCase)
        # When such a test returns to pytest, its event loop has stopped or its tearDown has run.
        is_wrapped = body is not None and (is_unittest or inspect.iscoroutinefunction(body))
        if body is not None and is_wrapped:
            item.obj = _ending(body)
            if is_unittest:
                setattr(case, item.name, item.obj)

        yield

        if is_wrapped and getattr(item, "_obj", None) is not None:
            item.obj = body
        cluster.end_test()
        self._failures = self._test.failures

    @pytest.hookimpl(hookwrapper=True, tryfirst=True)
    def pytest_runtest_teardown(self) -> Wrapper:
        # If the set-up has failed, there was no call.
        cluster.end_test()
        yield

    @pytest.hookimpl(hookwrapper=True)
    def pytest_runtest_makereport(self) -> Wrapper:
        report = (yield).get_result()
        failures, self._failures = self._failures, []
        if failures and report.passed:
            report.outcome = "failed"
            report.longrepr = "\n".join(failures)


def _ending(body: Callable[..., Any]) -> Callable[..., Any]:
    @functools.wraps(body)
    def run(*args: object, **kwargs: object) -> Any:
        try:
            return body(*args, **kwargs)
        finally:
            cluster.end_test()

    @functools.wraps(body)
    async def run_async(*args: object, **kwargs: object) -> Any:
        clients.adopt_task()
        try:
            return await body(*args, **kwargs)
        finally:
            await _end_beside_loop()

    return run_async if inspect.iscoroutinefunction(body) else run


async def _end_beside_loop() -> None:
    """The application's tasks must go on while Trial delivers their input again."""
    import asyncio

    try:
        loop = asyncio.get_running_loop()
    except RuntimeError:
        return  # Another library runs the test, such as Trio. The test ends when it returns to pytest.
    if cluster.running:
        await loop.run_in_executor(None, cluster.end_test)
