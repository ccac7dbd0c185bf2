"""Checks that the scorer of imported incidents sees each kind of flaw."""

import runpy
from pathlib import Path

import pytest

score = runpy.run_path(str(Path(__file__).resolve().parents[1] / "real/incidents/score.py"))["score"]

KILL = '[[fault]]\nat = "9500ms"\nkill = "broker-1"\n'
CUT = '[[fault]]\nat = "20s"\npartition = { around = ["broker-2"] }\n'
PAUSE = '[[fault]]\nat = "20s"  # partition would look the same; from the log\npause = "broker-2"\n'
STEP = '[[admin]]\nat = "1m"\nadd_partitions = { orders = 4 }\n'


@pytest.mark.parametrize(
    ("imported", "flaws"),
    [
        (KILL + PAUSE + STEP, []),
        (KILL + CUT, ["missed"]),
        (KILL + CUT.replace('around = ["broker-2"]', 'between = ["broker-2", ["broker-1"]]') + STEP, ["missed", "invented"]),
        (KILL + KILL + CUT + STEP, ["invented"]),
        (KILL.replace("-1", "-3") + CUT + STEP, ["missed", "invented"]),
        (KILL + PAUSE.replace("partition would look the same; ", "") + STEP, ["missed", "invented"]),
        (KILL + PAUSE.replace(";", "; kill would look the same;") + STEP, ["vague"]),
        (KILL + CUT + STEP.replace("1m", "15s"), ["out_of_order"]),
    ],
)
def test_flaws(imported, flaws):
    assert [flaw for flaw, steps in score(STEP, KILL + CUT, imported)._asdict().items() if steps] == flaws


def test_a_run_without_its_faults_is_not_right():
    assert score(KILL, "", "").not_injected
    assert score(KILL + CUT, KILL, KILL).not_injected
    assert not any(score(KILL, KILL, KILL))
