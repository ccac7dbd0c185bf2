"""PostgreSQL and MySQL as child processes on free ports of 127.0.0.1."""

import os
import shutil
import signal
import socket
import subprocess
from pathlib import Path

# Neither server runs as root.
OWNER = "nobody" if os.getuid() == 0 else None


class Database:
    """A server with its data in a folder of its own."""

    url: str
    user: str
    command: list[str]
    crash: signal.Signals
    shutdown: signal.Signals

    def __init__(self, folder: Path) -> None:
        folder.mkdir()
        if OWNER:
            shutil.chown(folder, OWNER)
        self.folder = folder
        self.process: subprocess.Popen[bytes] | None = None
        with socket.create_server(("127.0.0.1", 0)) as probe:
            self.port: int = probe.getsockname()[1]

    def spawn(self, command: list[str], user: str | None = None) -> subprocess.Popen[bytes]:
        with (self.folder / "log").open("a") as log:
            return subprocess.Popen(command, cwd=self.folder, user=user, stdout=log, stderr=log)

    def initialize(self, command: list[str]) -> None:
        if self.spawn(command).wait() != 0:
            raise RuntimeError((self.folder / "log").read_text())

    def start(self) -> None:
        self.process = self.spawn(self.command)

    def stop(self, *, is_clean: bool = False) -> None:
        if self.process:
            self.process.send_signal(self.shutdown if is_clean else self.crash)
            self.process.wait()


class Postgres(Database):
    user, crash, shutdown = "postgres", signal.SIGQUIT, signal.SIGINT

    def __init__(self, folder: Path) -> None:
        super().__init__(folder)
        programs = max(Path("/usr/lib/postgresql").glob("*/bin"))
        self.url = f"jdbc:postgresql://127.0.0.1:{self.port}/postgres?user=postgres"
        self.command = [f"{programs}/postgres", "-D", "data", "-h", "127.0.0.1", "-p", str(self.port), "-k", ""]
        self.command += ["--wal_level=logical", "--fsync=off", "--max_replication_slots=50"]
        self.initialize([f"{programs}/initdb", "-D", "data", "--auth=trust", "--username=postgres", "--no-sync"])

    def spawn(self, command: list[str], user: str | None = OWNER) -> subprocess.Popen[bytes]:
        return super().spawn(command, user)


class MySql(Database):
    user, crash, shutdown = "root", signal.SIGKILL, signal.SIGTERM

    def __init__(self, folder: Path, program: str) -> None:
        super().__init__(folder)
        self.url = f"jdbc:mysql://127.0.0.1:{self.port}/shop?user=root&createDatabaseIfNotExist=true"
        base = [program, "--no-defaults", f"--datadir={folder}/data", "--performance-schema=off"]
        base += [f"--user={OWNER}"] if OWNER else []
        self.command = [*base, "--bind-address=127.0.0.1", f"--port={self.port}", "--socket=", "--mysqlx=off"]
        self.initialize([*base, "--initialize-insecure"])
