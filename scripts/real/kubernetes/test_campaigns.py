"""Campaigns in pods, and the obstacles that any Job can meet."""

import json
import os
import signal
import subprocess
from pathlib import Path

import pytest

CAMPAIGN = "campaign random-faults --unguided --no-shrink --no-reruns --report out"


def test_four_parts_equal_one_campaign_although_one_is_killed_and_one_evicted(site):
    line = "campaign unclean-election --unguided --no-shrink --no-reruns --report out --seeds 40"
    whole, _ = site.trial(line, 1)
    expected = site.results()

    process = site.start(f"{line} --fresh {site.on} --parts 4")
    site.signal(site.pod(2, '"data"'), signal.SIGKILL)
    site.evict(site.pod(3, '"data"'))
    process.send_signal(signal.SIGHUP)
    merged, said = site.end(process, 1)

    assert "part 2 starts over" in said and "part 1 starts over" not in said
    assert (merged, site.results()) == (whole, expected)
    print(merged.splitlines()[0])


def test_printed_manifests_give_the_same_result(site):
    _, merge = site.apply_by_hand(f"{CAMPAIGN} --seeds 6 --parts 2 --keep-in logs")
    merged = site.trial(merge, 0)[0].replace(f"results       {Path.cwd()}/", "results       ")
    assert merged == site.trial(f"{CAMPAIGN} --seeds 6 --fresh", 0)[0]


def test_a_broken_connection_to_a_log_loses_no_run(site):
    process = site.start(f"{CAMPAIGN} --seeds 30 {site.on} --parts 1")
    site.wait(lambda: list(Path("out").glob("*/1-of-1")))
    os.kill(int(subprocess.check_output(["pgrep", "-P", str(process.pid), "-f", "logs --follow"])), signal.SIGKILL)

    out, said = site.end(process, 0)
    assert "pass (30 runs" in out and "starts over" not in said


def test_parts_take_turns_under_a_quota(site):
    site.kubectl("create quota small --hard=pods=1")
    assert "pass (4 runs" in site.trial(f"{CAMPAIGN} --seeds 4 {site.on} --parts 2", 0)[0]


def test_ctrl_c_keeps_the_runs_so_far(site):
    process = site.start(f"{CAMPAIGN} --for 1h {site.on} --parts 2 --json")
    site.wait(lambda: list(Path("out").glob("*/2-of-2")))
    os.killpg(process.pid, signal.SIGINT)

    summary = json.loads(site.end(process, 130)[0])
    assert summary["runs"] > 0 and not summary["finished"]
    assert site.kubectl("get pods -o name") == ""


def test_a_part_that_never_ends_costs_only_its_own_runs(site):
    patch = site.patch({"terminationGracePeriodSeconds": 2})
    process = site.start(f"{CAMPAIGN} --seeds 40 {site.on} --parts 2 --part-timeout 15s {patch}")
    site.signal(site.pod(2, '"data"'), signal.SIGSTOP)

    assert "part 2 has stopped reporting" in site.error(process)
    assert 20 < json.loads(site.results()[0])["runs"] < 40


@pytest.mark.parametrize(
    ("step", "container", "cause"),
    [
        ("delete rolebinding delete", {}, "you may not delete jobs;"),
        ("create quota none --hard=requests.cpu=500m", {}, "exceeded quota: none"),
        ("create quota none --hard=count/jobs.batch=0", {}, "exceeded quota: none"),
        ("create quota none --hard=configmaps=0", {}, "exceeded quota: none"),
        ("", {"image": "missing"}, 'cannot pull its image: Back-off pulling image "missing"'),
        ("", {"resources": {"requests": {"cpu": "500"}}}, "Insufficient cpu"),
        ("", {"securityContext": {"runAsUser": 0}}, "violates PodSecurity"),
        ("", {"command": ["sh", "-c", "exit 2"]}, "exited with 2"),
        ("", {"command": ["true"]}, "its log has no results"),
    ],
)
def test_an_obstacle_gets_one_message(site, step, container, cause):
    if step:
        site.kubectl(step)
    patch = site.patch({"containers": [{"name": "trial", **container}]})
    assert cause in site.error(site.start(f"{CAMPAIGN} {site.on} --parts 2 --part-timeout 10s {patch}"))
    assert not Path("out").exists()
