"""The object behind the fixture `trial`."""

import contextlib
import os
import shutil
import warnings
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import pytest

from .binary import TrialError
from .cluster import Cluster
from .verdict import Verdict, judge


class Trial:
    """Runs Trial for one test. Reports and recordings go into `folder`, which stays only if the test fails."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self._clusters: list[Cluster] = []
        self._verdicts: list[Verdict] = []
        self._remarks: list[str] = []
        self._keeps_folder = False
        shutil.rmtree(folder, ignore_errors=True)

    def test(self, command: str | Sequence[str | os.PathLike[str]] = (), **options: Any) -> Verdict:
        """Like `judge`, but fails the test unless the verdict is `pass`."""
        __tracebackhide__ = True
        try:
            verdict = self.judge(command, **options)
        except TrialError as error:
            raise pytest.fail.Exception(str(error), pytrace=False) from None

        if not verdict.passed:
            # The message has it all, so the notes need not repeat it.
            self._verdicts.remove(verdict)
            pytest.fail(str(verdict), pytrace=False)
        return verdict

    def judge(
        self,
        command: str | Sequence[str | os.PathLike[str]] = (),
        *,
        in_topic: str | Sequence[str] | None = None,
        out_topic: str | Sequence[str] | None = None,
        scenario: str | os.PathLike[str] | None = None,
        cwd: str | os.PathLike[str] | None = None,
        **options: object,
    ) -> Verdict:
        """Runs `trial test` on the command and returns the verdict. Raises `TrialError` if there is none.

        A string is split into words, and no shell sees it. Other keywords are flags, such as `promise="at-least-once"`,
        `id_key=True`, `for_="10m"`, `only=["kill-after:EndTxn"]` or `env={"MODE": "test"}`.
        """
        defaults = {"in": in_topic, "out": out_topic, "report": self._next_folder("test")}
        verdict = judge(command, scenario, defaults | options, cwd)
        self._verdicts.append(verdict)
        return verdict

    def cluster(self, **options: Any) -> Cluster:
        """Starts a cluster that ends with the test. The keywords are those of `Cluster`."""
        cluster = Cluster(self._next_folder("cluster"), **options)
        self._clusters.append(cluster)
        return cluster

    def _next_folder(self, kind: str) -> Path:
        number = 1 + len(list(self.folder.glob(f"{kind}-*")))
        folder = self.folder / f"{kind}-{number}"
        folder.mkdir(parents=True)
        return folder

    def _keep(self) -> str:
        """Keeps the folder, and returns the notes for the failed test's report."""
        self._keeps_folder = True
        notes = [str(verdict) for verdict in self._verdicts]
        notes += [f"The cluster's recording is kept: {cluster.replay}" for cluster in self._clusters]
        return "\n".join(notes)

    def _stop_clusters(self) -> None:
        # An error of one must not leave the others running.
        with contextlib.ExitStack() as stops:
            for cluster in self._clusters:
                stops.callback(self._stop, cluster)

    def _stop(self, cluster: Cluster) -> None:
        # A test may destroy data on purpose, so the brokers' verdict is not the test's.
        if not cluster.stop():
            self._keeps_folder = True
            warnings.warn(f"Trial's checkers found a violation in this test's cluster: {cluster.replay}", stacklevel=1)
        elif cluster._remark is not None:
            # A warning would fail the test under `-W error`.
            self._keeps_folder = True
            self._remarks.append(f"{cluster._remark}; see {cluster.replay}")

    def _tidy(self) -> None:
        if not self._keeps_folder:
            shutil.rmtree(self.folder, ignore_errors=True)
