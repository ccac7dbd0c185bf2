"""What the plugin makes of each answer of `trial test`."""

import pytest

from pytest_trial import TrialError

RED = {
    "verdict": "fail",
    "why": "7 inputs were written twice.",
    "fix": "Send the offsets with the transaction.",
    "repeat": "trial test --only kill-after:EndTxn -- app.py",
    "tries": [{"name": "kill-after:EndTxn", "outcome": "harmed", "later": 1}, {"name": "pause", "outcome": "held"}],
    "later": 1,
}


def test_keywords_become_flags(trial, stand_in):
    arguments = stand_in()
    options = {"id_key": True, "ordered": False, "seed": 0, "jobs": None, "only": ["a", "b"], "env": {"K": "-v w"}}
    trial.test("app.py 'two words' $HOME", scenario="mine.toml", in_topic="in", out_topic="out", **options)

    assert arguments() == [
        *["test", "mine.toml", "--json", "--in=in", "--out=out", f"--report={trial.folder}/test-1"],
        *["--id-key", "--seed=0", "--only=a", "--only=b", "--env=K=-v w", "--", "app.py", "two words", "$HOME"],
    ]


def test_a_red_verdict_fails_the_test_with_its_reasons(trial, stand_in):
    stand_in(1, **RED)
    with pytest.raises(pytest.fail.Exception) as failure:
        trial.test("app.py")

    assert str(failure.value).splitlines() == [
        "app.py: FAIL (exactly-once), in 1 of 2 test cases",
        "  WHY     7 inputs were written twice.",
        "  FIX     Send the offsets with the transaction.",
        "  repeat  trial test --only kill-after:EndTxn -- app.py",
    ]


def test_a_verdict_can_be_inspected(trial, stand_in):
    stand_in(1, **RED)
    verdict = trial.judge("app.py")

    assert verdict.failed
    assert [(attempt.name, attempt.outcome) for attempt in verdict.tries] == [("kill-after:EndTxn", "harmed"), ("pause", "held")]


def test_inconclusive_is_neither_green_nor_red(trial, stand_in):
    stand_in(2, verdict="inconclusive", why="It never connected.")
    verdict = trial.judge("app.py")
    assert (verdict.passed, verdict.failed) == (False, False)

    with pytest.raises(pytest.fail.Exception, match="INCONCLUSIVE.*\n.*It never connected"):
        trial.test("app.py")


@pytest.mark.parametrize(
    ("answer", "message"),
    [
        ({"code": 2, "stdout": "", "stderr": "error: no such command"}, "error: no such command"),
        ({"code": 0, "stdout": ""}, "no verdict"),
        ({"code": 2, "stderr": "error: --junit cannot be written"}, "--junit cannot be written"),
        ({"schema": "trial.test/2"}, "plugin of the same release"),
    ],
)
def test_anything_else_is_an_error(trial, stand_in, answer, message):
    stand_in(**answer)
    with pytest.raises(TrialError, match=message):
        trial.judge("app.py")
    with pytest.raises(pytest.fail.Exception, match=message):
        trial.test("app.py")
