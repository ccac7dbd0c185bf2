"""`--database` and `--proxy`, with stand-ins for the servers. scripts/check/apps has services on real databases."""

import json
import socket
import socketserver
import threading
import uuid

import pytest
from test_shapes import SHAPES, run, verdict

READY = b"Z\0\0\0\5I"
PASSWORD = "s3/cr@t-word"


@pytest.fixture
def flags(tmp_path):
    """Serves just enough of PostgreSQL for `ledger` in shapes.py. Each database is a file."""

    class Handler(socketserver.StreamRequestHandler):
        def handle(self):
            if self.rfile.read(9):
                self.wfile.write(b"R\0\0\0\x08\0\0\0\0" + READY)
            while head := self.rfile.read(5):
                verb, *rest = self.rfile.read(int.from_bytes(head[1:]) - 4)[:-1].decode().split()
                if verb == "insert":
                    name, row = rest[:2]
                if verb == "insert" and (tmp_path / "is-fickle").exists():
                    tag = f"INSERT {uuid.uuid4()}\0".encode()
                    self.wfile.write(b"C" + (4 + len(tag)).to_bytes(4) + tag)
                if verb == "commit":
                    with (tmp_path / name).open("a") as file:
                        print(row, file=file)
                self.wfile.write(READY if verb == "commit" else READY.replace(b"I", b"T"))

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever).start()
        port = server.server_address[1]
        commands = "--reset 'touch {try}' --result 'sort -u $PGDATABASE' --cleanup 'rm $TRIAL_TRY'"
        yield f"--in in --records 30 --env REAL_PORT={port} {commands} --database postgres://me:{PASSWORD}@127.0.0.1:{port}/{{try}}"
        server.shutdown()


@pytest.mark.parametrize(("way", "mistake"), [("exits", None), ("swallows", "swallowed-error")])
def test_a_database_fails_and_is_removed_after_each_try(way, mistake, flags, tmp_path):
    result = verdict(f"{flags} --only database,kill-before:database --strict", [*SHAPES, "ledger", way], tmp_path)

    # A busy machine can make Trial count two commits for a record, and drop each in a try of its own.
    harmed = {each["name"] for each in result["tries"] if each["outcome"] != "held"}
    faults = {"database-break-statement", "database-drop-commit", "database-down"}
    assert (result["mistake"], harmed) == (mistake, faults if mistake else set())
    assert "never failed" not in json.dumps(result) and "t-word" not in json.dumps(result)
    assert not list(tmp_path.iterdir())


@pytest.mark.parametrize("is_fickle", [False, True])
def test_a_failure_repeats_if_the_database_gives_the_same_answers(is_fickle, flags, tmp_path):
    if is_fickle:
        (tmp_path / "is-fickle").touch()
    again = verdict(f"{flags} --only database-drop-commit", [*SHAPES, "ledger", "swallows"], tmp_path)["repetition"]

    assert (again["is_exact"], again["has_failed"]) == (not is_fickle, True)
    assert (again["different_answer"] or "").startswith("insert") == is_fickle


def test_a_loss_that_the_databases_clock_may_explain_is_inconclusive(flags, tmp_path):
    ran = run(f"{flags} --only database-drop-commit", [*SHAPES, "ledger", "swallows-with-lease"], tmp_path)

    assert ran.returncode == 2 and "the database's clock" in json.loads(ran.stdout)["why"]


def test_a_database_that_never_failed_is_named(flags, tmp_path):
    result = verdict(f"{flags} --only aborted-input", [*SHAPES, "ledger", "swallows"], tmp_path)

    assert "errors of its database, which never failed" in result["not_checked"]


def test_a_way_around_the_proxy_gives_no_verdict(flags, tmp_path):
    ran = run(flags, [*SHAPES, "ledger", "around"], tmp_path)

    assert ran.returncode == 2 and ran.stderr.count("goes around it") == 1
    assert not list(tmp_path.iterdir())


@pytest.mark.parametrize(("query", "cause"), [("", "cannot reach"), ("?sslmode=require", "TLS")])
def test_an_unusable_database_gets_one_message(query, cause):
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        ran = run(f"--in in --out out --database postgres://me:{PASSWORD}@127.0.0.1:{closed.getsockname()[1]}/a{query}", ["true"])

    assert ran.returncode == 2 and cause in ran.stderr and "t-word" not in ran.stderr


def test_what_the_reset_did_not_make_is_not_cleaned_up(tmp_path):
    (tmp_path / "shop").mkdir()
    ran = run("--in in --out out --reset 'mkdir shop' --cleanup 'rmdir shop'", ["true"], tmp_path)

    assert ran.returncode == 2 and (tmp_path / "shop").exists()


def test_a_mock_behind_a_proxy_fails(tmp_path):
    (tmp_path / "trial.toml").write_text(f"""
        [[app]]
        name = "shop"
        command = {json.dumps([*SHAPES, "careless"])}
        in = "in"
        records = 30
        proxy.BANK = "http://127.0.0.1:{{port:bank}}"
        [[app]]
        name = "bank"
        mock = true
        command = {json.dumps([*SHAPES, "bank"])}
        result = "curl -fs --noproxy '*' 127.0.0.1:{{port:bank}}"
    """)

    assert verdict("--only http-error", folder=tmp_path)["mistake"] == "swallowed-error"
