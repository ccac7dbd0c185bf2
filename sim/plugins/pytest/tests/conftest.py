import json
import sys

import pytest

pytest_plugins = ["pytester"]

GREEN = {
    "schema": "trial.test/1",
    "app": "app.py",
    "promise": "exactly-once",
    "verdict": "pass",
    "why": None,
    "fix": None,
    "repeat": None,
    "checked": ["no input was lost"],
    "not_checked": [],
    "report": None,
    "wall_ns": 1,
    "tries": [],
}


@pytest.fixture
def stand_in(tmp_path, monkeypatch):
    """Replaces the binary with one that gives a fixed answer. The returned function reads the arguments that it got."""

    def install(code=0, stdout=None, stderr="", **fields):
        program = tmp_path / "stand-in"
        arguments = tmp_path / "arguments.json"
        program.write_text(
            f"#!{sys.executable}\n"
            "import json, pathlib, sys\n"
            "if sys.argv[1:] == ['--version']: sys.exit()\n"
            f"pathlib.Path({str(arguments)!r}).write_text(json.dumps(sys.argv[1:]))\n"
            f"sys.stdout.write({json.dumps(GREEN | fields) if stdout is None else stdout!r})\n"
            f"sys.stderr.write({stderr!r})\n"
            f"sys.exit({code})\n"
        )
        program.chmod(0o755)
        monkeypatch.setenv("TRIAL", str(program))
        return lambda: json.loads(arguments.read_text())

    return install
