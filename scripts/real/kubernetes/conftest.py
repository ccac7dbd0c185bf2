"""Gives each test a folder and a namespace, and checks that Trial leaves nothing in it."""

import json
import os
import secrets
import shlex
import signal
import subprocess
import time
from pathlib import Path

import pytest

KINDS = "jobs,pods,configmaps,secrets,services,persistentvolumeclaims"
PARTS = "app.kubernetes.io/component!=keeper"
TINY = """name = "tiny"
warmup = "3s"
duration = "6s"
cluster = { nodes = 1 }
topic = [{ name = "orders", partitions = 1, replication_factor = 1 }]
workload = [{ kind = "produce", topic = "orders", rate = "10/s" }]
nemesis = { kinds = ["power_off", "pause"], lasts_max = "1s", vary = [] }
"""


class Site:
    def __init__(self):
        self.namespace = f"test-{secrets.token_hex(4)}"
        self.on = f"--on kubernetes --image trial --context user -n {self.namespace}"
        self.started = []

    def kubectl(self, line, text=None):
        return subprocess.check_output(["kubectl", "-n", self.namespace, *shlex.split(line)], input=text, text=True)

    def start(self, line):
        """Starts Trial in a process group of its own, as a shell does."""
        command = [os.environ["TRIAL"], *shlex.split(line)]
        self.started.append(subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, process_group=0))
        return self.started[-1]

    def end(self, process, code):
        out, said = process.communicate(timeout=1800)
        assert process.returncode == code, out[:2000] + said
        return out, said

    def trial(self, line, code):
        return self.end(self.start(line), code)

    def error(self, process):
        [error] = [line for line in self.end(process, 2)[1].splitlines() if line.startswith("error:")]
        print(error)
        return error

    def wait(self, find):
        for _ in range(480):
            if found := find():
                return found
            time.sleep(0.5)
        raise TimeoutError(self.kubectl(f"get {KINDS},events"))

    def pod(self, part, words):
        """Waits until the running pod of a part has logged `words`, and returns its name."""
        query = f"get pods -l {PARTS},batch.kubernetes.io/job-completion-index={part - 1} --field-selector status.phase=Running -o name"

        def find():
            name = self.kubectl(query).strip().removeprefix("pod/")
            return name and words in Path(os.environ["POD_LOGS"], f"{name}.log").read_text() and name

        return self.wait(find)

    def signal(self, pod, number):
        os.killpg(int(Path(os.environ["POD_LOGS"], f"{pod}.pid").read_text()), number)

    def evict(self, pod):
        eviction = json.dumps({"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod}})
        self.kubectl(f"create --raw /api/v1/namespaces/{self.namespace}/pods/{pod}/eviction -f -", eviction)

    def patch(self, pod_spec):
        Path("patch.json").write_text(json.dumps({"spec": {"template": {"spec": pod_spec}}}))
        return "--job-patch patch.json"

    def results(self):
        """Returns a campaign's summary and runs, without the real time that each took."""
        runs = [{**json.loads(line), "junit": None} for line in Path("out/runs.ndjson").read_text().splitlines()]
        return Path("out/campaign.json").read_text(), runs

    def apply_by_hand(self, line):
        """Follows the printed steps, except for the merge, which it returns with the manifests."""
        manifests, said = self.trial(f"{line} --on kubernetes --image trial -n {self.namespace} --manifests", 0)
        Path("job.json").write_text(manifests)
        steps = [step for step in said.splitlines() if step.startswith(("  kubectl ", "  until "))]
        [merge] = [step for step in said.splitlines() if step.startswith("  trial ")]
        subprocess.run(["sh", "-ec", "\n".join(steps)], check=True, timeout=600, stdout=subprocess.DEVNULL)
        return manifests, merge.removeprefix("  trial ")


@pytest.fixture
def site(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("CI", raising=False)
    Path("tiny.toml").write_text(TINY)
    site = Site()
    site.kubectl(f"create namespace {site.namespace}")
    site.kubectl(f"label namespace {site.namespace} pod-security.kubernetes.io/enforce=restricted")

    # These are the rights that the manual lists, without those for a keeper.
    rights = {"create": "jobs,configmaps,secrets,services", "list": "jobs,pods,events", "get": "pods,pods/log", "delete": "jobs"}
    for verb, resources in rights.items():
        site.kubectl(f"create role {verb} --verb={verb} --resource={resources}")
        site.kubectl(f"create rolebinding {verb} --role={verb} --user=user")
    yield site

    for process in site.started:
        process.send_signal(signal.SIGINT)
        process.wait()
    site.wait(lambda: site.kubectl(f"get {KINDS} -o name") == "")
