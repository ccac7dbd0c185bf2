"""kafka-connect-py drives two of Trial's workers. Its requests go to each in turn, so that some are forwarded."""

import itertools
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from kafka_connect import KafkaConnect
from requests import HTTPError

from case_table import Table, raises
from workers import TRIAL, append, lines_of, served, states, until

PASSWORD = "correct-horse"
SOURCE = {"connector.class": "FileStreamSource", "file": "in.txt", "topic": "lines", "database.password": PASSWORD}
SINK = {"connector.class": "FileStreamSink", "file": "out.txt", "topics": "lines"}
table = Table()


def drive(urls: list[str], files: Path) -> None:
    clients = itertools.cycle([KafkaConnect(url) for url in urls])
    written: list[str] = []

    def copy(*lines: str) -> None:
        append(files / "in.txt", list(lines))
        written.extend(lines)

    def expect(*wanted: str) -> None:
        until(f"{wanted}", lambda: all(states(url, "source") == list(wanted) for url in urls))

    def expect_lines() -> None:
        until("the lines", lambda: len(lines_of(files / "out.txt")) >= len(written))
        assert lines_of(files / "out.txt") == written

    @table.case("creates a source and a sink, and lines pass")
    def _() -> None:
        assert next(clients).create_connector({"name": "source", "config": SOURCE})["type"] == "source"
        assert next(clients).create_connector({"name": "sink", "config": SINK})["type"] == "sink"
        expect("RUNNING", "RUNNING")
        copy("one", "", "zwölf €")
        expect_lines()
        assert sorted(next(clients).list_connectors(expand="status")) == ["sink", "source"]

    @table.case("is refused a name that is taken")
    def _() -> None:
        with raises(HTTPError) as refusal:
            next(clients).create_connector({"name": "source", "config": SOURCE})
        assert refusal.error.response.status_code == 409

    @table.case("pauses and resumes it")
    def _() -> None:
        next(clients).pause_connector("source")
        expect("PAUSED", "PAUSED")
        copy("during the pause")
        with raises(AssertionError):
            until("nothing", lambda: lines_of(files / "out.txt") == written, 3)
        next(clients).resume_connector("source")
        expect_lines()

    @table.case("restarts it, and no line comes twice")
    def _() -> None:
        next(clients).restart_connector("source")
        assert next(clients).restart_connector("source", include_tasks=True)["tasks"][0]["state"] == "RESTARTING"
        expect("RUNNING", "RUNNING")
        next(clients).restart_connector_task("source", 0)
        copy("after the restarts")
        expect_lines()

    @table.case("deletes it")
    def _() -> None:
        next(clients).delete_connector("source")
        until("the deletion", lambda: all(KafkaConnect(url).list_connectors() == ["sink"] for url in urls))


with tempfile.TemporaryDirectory() as name:
    folder = Path(name)
    with served(folder, 2, "--record", "session.trial") as cluster:
        drive(cluster.workers, folder / "files")

    @table.case("the recording replays without the files")
    def _() -> None:
        shutil.rmtree(folder / "files")
        replayed = subprocess.run([TRIAL, "replay", "session.trial"], cwd=folder, capture_output=True, text=True, check=True)
        assert "identical to the recording" in replayed.stdout, replayed.stdout

    @table.case("no recording or report has the password")
    def _() -> None:
        assert b"database.password" in (folder / "session.trial").read_bytes()
        assert not [file for file in folder.rglob("*") if file.is_file() and PASSWORD.encode() in file.read_bytes()]


sys.exit(table.failed)
