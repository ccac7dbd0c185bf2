"""Runs `trial serve` and talks to its control API."""

import contextlib
import json
import os
import re
import shlex
import subprocess
import time
import warnings
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, Self

from . import binary, control
from .binary import TrialError
from .control import PATIENCE_SECONDS

ADDRESSES = re.compile(r"^bootstrap\.servers=(\S+)\n(?:.*\n)*?control=http://(\S+)\n", re.MULTILINE)


class Cluster:
    """A served cluster on free ports. It is ready when the constructor returns, and ends with this process at the latest.

    `folder` gets the recording, the report and the server's output. `topics` maps names to numbers of partitions; a list
    gives each one partition. `config` has broker configs. A `scenario` takes the place of these two and of `brokers`.
    Other keywords are flags of `trial serve`.
    """

    def __init__(
        self,
        folder: str | os.PathLike[str],
        *,
        topics: Mapping[str, int] | Sequence[str] = (),
        brokers: int | None = None,
        config: Mapping[str, str | int | float | bool] | None = None,
        scenario: str | os.PathLike[str] | None = None,
        **options: object,
    ) -> None:
        if scenario is not None and (topics or brokers is not None or config):
            raise TrialError("a scenario has its own topics, brokers and config; move them into it")

        self.folder = Path(folder).absolute()
        self.recording = self.folder / "session.trial"
        self._log = self.folder / "serve.log"
        self._remark: str | None = None
        self.folder.mkdir(parents=True, exist_ok=True)
        served = _cluster_flags(topics, brokers, config or {}) if scenario is None else [str(scenario)]

        own = {"control": "127.0.0.1:0", "record": self.recording, "report": self.folder, "exit_with_stdin": True}
        # The search for a cause could outlast a test's patience. `trial replay` makes it.
        defaults = {"listen": "127.0.0.1:0", "no_reruns": "reruns" not in options}
        arguments = [binary.find(), "serve", *served, *binary.flags(defaults | options | own)]
        with self._log.open("wb") as log:
            # In a session of its own, Ctrl-C does not take the cluster away from clients that are still closing.
            self._process = subprocess.Popen(arguments, stdin=subprocess.PIPE, stdout=log, stderr=log, start_new_session=True)

        try:
            self.bootstrap_servers, self._control = self._await_addresses()
        except BaseException:
            self._kill()
            raise

    @property
    def live_page(self) -> str:
        """The address of the live page, which is also that of the control API."""
        return f"http://{self._control}"

    @property
    def replay(self) -> str:
        """The command that replays the recording."""
        return shlex.join(["trial", "replay", str(self.recording)])

    @property
    def output(self) -> str:
        """All that the server has printed. After `stop`, it ends with the verdict about the brokers."""
        return self._log.read_text(encoding="utf-8", errors="replace")

    def state(self) -> dict[str, Any]:
        """Returns the hosts, partitions, faults and violations, as `GET /state` does."""
        return self._ask("GET", "/state")

    def topics(self) -> dict[str, int]:
        """Returns each topic's number of partitions."""
        names = [partition["topic"] for partition in self.state()["partitions"]]
        return {name: names.count(name) for name in dict.fromkeys(names)}

    def fault(self, *, for_: str | None = None, **entry: object) -> Fault:
        """Injects a fault now, or aims it with `when`. The keywords are those of a `[[fault]]`, with `for_` for `for`."""
        if for_ is not None:
            entry["for"] = for_
        return Fault(self, self._ask("POST", "/fault", entry), is_aimed="when" in entry)

    def heal(self) -> None:
        """Heals all active faults, and disarms the aimed ones."""
        self._ask("POST", "/heal")

    def stop(self) -> bool:
        """Ends the session and completes the recording. Returns False if Trial's checkers found a violation.

        A loss that `acks=0` or `acks=1` permits is no violation, and neither is an inconclusive verdict.
        """
        try:
            # If the server is gone already, its exit code says why.
            with contextlib.suppress(TrialError):
                self._ask("POST", "/stop")
            code = self._process.wait(PATIENCE_SECONDS)
        except subprocess.TimeoutExpired:
            raise TrialError(f"trial serve did not stop within {PATIENCE_SECONDS} s:\n{self.output}") from None
        finally:
            self._kill()

        if code == 0:
            return True
        self._remark = self._harmless_verdict()
        if self._remark is None and code != 1:
            raise TrialError(f"trial serve ended with exit code {code}:\n{self.output}")
        return self._remark is not None

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    def _harmless_verdict(self) -> str | None:
        """Describes a verdict that is no pass, if it is only for the test's own assertions to weigh."""
        try:
            record = json.loads((self.folder / "record.json").read_text(encoding="utf-8"))
        except (OSError, ValueError):
            return None

        if record.get("stopped") or any(not violation["expected"] for violation in record["violations"]):
            return None
        if record["verdict"] == "inconclusive" and not record.get("tolerance", {}).get("strict"):
            return "INCONCLUSIVE: " + "; ".join(reservation["what"] for reservation in record["reservations"])

        unmet = [expectation for expectation in record["expectations"] if not expectation["met"]]
        if unmet and all(expectation.get("implied") for expectation in unmet):
            if record["lost_records"] > 0:
                return f"FAIL: the cluster lost {record['lost_records']:,} of the records that it had acknowledged"
            return "FAIL: " + "; ".join(f"expected: {it['what']}, found: {it['found']}" for it in unmet)
        return None

    def _await_addresses(self) -> tuple[str, str]:
        deadline = time.monotonic() + PATIENCE_SECONDS
        while not (announced := ADDRESSES.search(self.output)):
            if self._process.poll() is not None or time.monotonic() > deadline:
                raise TrialError(f"trial serve did not start:\n{self.output}")
            time.sleep(0.005)
        return announced[1], announced[2]

    def _ask(self, method: str, path: str, body: object = None) -> dict[str, Any]:
        # Another cluster may have the port by now.
        if self._process.poll() is not None:
            raise TrialError(f"the cluster has ended:\n{self.output}")

        try:
            answer = control.ask(self._control, method, path, body)
        except control.NoAnswer as error:
            raise TrialError(f"{error}\n{self.output}") from None

        for warning in answer.get("warnings", []):
            warnings.warn(f"trial: {warning}", stacklevel=3)
        return answer

    def _kill(self) -> None:
        self._process.kill()
        self._process.wait()
        if self._process.stdin is not None:
            self._process.stdin.close()


class Fault:
    """A fault that was injected or aimed. As a context manager, it is healed at the end of the block."""

    def __init__(self, cluster: Cluster, answer: Mapping[str, Any], *, is_aimed: bool) -> None:
        self.id: int = answer["id"]
        self.what: str = answer["what"]
        self._cluster = cluster
        self._is_aimed = is_aimed

    @property
    def fired(self) -> int:
        """The number of times that an aimed fault has met its request. Any other fault struck at once, so this is 1."""
        if not self._is_aimed:
            return 1
        return sum(aimed["fired"] for aimed in self._cluster.state()["aimed"] if aimed["id"] == self.id)

    def heal(self) -> None:
        """Heals the fault, unless it is over already."""
        try:
            self._cluster._ask("DELETE", f"/fault/{self.id}")
        except TrialError:
            state = self._cluster.state()
            if any(fault["id"] == self.id for fault in state["faults"] + state["planned"]):
                raise

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.heal()

    def __repr__(self) -> str:
        return f"<Fault {self.id}: {self.what}>"


def _cluster_flags(topics: Mapping[str, int] | Sequence[str], brokers: int | None, config: Mapping[str, object]) -> list[str]:
    if isinstance(topics, str):
        topics = [topics]
    partitions = topics if isinstance(topics, Mapping) else dict.fromkeys(topics, 1)

    flags = [] if brokers is None else [f"--brokers={brokers}"]
    flags += [f"--topic={name}:{count}" for name, count in partitions.items()]
    # TOML spells strings, numbers and booleans as JSON does.
    return flags + [f"--set=cluster.config.{name}={json.dumps(value, ensure_ascii=False)}" for name, value in config.items()]
