"""The Action without `binary`, and scripts/trial, against a local server of releases. They run in a copy that builds nothing."""

import hashlib
import io
import os
import shutil
import subprocess
import tarfile
import threading
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

import pytest
from test_action import ACTION, run

# A file's content, or an HTTP status.
Files = dict[str, bytes | int]
NAME = "trial-1.2.3-aarch64-apple-darwin"
TARBALL = f"{NAME}.tar.gz"


class Partial(bytes):
    """The start of a file, after which the server closes the connection."""


def write_program(path: Path, body: str) -> Path:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(f"#!/bin/sh\n{body}\n")
    path.chmod(0o755)
    return path


@pytest.fixture(autouse=True)
def checkout(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    shutil.copytree(ACTION, tmp_path / "sim/plugins/action")
    write_program(tmp_path / "scripts/setup", "")
    write_program(tmp_path / "bin/cargo", "mkdir -p target/release; cp built target/release/trial; cp built target/release/trial-core")
    write_program(tmp_path / "built", 'echo built "$@"')
    for script in ["trial", "build", "release.sh", "release-download"]:
        shutil.copy(ACTION.parents[2] / "scripts" / script, tmp_path / "scripts")
    (tmp_path / "Cargo.toml").write_text('version = "1.2.3"\nrust-version = "1.95"\n')

    write_program(tmp_path / "bin/uname", '[ "$1" = -s ] && echo Darwin || echo arm64')
    monkeypatch.setenv("PATH", str(tmp_path / "bin"), prepend=":")
    monkeypatch.delenv("TRIAL_BUILD", raising=False)


@pytest.fixture(autouse=True)
def release(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Files]:
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w:gz") as tarball:
        tarball.add(write_program(tmp_path / "released", 'echo released "$@"'), f"{NAME}/bin/trial")
    sums = f"00  trial_1.2.3_amd64.deb\n{hashlib.sha256(packed.getvalue()).hexdigest()}  {TARBALL}\n"
    files: Files = {TARBALL: packed.getvalue(), "SHA256SUMS": sums.encode()}

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            # GitHub redirects to its storage too.
            moved = self.path.removeprefix("/owner/trial/releases/download/v1.2.3")
            answer = 302 if moved != self.path else files.get(self.path[1:], 404)
            self.send_response(answer if isinstance(answer, int) else 200)
            self.send_header("Location", moved)
            if isinstance(answer, Partial):
                self.send_header("Content-Length", str(len(answer) + 1))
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
    [
        ({TARBALL: b"other"}, "does not match its checksum"),
        ({TARBALL: 404}, "does not have it"),
        ({"SHA256SUMS": 403}, "HTTP 403"),
        ({"SHA256SUMS": Partial(b"00")}, "cannot download"),
    ],
)
def test_a_broken_download_is_an_error(tmp_path: Path, release: Files, damage: Files, cause: str) -> None:
    release.update(damage)
    expect(tmp_path, 2, "error", cause)


@pytest.mark.parametrize("binary", ["", "scripts/trial", "./missing"])
def test_a_broken_build_or_binary_is_an_error(tmp_path: Path, binary: str) -> None:
    for script in ["trial", "build"]:
        write_program(tmp_path / "scripts" / script, "exit 1")
    expect(tmp_path, 2, "error", "the application was not tested", repository="", binary=binary)


def shell(folder: Path, commands: str) -> subprocess.CompletedProcess[str]:
    environment = {name: value for name, value in os.environ.items() if not name.startswith("GIT_")}
    environment |= {"GIT_CONFIG_GLOBAL": os.devnull, "GIT_CONFIG_NOSYSTEM": "1"}
    return subprocess.run(["sh", "-ec", commands], cwd=folder, env=environment, capture_output=True, text=True, check=False)


@pytest.fixture
def clone(tmp_path: Path) -> Path:
    """A clone at the tag. Its curl notes each URL, and asks the local server for the same path."""
    curl = f"""for word; do
      shift
      case $word in *://*) echo "$word" >>asked; word=$GITHUB_SERVER_URL/${{word#*://*/}} ;; esac
      set -- "$@" "$word"
    done
    exec {shutil.which("curl")} "$@" --proto-redir =http"""
    write_program(tmp_path / "bin/curl", curl)

    commands = """git init; git config user.name Test; git config user.email test@example.invalid
        git add .; git commit -m release; git tag -m release v1.2.3; git remote add origin https://127.0.0.1/owner/trial"""
    shell(tmp_path, commands).check_returncode()
    return tmp_path


@pytest.mark.parametrize(
    ("origin", "server"),
    [
        ("https://127.0.0.1/owner/trial", "https://127.0.0.1"),
        ("https://me:a@secret@127.0.0.1:8443/owner/trial.git/", "https://127.0.0.1:8443"),
        ("git@127.0.0.1:owner/trial.git", "https://127.0.0.1"),
        ("ssh://git@127.0.0.1:2222/owner/trial.git", "https://127.0.0.1"),
    ],
)
def test_a_clone_downloads_once_from_its_origin(clone: Path, origin: str, server: str) -> None:
    ended = shell(clone, f"git remote set-url origin {origin}; scripts/trial; touch mine.toml Cargo.toml; scripts/trial")

    assert ended.stdout == "released\nreleased\n", ended.stderr
    assert "secret" not in ended.stderr
    page = f"{server}/owner/trial/releases/download/v1.2.3"
    assert (clone / "asked").read_text().split() == [f"{page}/SHA256SUMS", f"{page}/{TARBALL}"]


@pytest.mark.parametrize(
    "change",
    [
        "echo >>Cargo.toml",
        "touch sim/build.rs",
        "git commit -q --allow-empty -m later",
        "git update-ref -d refs/tags/v1.2.3",
        "git remote set-url origin file:///owner/trial",
        "git remote set-url origin https://me:1/secret@127.0.0.1/owner/trial",
        "git remote remove origin",
        "mv .git away",
        "export TRIAL_BUILD=1",
    ],
)
def test_any_other_checkout_builds(clone: Path, change: str) -> None:
    assert shell(clone, f"scripts/trial; {change}; scripts/trial").stdout == "released\nbuilt\n"


@pytest.mark.parametrize("damage", [{"SHA256SUMS": answer} for answer in [404, 403, b"<html>Sign in</html>"]])
def test_a_clone_without_a_release_builds_and_asks_once(clone: Path, release: Files, damage: Files) -> None:
    release.update(damage)

    assert shell(clone, "scripts/trial; scripts/trial").stdout == "built\nbuilt\n"
    assert len((clone / "asked").read_text().split()) == 1


@pytest.mark.parametrize(
    ("damage", "cause"),
    [({"SHA256SUMS": f"{'0' * 64}  {TARBALL}\n".encode()}, "does not match its checksum"), ({TARBALL: Partial(b"cut")}, "cannot download")],
)
def test_a_clone_keeps_nothing_of_a_broken_download(clone: Path, release: Files, damage: Files, cause: str) -> None:
    release.update(damage)
    ended = shell(clone, "scripts/trial")

    assert (ended.returncode, ended.stdout) == (2, "")
    assert cause in ended.stderr
    assert not any(path.is_file() for path in (clone / "target").rglob("*"))


def test_both_binaries_get_the_arguments(clone: Path) -> None:
    ended = shell(clone, "scripts/trial run 'a  b'; TRIAL_BUILD=1 scripts/trial run 'a  b'")

    assert ended.stdout == "released run a  b\nbuilt run a  b\n"


def test_a_hook_of_another_repository_gets_the_release(clone: Path) -> None:
    assert shell(clone, "GIT_DIR=other GIT_WORK_TREE=other GIT_INDEX_FILE=other scripts/trial").stdout == "released\n"


def test_the_action_builds_in_a_tagged_clone_too(clone: Path) -> None:
    expect(clone, 0, "pass", "built", repository="")
