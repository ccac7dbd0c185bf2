"""The script of the GitHub Action, with the variables that action.yml sets."""

import os
import subprocess
from pathlib import Path

import pytest

ACTION = Path(__file__).parents[2] / "action"


def run(folder, action=ACTION, **inputs):
    inputs = {"binary": os.environ["TRIAL"], "command": "app"} | inputs
    variables = {f"TRIAL_ACTION_{name.upper()}": value for name, value in inputs.items()}
    files = {"GITHUB_OUTPUT": str(folder / "output"), "GITHUB_STEP_SUMMARY": str(folder / "summary")}
    environment = os.environ | variables | files
    return subprocess.run([action / "run"], cwd=folder, env=environment, capture_output=True, text=True, check=False)


def test_inputs_stay_text(tmp_path, stand_in):
    arguments = stand_in()
    inputs = {"in": "$(touch hit)", "out": "a b", "options": "--id 'order id'\n--ordered", "command": "app '' * `touch hit`; $HOME"}
    run(tmp_path, scenario="my file.toml", **inputs)

    assert arguments() == [
        *["test", "my file.toml", "--in=$(touch hit)", "--out=a b", "--id", "order id", "--ordered"],
        *["--", "app", "", "*", "`touch", "hit`;", "$HOME"],
    ]
    assert not (tmp_path / "hit").exists()


def test_no_expression_is_pasted_into_a_script():
    scripts = [line.strip() for line in (ACTION / "action.yml").read_text().splitlines() if line.strip().startswith("run:")]
    assert scripts == ["""run: '"$GITHUB_ACTION_PATH/run"'"""]


@pytest.mark.parametrize(
    ("code", "summary", "verdict"),
    [
        (0, "app: pass", "pass"),
        (1, "app: FAIL", "fail"),
        (2, "app: INCONCLUSIVE (exactly-once)", "inconclusive"),
        (2, '{"verdict":"inconclusive"}', "inconclusive"),
        (2, "app: pass", "error"),
    ],
)
def test_the_exit_code_and_the_summary_are_passed_on(tmp_path, stand_in, code, summary, verdict):
    stand_in(code, stdout=f"{summary}\n")

    assert run(tmp_path).returncode == code
    assert (tmp_path / "output").read_text() == f"verdict={verdict}\n"
    assert (tmp_path / "summary").read_text() == f"    {summary}\n"


@pytest.mark.parametrize(("written", "summary"), [(4_000_000_000, "## app: fail\n\n### Output\n\n    app: FAIL\n"), (0, "    app: FAIL\n")])
def test_the_job_gets_the_markdown_of_this_test_but_not_of_an_earlier_one(tmp_path, stand_in, written, summary):
    stand_in(1, stdout="app: FAIL\n")
    markdown = tmp_path / "trial-summary.md"
    markdown.write_text("## app: fail\n")
    os.utime(markdown, (written, written))

    assert run(tmp_path, report=".").returncode == 1
    assert (tmp_path / "summary").read_text() == summary


def test_an_open_quote_is_bad_input(tmp_path, stand_in):
    stand_in()
    ended = run(tmp_path, command="app 'open")

    assert ended.returncode == 2
    assert "`command` has an open quote" in ended.stderr
