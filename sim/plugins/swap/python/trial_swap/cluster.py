"""Runs `trial serve --stand-in`, and tells every running cluster where each test begins and ends."""

from __future__ import annotations

import atexit
import json
import os
import subprocess
import threading
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import IO, Any, cast

from . import control, notes, settings
from .binary import TrialError
from .control import PATIENCE_SECONDS


@dataclass
class Test:
    name: str
    failures: list[str] = field(default_factory=list)
    polled_topics: Callable[[], list[str]] = list


running: list[Cluster] = []
_current_test: Test | None = None
# A fork must not see a child's pipe before that child is in `running`.
_starting = threading.RLock()


def begin_test(test: Test) -> None:
    global _current_test
    _current_test = test
    for cluster in running.copy():
        cluster.begin(test)


def end_test() -> None:
    """Blocks while Trial delivers the test's input again. A second call does nothing."""
    global _current_test
    _current_test = None
    for cluster in running.copy():
        cluster.end()


class Cluster:
    """A child process that is ready when the constructor returns. It ends with this process at the latest."""

    def __init__(self, binary: str, description: Mapping[str, object]) -> None:
        self.output: list[str] = []
        self.port = 0
        self._warnings: list[str] = []
        self._control = ""
        self._test: Test | None = None
        self._has_seen_a_test = False
        self._has_answered = threading.Event()
        self._relay = threading.Thread(target=self._read, name="trial-swap", daemon=True)

        with _starting:
            # In a session of its own, Ctrl-C does not take the cluster away from clients that are still closing.
            self._process = subprocess.Popen(
                [binary, "serve", "--stand-in"],
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT,
                start_new_session=True,
                # A buffer has a lock, which a fork could inherit while it is held.
                bufsize=0,
            )
            self._stdin = cast("IO[bytes]", self._process.stdin)
            self._relay.start()
            running.append(self)

        try:
            self._await_start(description)
        except BaseException:
            self._process.kill()
            self.stop()
            raise

        # A suite may start a cluster for each test, with the same warnings each time.
        for line in self._warnings:
            notes.say(line, once=True)
        if _current_test is not None:
            self.begin(_current_test)

    @property
    def is_running(self) -> bool:
        return self in running and self._process.poll() is None

    def begin(self, test: Test) -> None:
        if self._control and self._test is None:
            self._test = test
            self._has_seen_a_test = True
            self._tell("/test/begin", {})

    def end(self) -> None:
        test, self._test = self._test, None
        if test is None:
            return

        answer = self._tell("/test/end", {"name": test.name, "polled_topics": test.polled_topics()})
        for line in answer.get("lines", []):
            notes.say(line)
        if answer.get("fails"):
            test.failures += answer["lines"]

    def describe_producer(self, client_id: str, *, retries: bool) -> None:
        self._tell("/test/producer", {"client_id": client_id, "retries": retries})

    def stop(self) -> None:
        if self not in running:
            return

        try:
            self.end()
        finally:
            self._close()

        if settings.duplicates() and self._control and not self._has_seen_a_test:
            notes.say(
                "warning: TRIAL_DUPLICATES had no effect on a container, because Trial saw no test while it ran. Run the tests "
                "with pytest, which also runs those of unittest, and start the container in the process that runs them.",
                once=True,
            )

    def _await_start(self, description: Mapping[str, object]) -> None:
        try:
            self._stdin.write(json.dumps(description).encode() + b"\n")
        except BrokenPipeError:
            pass  # The binary has ended, and its output says why.

        self._has_answered.wait(PATIENCE_SECONDS)
        if not self._control:
            raise TrialError("\n".join(["Trial did not start:", *self.output, settings.WAY_OUT]))

    def _read(self) -> None:
        with cast("IO[bytes]", self._process.stdout) as stdout:
            for raw in stdout:
                line = raw.decode(errors="replace").rstrip()
                if self._control:
                    self.output.append(line)
                    notes.say(line)
                elif line.startswith("bootstrap.servers="):
                    self.port = int(line.rpartition(":")[2])
                elif line.startswith("control=http://"):
                    self._warnings = list(self.output)
                    self._control = line.removeprefix("control=http://")
                    self._has_answered.set()
                else:
                    self.output.append(line)
        self._has_answered.set()

    def _tell(self, path: str, body: dict[str, Any]) -> dict[str, Any]:
        try:
            # Another cluster may have the port by now.
            if not self.is_running:
                raise TrialError("the cluster has ended")
            return control.ask(self._control, "POST", path, body)
        except TrialError as error:
            notes.say(f"warning: a test was not checked for duplicates: {error}", once=True)
            return {}

    def _close(self) -> None:
        try:
            self._stdin.close()
            self._process.wait(PATIENCE_SECONDS)
        except subprocess.TimeoutExpired:
            self._process.kill()
            self._process.wait()
        running.remove(self)
        self._relay.join()


@atexit.register
def stop_all() -> None:
    for cluster in running.copy():
        cluster.stop()


def _leave_to_parent() -> None:
    """A forked process, such as one of `multiprocessing`, must neither keep a cluster alive nor stop it."""
    while running:
        running.pop()._stdin.close()
    _starting.release()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=_starting.acquire, after_in_parent=_starting.release, after_in_child=_leave_to_parent)
