"""Chains of faults, brokers that stay down, stalls and the search."""

import json
import shlex
import subprocess

import pytest
from test_quirks import QUIRKY, TEST, verdict


def test_a_late_answer_after_a_restart_is_found_and_shrunk():
    result = verdict([*QUIRKY, "impatient"], only="late-answers", scenario=["--skip", "cold,broker"])

    assert "lost" in result["why"] and "chain:restart:75s" in result["repeat"]
    assert "+then+" not in result["repeat"]


def test_the_search_finds_a_failure_that_its_command_repeats(tmp_path):
    flags = ["--for", "10m", "--fail-fast", "--records", "120", "--report", tmp_path]
    result = verdict([*QUIRKY, "forgets"], only="no-faults", scenario=flags)

    assert result["code"] == 1 and result["search"]["tries"] > 0
    again = subprocess.run([*TEST[:2], "--json", *shlex.split(result["repeat"])[2:]], capture_output=True, check=False)
    assert "lost" in json.loads(again.stdout)["why"]


def test_a_right_application_gets_through_a_backlog_and_a_throttle():
    result = verdict([*QUIRKY, "none"], only="backlog,throttle", scenario=["--strict"])

    events = " ".join(event["what"] for each in result["tries"] for event in each["events"])
    assert result["code"] == 0
    assert all(words in events for words in ["compaction left gaps", "was aborted", "moved to other brokers", "throttled"])


def test_an_application_that_does_not_fail_over_is_red():
    result = verdict([*QUIRKY, "needs-all-brokers"], only="broker-gone:leader", scenario=["-j1"])

    assert (result["code"], result["tries"][-1]["outcome"]) == (1, "stuck")


def test_a_bound_on_stalls_counts_a_lost_broker_but_not_refused_writes():
    only = "chain:broker-kill:leader:90s,chain:error:Produce:NOT_ENOUGH_REPLICAS:90s"
    result = verdict([*QUIRKY, "needs-all-brokers"], only=only, scenario=["--max-stall", "45s", "-j1"])

    assert [each["outcome"] for each in result["tries"][-2:]] == ["stuck", "held"]


@pytest.mark.parametrize(("flags", "code"), [([], 1), (["--max-stall", "6m"], 0)])
def test_a_stall_that_nothing_explains_fails_unless_it_is_accepted(flags, code):
    result = verdict([*QUIRKY, "dozes-after-restart"], only="restart-when-idle", scenario=["-j1", *flags])

    assert result["code"] == code
    assert code == 0 or ("stalled for" in result["why"] and "--max-stall" in result["fix"])


def test_a_scenarios_time_to_recover_bounds_stalls(tmp_path):
    scenario = tmp_path / "quick.toml"
    scenario.write_text('promise = "at-least-once, recover in 10s"')
    result = verdict([*QUIRKY, "none"], only="kill-after:Produce", scenario=[scenario, "-j1", "--max-downtime", "5s"])

    assert result["code"] == 1 and "allows 10 s" in result["why"]


def test_expectations_beside_an_application_are_not_taken_for_met(tmp_path):
    scenario = tmp_path / "expects.toml"
    scenario.write_text('expect.duplicated_max = 0\napp = [{ command = "app", in = "in", out = "out" }]')
    result = verdict([*QUIRKY, "none"], only="close-after", scenario=[scenario, "-j1"])

    assert result["code"] == 2 and "expect.duplicated_max" in result["why"]


def test_only_a_fault_that_no_application_could_bear_is_healed_and_that_is_said(tmp_path):
    scenario = tmp_path / "gone.toml"
    scenario.write_text('duration = "20s"\nfault = [{ at = "15s", kill = "broker-2" }, { at = "16s", kill = "app-0" }]')
    result = verdict([*QUIRKY, "none"], only="scenario", scenario=[scenario])

    (reservation,) = result["reservations"]
    assert result["code"] == 0 and 'ended the fault "kill the process of app-0"' in reservation["what"]


def test_an_open_bug_of_the_client_is_named_after_the_restart_that_ends_it():
    result = verdict([*QUIRKY, "none"], only="chain:restart:75s+error:OffsetFetch:NOT_COORDINATOR")

    assert result["code"] == 0 and "librdkafka#5586" in result["tries"][-1]["why"]
