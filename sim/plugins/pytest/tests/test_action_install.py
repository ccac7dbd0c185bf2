"""The GitHub Action without `binary`, against a local server of releases. It runs in a copy whose build is a stand-in."""

import hashlib
import io
import shutil
import tarfile
import threading
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from typing import Union

import pytest
from test_action import ACTION, run

# A file's content, or an HTTP status.
Files = dict[str, Union[bytes, int]]
NAME = "trial-1.2.3-aarch64-apple-darwin"
TARBALL = f"{NAME}.tar.gz"


def write_program(path: Path, body: str) -> Path:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(f"#!/bin/sh\n{body}\n")
    path.chmod(0o755)
    return path


@pytest.fixture(autouse=True)
def checkout(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    shutil.copytree(ACTION, tmp_path / "sim/plugins/action")
    write_program(tmp_path / "scripts/trial", "")
    write_program(tmp_path / "target/release/trial", "echo built")
    shutil.copy(ACTION.parents[2] / "scripts/release.sh", tmp_path / "scripts")
    (tmp_path / "Cargo.toml").write_text('version = "1.2.3"\nrust-version = "1.95"\n')

    write_program(tmp_path / "bin/uname", '[ "$1" = -s ] && echo Darwin || echo arm64')
    monkeypatch.setenv("PATH", str(tmp_path / "bin"), prepend=":")


@pytest.fixture(autouse=True)
def release(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Files]:
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w:gz") as tarball:
        tarball.add(write_program(tmp_path / "released", "echo released"), f"{NAME}/bin/trial")
    sums = f"00  trial_1.2.3_amd64.deb\n{hashlib.sha256(packed.getvalue()).hexdigest()}  {TARBALL}\n"
    files: Files = {TARBALL: packed.getvalue(), "SHA256SUMS": sums.encode()}

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            # GitHub redirects to its storage too.
            moved = self.path.removeprefix("/owner/trial/releases/download/v1.2.3")
            answer = 302 if moved != self.path else files.get(self.path[1:], 404)
            self.send_response(answer if isinstance(answer, int) else 200)
            self.send_header("Location", moved)
            self.end_headers()
            self.wfile.write(b"" if isinstance(answer, int) else answer)

    with HTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=[0.01]).start()
        monkeypatch.setenv("GITHUB_SERVER_URL", f"http://127.0.0.1:{server.server_port}")
        monkeypatch.setenv("no_proxy", "127.0.0.1")
        yield files
        server.shutdown()


def expect(folder: Path, code: int, verdict: str, said: str, repository: str = "owner/trial", binary: str = "") -> None:
    ended = run(folder, folder / "sim/plugins/action", binary=binary, repository=repository)

    assert (ended.returncode, (folder / "output").read_text()) == (code, f"verdict={verdict}\n"), ended.stderr
    assert said in (ended.stderr if code else ended.stdout)


def test_a_release_is_used(tmp_path: Path) -> None:
    expect(tmp_path, 0, "pass", "released")


@pytest.mark.parametrize("repository", ["", "owner/fork"])
def test_it_builds_without_a_release(tmp_path: Path, repository: str) -> None:
    expect(tmp_path, 0, "pass", "built", repository)


def test_it_builds_if_the_release_lacks_this_machine(tmp_path: Path) -> None:
    write_program(tmp_path / "bin/uname", '[ "$1" = -s ] && echo Linux || echo riscv64')
    expect(tmp_path, 0, "pass", "built")


@pytest.mark.parametrize(
    ("damage", "cause"),
    [({TARBALL: b"cut"}, "does not match its checksum"), ({TARBALL: 404}, "does not have it"), ({"SHA256SUMS": 403}, "HTTP 403")],
)
def test_a_broken_download_is_unjudged(tmp_path: Path, release: Files, damage: Files, cause: str) -> None:
    release.update(damage)
    expect(tmp_path, 2, "unjudged", cause)


@pytest.mark.parametrize("binary", ["", "scripts/trial", "./missing"])
def test_a_broken_build_or_binary_is_unjudged(tmp_path: Path, binary: str) -> None:
    write_program(tmp_path / "scripts/trial", "exit 1")
    expect(tmp_path, 2, "unjudged", "the application was not tested", repository="", binary=binary)
