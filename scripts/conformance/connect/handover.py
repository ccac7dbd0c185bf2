"""Trial's worker and a real one take turns on the same topics, while lines pass from one file to another."""

import sys
import tempfile
from pathlib import Path
from typing import Any

from case_table import Table
from workers import Served, append, ask, lines_of, real_worker, served, states, until

CONNECTORS = {
    "source": {"connector.class": "FileStreamSource", "file": "in.txt", "topic": "lines"},
    "sink": {"connector.class": "FileStreamSink", "file": "out.txt", "topics": "lines"},
    "paused": {"connector.class": "FileStreamSink", "file": "never.txt", "topics": "nothing"},
}
table = Table()


def described(url: str) -> dict[str, Any]:
    return {name: [ask(url, f"GET /connectors/{name}/{part}") for part in ("config", "offsets")] for name in CONNECTORS}


def copy_more(url: str, files: Path) -> None:
    """Appends 100 lines, and waits until both connectors have committed them."""
    count = len(lines_of(files / "in.txt")) + 100
    append(files / "in.txt", [f"line {number}" for number in range(count - 100, count)])

    def offsets(name: str) -> list[Any]:
        return [entry["offset"] for entry in ask(url, f"GET /connectors/{name}/offsets")[1].get("offsets", [])]

    until("the source's offset", lambda: offsets("source") == [{"position": (files / "in.txt").stat().st_size}])
    until("the sink's offset", lambda: any(offset["kafka_offset"] >= count for offset in offsets("sink")))
    assert lines_of(files / "out.txt") == lines_of(files / "in.txt"), "the files differ"


def go_on(who: str, url: str, files: Path, before: dict[str, Any]) -> dict[str, Any]:
    @table.case(f"{who} has the same configs and offsets")
    def _() -> None:
        assert described(url) == before, f"{described(url)} after {before}"

    @table.case(f"{who} copies on, and no line comes twice")
    def _() -> None:
        copy_more(url, files)

    @table.case(f"{who} keeps a connector paused")
    def _() -> None:
        until("the pause", lambda: states(url, "paused") == ["PAUSED", "PAUSED"])

    return described(url)


def take_turns(cluster: Served, files: Path) -> None:
    ours = cluster.workers[0]

    @table.case("Trial's worker copies a file")
    def _() -> None:
        for name, config in CONNECTORS.items():
            assert ask(ours, f"PUT /connectors/{name}/config", config)[0] == 201
        assert ask(ours, "PUT /connectors/paused/pause")[0] == 202
        copy_more(ours, files)

    before = described(ours)
    assert ask(cluster.control, "POST /fault", {"kill": "connect-0"})[0] == 200
    with real_worker(files, cluster.bootstrap, "connect") as real:
        before = go_on("a real worker", real, files, before)

    def is_back() -> bool:
        try:
            return ask(ours, "GET /health")[0] == 200
        except OSError:
            return False

    ask(cluster.control, "POST /heal")
    until("Trial's worker", is_back)
    go_on("Trial's worker, again,", ours, files, before)


with tempfile.TemporaryDirectory() as folder, served(Path(folder), 1) as cluster:
    take_turns(cluster, Path(folder, "files"))
sys.exit(table.failed)
