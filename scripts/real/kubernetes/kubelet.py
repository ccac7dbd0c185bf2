"""A stand-in for the kubelet, which runs each pod's command as a process.

It has no containers, DNS, limits or log rotation. In a pod's arguments and variables, it replaces the paths of volumes by
folders, and the names that DNS would give to pods by 127.0.0.1. So only one pod at a time can listen on a port.
"""

import base64
import hashlib
import json
import os
import re
import signal
import ssl
import struct
import subprocess
import threading
import time
import urllib.parse
import urllib.request
from contextlib import suppress
from datetime import UTC, datetime
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

Object = dict[str, Any]

NODE = "stand-in"
ADDRESS = "127.0.0.1"
USER = 65534 if os.geteuid() == 0 else None
# RFC 6455
WEBSOCKET_GUID = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"


class UnknownName(Exception):
    pass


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
        self.mounts: dict[str, dict[str, str]] = {}
        self.kill_at: dict[str, float] = {}
        self.stopping = threading.Event()
        self.thread = threading.Thread(target=self.sync_pods)

    def start(self, certificate: Path, key: Path) -> None:
        server = ThreadingHTTPServer((ADDRESS, 0), handler(self))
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
                    with suppress(urllib.error.HTTPError, UnknownName):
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
        self.mounts[name] = {mount["mountPath"]: str(volumes[mount["name"]]) for mount in container["volumeMounts"]}
        variables = {"PATH": f"{self.folder}:/usr/bin:/bin"}

        def expand(text: str) -> str:
            text = re.sub(r"\$\((\w+)\)", lambda found: variables.get(found[1], found[0]), text)
            return ":".join(self.mounts[name].get(piece) or self.resolve(piece) for piece in text.split(":"))

        for variable in container["env"]:
            variables[variable["name"]] = expand(variable["value"]) if "value" in variable else field(pod, variable["valueFrom"])

        command = [expand(word) for word in container["command"] + container["args"]]
        with (self.folder / f"{name}.log").open("ab") as log:
            self.processes[name] = subprocess.Popen(
                command, env=variables, cwd="/", stdout=log, stderr=log, user=USER, group=USER, start_new_session=True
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
        is_writable = "emptyDir" in volume
        if source := volume.get("persistentVolumeClaim"):
            folder = self.folder / source["claimName"]
            # A new disk belongs to root.
            is_writable = "fsGroup" in pod["spec"]["securityContext"]
        folder.mkdir(parents=True, exist_ok=True)
        folder.chmod(0o777 if is_writable else 0o755)
        for path, content in files.items():
            (folder / path).parent.mkdir(parents=True, exist_ok=True)
            (folder / path).write_bytes(content)
        return folder

    def resolve(self, word: str) -> str:
        """Replaces a pod's full name. The caller's pod waits until a headless Service gives that name to a pod."""
        found = re.fullmatch(r"([\w-]+)\.([\w-]+)\.([\w-]+)\.svc\.cluster\.local", word)
        if not found:
            return word

        host, subdomain, namespace = found.groups()
        service = self.api.call("GET", f"namespaces/{namespace}/services/{subdomain}")["spec"]
        selector = ",".join(f"{label}={value}" for label, value in service["selector"].items())
        pods = self.api.call("GET", f"namespaces/{namespace}/pods?labelSelector={selector}")["items"]
        names = [(pod["spec"].get("hostname"), pod["spec"].get("subdomain")) for pod in pods]
        if service["clusterIP"] != "None" or (host, subdomain) not in names:
            raise UnknownName(word)
        return ADDRESS

    def execute(self, name: str, words: list[str]) -> subprocess.CompletedProcess[bytes]:
        command = [self.mounts[name].get(word, word) for word in words]
        return subprocess.run(command, env={"PATH": str(self.folder)}, cwd="/", capture_output=True, user=USER, group=USER, check=False)


def field(pod: Object, source: Object) -> str:
    path = source["fieldRef"]["fieldPath"]
    if found := re.fullmatch(r"metadata\.(\w+)\['(.+)'\]", path):
        return str(pod["metadata"][found[1]][found[2]])
    return {"status.podIP": ADDRESS, "metadata.namespace": str(pod["metadata"]["namespace"])}[path]


def kill(process: subprocess.Popen[bytes]) -> None:
    if process.poll() is None:
        os.killpg(process.pid, signal.SIGKILL)


def handler(kubelet: Kubelet) -> type[BaseHTTPRequestHandler]:
    class Handler(BaseHTTPRequestHandler):
        """Answers /containerLogs/NAMESPACE/POD/CONTAINER, and the same below /exec."""

        def do_GET(self) -> None:
            name = self.path.split("/")[3]
            if name not in kubelet.processes:
                self.send_error(400)
            elif self.path.startswith("/exec/"):
                with suppress(OSError):
                    self.send_output(name)
            else:
                self.send_log(name)

        def send_output(self, name: str) -> None:
            accept = hashlib.sha1((self.headers["Sec-WebSocket-Key"] + WEBSOCKET_GUID).encode()).digest()
            self.protocol_version = "HTTP/1.1"
            self.send_response(101)
            self.send_header("Connection", "Upgrade")
            self.send_header("Upgrade", "websocket")
            self.send_header("Sec-WebSocket-Accept", base64.b64encode(accept).decode())
            self.send_header("Sec-WebSocket-Protocol", "v5.channel.k8s.io")
            self.end_headers()

            ended = kubelet.execute(name, urllib.parse.parse_qs(self.path.partition("?")[2])["command"])
            status = {"status": "Failure" if ended.returncode else "Success", "message": f"exit code {ended.returncode}"}
            # One binary frame for each channel, and a normal close.
            for channel, data in enumerate([ended.stdout, ended.stderr, json.dumps(status).encode()], start=1):
                self.wfile.write(struct.pack("!BBQB", 0x82, 127, len(data) + 1, channel) + data)
            self.wfile.write(struct.pack("!BBH", 0x88, 2, 1000))
            self.rfile.read()

        def send_log(self, name: str) -> None:
            self.send_response(200)
            self.end_headers()
            with suppress(OSError), (kubelet.folder / f"{name}.log").open("rb") as log:
                while "follow=true" in self.path and kubelet.processes[name].poll() is None:
                    self.wfile.write(log.read())
                    time.sleep(0.2)
                self.wfile.write(log.read())

        def log_message(self, *_: object) -> None:
            pass

    return Handler
