"""Campaigns that outlive the trial that started them."""

import json
import os
import pty
import shutil
import signal
import subprocess
from pathlib import Path

import pytest
from conftest import PARTS

FLAGS = "--no-shrink --no-reruns --report out"
CAMPAIGN = f"campaign tiny.toml --unguided {FLAGS}"
KEEPER = "app.kubernetes.io/component=keeper"
# A part must still run when a test stops it. An unoptimized build needs only a few dozen.
SEEDS = int(os.environ.get("SEEDS", "2000"))


@pytest.fixture
def keeper(site):
    site.kubectl("create role exec --verb=get,create --resource=pods/exec")
    site.kubectl("create rolebinding exec --role=exec --user=user")


@pytest.fixture
def volume(site, keeper):
    site.kubectl("create role claim --verb=create --resource=persistentvolumeclaims")
    site.kubectl("create rolebinding claim --role=claim --user=user")
    name = site.namespace
    default = {"name": name, "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}}
    disk = {"storageClassName": name, "capacity": {"storage": "10Gi"}, "accessModes": ["ReadWriteOnce"], "hostPath": {"path": "/unused"}}
    for item in (
        {"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "metadata": default, "provisioner": "kubernetes.io/no-provisioner"},
        {"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": name}, "spec": disk},
    ):
        site.kubectl("create -f -", json.dumps(item))
    yield
    site.kubectl(f"delete storageclass {name}")


def attach(site):
    return f"campaign attach --context user -n {site.namespace} {FLAGS}"


def alone(site, seeds):
    """Returns the output and the results of one process, and leaves no folder."""
    expected = site.trial(f"{CAMPAIGN} --seeds {seeds}", 1)[0], site.results()
    shutil.rmtree("out")
    return expected


def delete_ended_pods(site):
    site.kubectl(f"wait jobs -l {PARTS} --for=condition=Complete --timeout=30m")
    site.kubectl(f"delete pods -l {PARTS}")


def await_runs(site, shard):
    site.wait(lambda: any(path.stat().st_size for path in Path("out").glob(f"*/{shard}/runs.ndjson")))


def test_an_empty_folder_gets_the_whole_result_after_trial_is_killed_and_all_pods_are_deleted(site, volume):
    expected = alone(site, SEEDS)
    process = site.start(f"{CAMPAIGN} --seeds {SEEDS} {site.on} --parts 2")
    site.pod(2, '"data"')
    process.kill()
    assert "warning" not in site.end(process, -signal.SIGKILL)[1]

    delete_ended_pods(site)
    site.kubectl(f"delete pods -l {KEEPER}")
    shutil.rmtree("out", ignore_errors=True)
    Path("tiny.toml").unlink()
    assert (site.trial(attach(site), 1)[0], site.results()) == expected
    assert "found no campaign" in site.error(site.start(attach(site)))
    print(expected[0].splitlines()[0])


def test_results_outlive_a_shutdown_a_keeper_without_a_volume_and_the_time_to_live(site, keeper):
    expected = alone(site, SEEDS)
    Path("ttl.json").write_text('{"spec": {"ttlSecondsAfterFinished": 0}}')
    process = site.start(f"{CAMPAIGN} --seeds {SEEDS} {site.on} --parts 1 --job-patch ttl.json")
    part = site.pod(1, '"data"')
    site.signal(part, signal.SIGSTOP)
    await_runs(site, "1-of-1")
    process.terminate()
    said = site.end(process, 130)[1]
    assert "the keeper has no volume" in said

    site.kubectl(f"delete pods -l {KEEPER}")
    site.signal(part, signal.SIGCONT)
    site.wait(lambda: not site.kubectl(f"get jobs,pods -l {PARTS} -o name"))
    shutil.rmtree("out")
    [command] = {line.removeprefix("  trial ") for line in said.splitlines() if line.startswith("  trial ")}
    assert (site.trial(command, 1)[0], site.results()) == expected


def test_a_job_from_manifests_is_collected_and_left_to_its_owner(site, keeper):
    expected = alone(site, 20)
    manifests, said = site.trial(f"{CAMPAIGN} --seeds 20 --parts 2 --on kubernetes --image trial -n {site.namespace} --manifests", 0)
    site.kubectl("--context user create -f -", manifests)
    [command] = [line.removeprefix("  trial ") + " --context user" for line in said.splitlines() if line.startswith("  trial ")]
    delete_ended_pods(site)
    assert (site.trial(command, 1)[0], site.results()) == expected

    Path("parts.log").write_text(site.kubectl(f"exec job/{command.split()[2]}-keeper -- trial pod read /trial/results"))
    assert (site.trial(f"campaign merge parts.log {FLAGS}", 1)[0], site.results()) == expected

    assert "already holds a campaign's results" in site.trial(command, 2)[1]
    shutil.rmtree("out")
    site.kubectl("delete rolebinding exec")
    said = site.trial(command, 2)[1]
    assert "you may not create pods/exec" in said and "its pod was deleted before its log was read" in said
    site.kubectl("delete -f -", manifests)


def test_without_a_keeper_the_folder_makes_up_for_a_cut_log(site):
    expected = alone(site, SEEDS)
    process = site.start(f"{CAMPAIGN} --seeds {SEEDS} {site.on} --parts 1")
    part = site.pod(1, '"data"')
    site.signal(part, signal.SIGSTOP)
    await_runs(site, "1-of-1")
    process.kill()
    assert "you may not create pods/exec, so results are only in the pods' logs" in site.end(process, -signal.SIGKILL)[1]

    log = Path(os.environ["POD_LOGS"], f"{part}.log")
    log.write_text(log.read_text().partition('"data"')[2])
    site.signal(part, signal.SIGCONT)
    assert "the logs lack 1 run" in site.trial(f"{attach(site)}-elsewhere", 1)[1]
    assert (site.trial(attach(site), 1)[0], site.results()) == expected


def test_a_lost_network_a_closed_terminal_and_ctrl_c_in_attach_leave_the_job(site, keeper, monkeypatch):
    # Deleting still works, as it would if the network came back at the wrong moment.
    real = shutil.which("kubectl")
    Path("kubectl").write_text(f'#!/bin/sh\ncase "$*" in *delete*) ;; *) [ ! -e offline ] || exit 1 ;; esac\nexec "{real}" "$@"\n')
    Path("kubectl").chmod(0o755)
    monkeypatch.setenv("PATH", str(Path.cwd()), prepend=":")
    process = site.start(f"{CAMPAIGN} --for 1h {site.on} --parts 1 --part-timeout 20s")
    part = site.pod(1, '"data"')
    await_runs(site, "1-of-1")
    Path("offline").touch()
    site.signal(part, signal.SIGSTOP)
    assert "the campaign stays on the cluster" in site.end(process, 2)[1]
    Path("offline").unlink()

    shutil.rmtree("out")
    _, terminal = pty.openpty()
    with subprocess.Popen([os.environ["TRIAL"], *attach(site).split()], stdout=terminal) as process:
        await_runs(site, "1-of-1")
        process.send_signal(signal.SIGHUP)
    assert process.returncode == 130

    shutil.rmtree("out")
    process = site.start(attach(site))
    await_runs(site, "1-of-1")
    process.send_signal(signal.SIGINT)
    out, said = site.end(process, 130)
    assert "did not finish" in out and len(site.kubectl("get jobs -o name").split()) == 2

    site.signal(part, signal.SIGCONT)
    [discard] = [line for line in said.splitlines() if line.startswith("  kubectl ")]
    subprocess.run(["sh", "-c", discard], check=True)


def test_a_cancelled_ci_job_deletes_the_keeper_too(site, volume, monkeypatch):
    monkeypatch.setenv("CI", "true")
    process = site.start(f"{CAMPAIGN} --for 1h {site.on} --parts 1")
    await_runs(site, "1-of-1")
    process.terminate()
    site.end(process, 130)
    assert site.kubectl("get jobs,pods -o name") == ""


def test_the_keeper_does_without_a_volume_that_never_comes(site, volume):
    site.kubectl(f"delete persistentvolume {site.namespace} --wait=false")
    out, said = site.trial(f"{CAMPAIGN} --allow power-loss --seeds 4 {site.on} --parts 1 --part-timeout 20s", 0)
    assert "pass (4 runs" in out and "now the keeper has no volume" in said and "without a keeper" not in said


@pytest.mark.parametrize("quota", ["pods=1", "services=0"])
def test_the_keeper_gives_way_to_a_quota(site, keeper, quota):
    site.kubectl(f"create quota small --hard={quota}")
    out, said = site.trial(f"{CAMPAIGN} --allow power-loss --seeds 4 {site.on} --parts 2", 0)
    assert "pass (4 runs" in out and "trying again without a keeper" in said


@pytest.mark.parametrize("command", ["true", "exit 2"])
def test_the_printed_wait_ends_with_a_job_that_was_suspended(site, command):
    patch = site.patch({"containers": [{"name": "trial", "command": ["sh", "-c", command]}]})
    on = f"--on kubernetes --image trial -n {site.namespace} --manifests --keep-in logs"
    manifests, said = site.trial(f"{CAMPAIGN} --parts 1 {on} {patch}", 0)
    site.kubectl("create -f -", manifests.replace('"completions"', '"suspend": true, "completions"'))
    job = site.kubectl("get jobs -o name").strip()
    site.kubectl(f"wait {job} --for=condition=Suspended")

    [wait] = [line for line in said.splitlines() if line.startswith("  until ")]
    assert subprocess.call(["sh", "-c", wait.replace("sleep 5", "exit 7")]) == 7
    site.kubectl(f"""patch {job} -p '{{"spec": {{"suspend": false}}}}'""")
    subprocess.run(["sh", "-c", wait], check=True, timeout=600)
    site.kubectl("delete -f -", manifests)
