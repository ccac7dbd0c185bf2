"""Stands in for Docker: runs a service's command with its variables, mounts and user, in a network namespace of its own.

This machine's /usr stands in for the image, a hosts file for Docker's DNS, and one bridge for all networks.
"""

import graphlib
import os
import shlex
import subprocess
import sys
import time
from pathlib import Path
from typing import Any, Self

TRIAL = Path(os.environ.get("TRIAL", Path(__file__).parents[3] / "target/release/trial")).resolve()
CLIENT = "client-of-the-check"
PATIENCE_S = 120


def ip(line: str) -> None:
    subprocess.run(["ip", *line.split()], check=True)


class Network:
    def __init__(self, services: dict[str, Any], scratch: Path) -> None:
        self.services = {**services, CLIENT: {}}
        self.scratch = scratch
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        self.addresses: dict[str, str] = {}
        for number, (name, service) in enumerate(self.services.items(), 1):
            aliases = [alias for it in service.get("networks", {}).values() for alias in (it or {}).get("aliases", [])]
            for host in [name, service.get("hostname", name), service.get("container_name", name), *aliases]:
                self.addresses[host] = f"192.0.2.{number}"

    @staticmethod
    def isolate() -> None:
        """Starts this script again where it has no way to the machine's network, and leaves nothing behind."""
        if os.environ.get("ISOLATED_PROCESS") != str(os.getpid()):
            os.environ["ISOLATED_PROCESS"] = str(os.getpid())
            os.execvp("unshare", ["unshare", "--mount", "--net", sys.executable, *sys.argv])
        subprocess.run(["mount", "-t", "tmpfs", "tmpfs", "/run"], check=True)

    def __enter__(self) -> Self:
        ip("netns add switch-of-the-check")
        switch = "-n switch-of-the-check link"
        ip(f"{switch} add name br0 up type bridge")
        hosts = "".join(f"{address} {host}\n" for host, address in {"localhost": "127.0.0.1", **self.addresses}.items())

        for number, name in enumerate(self.services):
            ip(f"netns add {name}")
            ip(f"{switch} add veth{number} up master br0 type veth peer name eth0 netns {name}")
            for line in [f"address add {self.addresses[name]}/24 dev eth0", "link set eth0 up", "link set lo up"]:
                ip(f"-n {name} {line}")

            for folder in ["etc", "home/trial", "tmp"]:
                (self.scratch / name / folder).mkdir(parents=True)
                os.chown(self.scratch / name / folder, 1000, 1000)
            (self.scratch / name / "etc/hosts").write_text(hosts)
        return self

    def __exit__(self, *_: object) -> None:
        for process in self.processes.values():
            process.kill()
            process.wait()
        for name in [*self.services, "switch-of-the-check"]:
            ip(f"netns delete {name}")

    def start(self) -> None:
        """Starts the services in the order of `depends_on`, and waits until each is healthy or has finished."""
        order = graphlib.TopologicalSorter({name: it.get("depends_on", {}) for name, it in self.services.items()})
        for name in order.static_order():
            if not (service := self.services.get(name)):
                continue
            with (self.scratch / f"{name}.log").open("w") as log:
                words = self.inside(name, service["entrypoint"] + (service.get("command") or []))
                process = self.processes[name] = subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
            if "healthcheck" not in service:
                assert process.wait(PATIENCE_S) == 0, self.log(name)
                continue

            check = self.inside(name, service["healthcheck"]["test"][1:])
            deadline = time.monotonic() + PATIENCE_S
            while subprocess.run(check, capture_output=True, timeout=PATIENCE_S, check=False).returncode != 0:
                assert process.poll() is None and time.monotonic() < deadline, f"{name} is not healthy: {self.log(name)}"
                time.sleep(0.3)

    def stop(self) -> None:
        """Stops the cluster as Docker would. Its session must pass."""
        [name] = [name for name, it in self.services.items() if "serve" in (it.get("command") or [])]
        self.processes[name].terminate()
        assert self.processes[name].wait(PATIENCE_S) == 0, self.log(name)

    def client(self, *words: str, stdin: str = "") -> str:
        command = self.inside(CLIENT, list(words))
        done = subprocess.run(command, input=stdin, capture_output=True, text=True, timeout=PATIENCE_S, check=False)
        assert done.returncode == 0, done.stderr[-1000:]
        return done.stdout

    def log(self, name: str) -> str:
        return (self.scratch / f"{name}.log").read_text()

    def inside(self, name: str, words: list[str]) -> list[str]:
        service = self.services[name]
        root = self.scratch / name
        mounts = {path: path for path in ["/usr", "/bin", "/lib", "/lib64", "/dev/null", "/dev/urandom"] if Path(path).exists()}
        mounts |= {"/opt/trial": str(TRIAL)} | {it["target"]: it["source"] for it in service.get("volumes", [])}

        steps = []
        for target, source in sorted(mounts.items()):
            point = root / target.lstrip("/")
            point.parent.mkdir(parents=True, exist_ok=True)
            if Path(source).is_dir():
                point.mkdir(exist_ok=True)
            else:
                point.touch()
            steps.append(["mount", "-o", "bind,ro", source, str(point)])

        variables = [f"{key}={value}" for key, value in service.get("environment", {}).items() if value is not None]
        # `docker compose config` doubles each dollar sign.
        program = [word.replace("$$", "$") for word in ["PATH=/opt:/usr/bin:/bin", *variables, *words]]
        user = service.get("user", "1000")
        steps.append(["exec", "chroot", f"--userspec={user}:{user}", str(root), "env", "-i", "-C", "/home/trial", *program])
        return ["ip", "netns", "exec", name, "unshare", "--mount", "sh", "-ec", "\n".join(map(shlex.join, steps))]
