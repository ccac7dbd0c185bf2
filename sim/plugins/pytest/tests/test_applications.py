"""One right and one wrong application, with the try that tells them apart. scripts/check/apps runs all tries."""

import sys
from pathlib import Path

import pytest

PIPELINE = [sys.executable, Path(__file__).parents[4] / "scenarios/apps/python/pipeline.py"]
OPTIONS = {"in_topic": "in", "out_topic": "out", "only": "kill-after:EndTxn"}


def test_the_right_pipeline_passes(trial):
    verdict = trial.test(PIPELINE, **OPTIONS)

    assert {attempt.name: attempt.outcome for attempt in verdict.tries}["kill-after:EndTxn"] == "held"
    assert Path(verdict.report).is_file()


def test_the_wrong_pipeline_fails_with_its_mistake(trial):
    with pytest.raises(pytest.fail.Exception) as failure:
        trial.test([*PIPELINE, "--mistake", "offsets-outside-transaction"], **OPTIONS)

    failure.match(r"FAIL \(exactly-once\)")
    failure.match("WHY .*written twice")
    failure.match("FIX .*outside the transaction")
    failure.match("repeat +trial test .*--only")
