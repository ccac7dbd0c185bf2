"""A stand-in for the kubelet, which runs each pod's command as a process.

It has no containers, DNS, limits or log rotation. In a pod's arguments and variables, it replaces the paths of volumes by
folders, and the names that DNS would give to pods by 127.0.0.1. So only one pod at a time can listen on a port.
"""

import base64
import json
import os
import re
import signal
import ssl
import subprocess
import threading
import time
import urllib.request
from contextlib import suppress
from datetime import UTC, datetime
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

Object = dict[str, Any]

NODE = "stand-in"
ADDRESS = "127.0.0.1"
NOBODY = 65534


class Api:
    """The core group of an API server."""

    def __init__(self, server: str, token: str, certificate: Path) -> None:
        self.server, self.token = server, token
        https = urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=certificate))
        self.opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), https)

    def call(self, method: str, path: str, body: Object | None = None) -> Object:
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        headers = {"Authorization": f"Bearer {self.token}", "Content-Type": kind}
        data = json.dumps(body).encode() if body else None
        request = urllib.request.Request(f"{self.server}/api/v1/{path}", data, headers, method=method)
        with self.opener.open(request, timeout=30) as response:
            return dict(json.load(response))


class Kubelet:
    """Runs the pods of one node. `folder` has the binary, and gets each pod's volumes, POD.log and POD.pid."""

    def __init__(self, api: Api, folder: Path) -> None:
        self.api, self.folder = api, folder
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        self.kill_at: dict[str, float] = {}
        self.stopping = threading.Event()
        self.thread = threading.Thread(target=self.sync_pods)

    def start(self, certificate: Path, key: Path) -> None:
        server = ThreadingHTTPServer((ADDRESS, 0), log_handler(self))
        tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
        tls.load_cert_chain(certificate, key)
        server.socket = tls.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, daemon=True).start()

        status = {
            "capacity": {"cpu": "64", "memory": "256Gi", "pods": "110"},
            "conditions": [{"type": "Ready", "status": "True"}],
            "addresses": [{"type": "InternalIP", "address": ADDRESS}],
            "daemonEndpoints": {"kubeletEndpoint": {"Port": server.server_port}},
        }
        self.api.call("POST", "nodes", {"metadata": {"name": NODE}, "status": status})
        self.thread.start()

    def stop(self) -> None:
        self.stopping.set()
        self.thread.join()
        for process in self.processes.values():
            kill(process)

    def sync_pods(self) -> None:
        while not self.stopping.wait(0.3):
            with suppress(OSError):
                for pod in self.api.call("GET", f"pods?fieldSelector=spec.nodeName={NODE}")["items"]:
                    # A volume's object may not exist yet, or the pod no longer.
                    with suppress(urllib.error.HTTPError):
                        self.sync(pod)

    def sync(self, pod: Object) -> None:
        name = pod["metadata"]["name"]
        path = f"namespaces/{pod['metadata']['namespace']}/pods/{name}"
        is_deleted = "deletionTimestamp" in pod["metadata"]
        if pod["status"]["phase"] in ("Succeeded", "Failed"):
            if is_deleted:
                self.api.call("DELETE", f"{path}?gracePeriodSeconds=0")
            return

        container = pod["spec"]["containers"][0]
        if is_deleted:
            self.terminate(name, pod["metadata"]["deletionGracePeriodSeconds"])
        elif name not in self.processes and container["image"] == "trial":
            self.run(pod, container)

        phase, state = self.state(name, container["image"], is_deleted)
        if phase != pod["status"]["phase"] or "containerStatuses" not in pod["status"]:
            own = {"name": container["name"], "image": container["image"], "state": state}
            self.api.call("PATCH", f"{path}/status", {"status": {"phase": phase, "podIP": ADDRESS, "containerStatuses": [own]}})

    def state(self, name: str, image: str, is_deleted: bool) -> tuple[str, Object]:
        if name not in self.processes and not is_deleted:
            return "Pending", {"waiting": {"reason": "ImagePullBackOff", "message": f'Back-off pulling image "{image}"'}}

        code = self.processes[name].poll() if name in self.processes else -signal.SIGKILL
        if code is None:
            return "Running", {"running": {}}
        ended = {"exitCode": code if code >= 0 else 128 - code, "reason": "Error" if code else "Completed"}
        return "Failed" if code else "Succeeded", {"terminated": {**ended, "finishedAt": datetime.now(UTC).isoformat()}}

    def terminate(self, name: str, grace: int) -> None:
        if name not in self.processes:
            return
        if name not in self.kill_at:
            self.kill_at[name] = time.monotonic() + grace
            self.processes[name].terminate()
        if time.monotonic() >= self.kill_at[name]:
            kill(self.processes[name])

    def run(self, pod: Object, container: Object) -> None:
        name = pod["metadata"]["name"]
        volumes = {volume["name"]: self.fill(pod, volume) for volume in pod["spec"]["volumes"]}
        replaced = {mount["mountPath"]: str(volumes[mount["name"]]) for mount in container["volumeMounts"]} | self.names(pod)
        variables = {"PATH": f"{self.folder}:/usr/bin:/bin"}

        def expand(text: str) -> str:
            text = re.sub(r"\$\((\w+)\)", lambda found: variables.get(found[1], found[0]), text)
            return ":".join(replaced.get(piece, piece) for piece in text.split(":"))

        for variable in container["env"]:
            variables[variable["name"]] = expand(variable["value"]) if "value" in variable else field(pod, variable["valueFrom"])

        command = [expand(word) for word in container["command"] + container["args"]]
        user = NOBODY if os.geteuid() == 0 else None
        with (self.folder / f"{name}.log").open("ab") as log:
            self.processes[name] = subprocess.Popen(
                command, env=variables, cwd="/", stdout=log, stderr=log, user=user, group=user, start_new_session=True
            )
        (self.folder / f"{name}.pid").write_text(str(self.processes[name].pid))

    def fill(self, pod: Object, volume: Object) -> Path:
        namespace = f"namespaces/{pod['metadata']['namespace']}"
        files = {}
        if source := volume.get("configMap"):
            data = self.api.call("GET", f"{namespace}/configmaps/{source['name']}")["data"]
            files = {key: text.encode() for key, text in data.items()}
        elif source := volume.get("secret"):
            data = self.api.call("GET", f"{namespace}/secrets/{source['secretName']}")["data"]
            files = {item["path"]: base64.b64decode(data[item["key"]]) for item in source["items"]}

        folder = Path(self.folder, pod["metadata"]["name"], volume["name"])
        folder.mkdir(parents=True, exist_ok=True)
        folder.chmod(0o777 if "emptyDir" in volume else 0o755)
        for path, content in files.items():
            (folder / path).parent.mkdir(parents=True, exist_ok=True)
            (folder / path).write_bytes(content)
        return folder

    def names(self, pod: Object) -> dict[str, str]:
        """Returns the name of the Job's first pod, if a headless Service would give it one."""
        subdomain = pod["spec"].get("subdomain")
        if not subdomain:
            return {}

        service = self.api.call("GET", f"namespaces/{pod['metadata']['namespace']}/services/{subdomain}")["spec"]
        is_named = service["clusterIP"] == "None" and service["selector"].items() <= pod["metadata"]["labels"].items()
        return {re.sub(r"\d+$", f"0.{subdomain}", pod["spec"]["hostname"]): ADDRESS} if is_named else {}


def field(pod: Object, source: Object) -> str:
    path = source["fieldRef"]["fieldPath"]
    if found := re.fullmatch(r"metadata\.(\w+)\['(.+)'\]", path):
        return str(pod["metadata"][found[1]][found[2]])
    return {"status.podIP": ADDRESS}[path]


def kill(process: subprocess.Popen[bytes]) -> None:
    if process.poll() is None:
        os.killpg(process.pid, signal.SIGKILL)


def log_handler(kubelet: Kubelet) -> type[BaseHTTPRequestHandler]:
    class Logs(BaseHTTPRequestHandler):
        """Answers /containerLogs/NAMESPACE/POD/CONTAINER."""

        def do_GET(self) -> None:
            name = self.path.split("/")[3]
            if name not in kubelet.processes:
                self.send_error(400)
                return

            self.send_response(200)
            self.end_headers()
            with suppress(OSError), (kubelet.folder / f"{name}.log").open("rb") as log:
                while "follow=true" in self.path and kubelet.processes[name].poll() is None:
                    self.wfile.write(log.read())
                    time.sleep(0.2)
                self.wfile.write(log.read())

        def log_message(self, *_: object) -> None:
            pass

    return Logs
