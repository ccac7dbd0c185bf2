"""Drives a headless Chromium through the DevTools protocol, over a pipe."""

import json
import os
import signal
import socket
import time
from typing import Any

PATIENCE_S = 120
# The sandbox needs privileges that containers lack. No name resolves, as on a machine without internet access.
FLAGS = [
    "--headless",
    "--no-sandbox",
    "--disable-gpu",
    "--disable-dev-shm-usage",
    "--disable-background-networking",
    "--disable-component-update",
    "--no-proxy-server",
    "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
    "--remote-debugging-pipe",
]


class Chromium:
    """A browser with one tab."""

    def __init__(self, profile: str) -> None:
        self.pipe, theirs = socket.socketpair()
        self.pipe.settimeout(PATIENCE_S)
        files: list[tuple[Any, ...]] = [(os.POSIX_SPAWN_DUP2, theirs.fileno(), 3), (os.POSIX_SPAWN_DUP2, 3, 4)]
        files.append((os.POSIX_SPAWN_OPEN, 2, os.devnull, os.O_WRONLY, 0))
        arguments = ["chromium", *FLAGS, f"--user-data-dir={profile}", "about:blank"]
        self.pid = os.posix_spawnp("chromium", arguments, os.environ, file_actions=files)
        theirs.close()
        self.unread = b""
        self.session: dict[str, str] = {}
        # Uncaught exceptions, failed loads and violations of the page's security policy.
        self.errors: list[Any] = []
        tab = self.call("Target.createTarget", url="about:blank")
        self.session = self.call("Target.attachToTarget", flatten=True, **tab)
        self.call("Runtime.enable")
        self.call("Log.enable")

    def close(self) -> None:
        os.kill(self.pid, signal.SIGTERM)
        os.waitpid(self.pid, 0)

    def call(self, method: str, **params: Any) -> Any:
        self.pipe.sendall(json.dumps({"id": 1, "method": method, "params": params, **self.session}).encode() + b"\0")
        while "id" not in (message := self.receive()):
            if message["method"] == "Runtime.exceptionThrown" or message["params"].get("entry", {}).get("level") == "error":
                self.errors.append(message["params"])
        assert "result" in message, f"{method}: {message}"
        return message["result"]

    def receive(self) -> Any:
        while b"\0" not in self.unread:
            more = self.pipe.recv(1 << 20)
            assert more, "Chromium has ended; check that `chromium --version` works"
            self.unread += more
        message, self.unread = self.unread.split(b"\0", 1)
        return json.loads(message)

    def evaluate(self, expression: str) -> Any:
        answer = self.call("Runtime.evaluate", expression=expression, returnByValue=True, awaitPromise=True)
        assert "exceptionDetails" not in answer, f"{expression}: {answer}"
        return answer["result"].get("value")

    def text(self, selector: str) -> str:
        return str(self.evaluate(f"document.querySelector({json.dumps(selector)})?.textContent ?? ''"))

    def wait_for(self, selector: str, text: str) -> None:
        deadline = time.monotonic() + PATIENCE_S
        while text not in (found := self.text(selector)):
            assert time.monotonic() < deadline, f"{selector} never said {text!r}, but {found!r}; {self.errors}"
            time.sleep(0.2)

    def resize(self, width: int, height: int) -> None:
        self.call("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=1, mobile=False)

    def click(self, selector: str) -> None:
        element = f"document.querySelector({json.dumps(selector)})"
        box = self.evaluate(f"{element}.scrollIntoView({{block: 'nearest'}}), {element}.getBoundingClientRect().toJSON()")
        for kind in ("mousePressed", "mouseReleased"):
            self.call("Input.dispatchMouseEvent", type=kind, x=box["x"] + 9, y=box["y"] + 9, button="left", clickCount=1)

    def press(self, key: str) -> None:
        code, text = {"Tab": (9, ""), "Enter": (13, "\r"), " ": (32, " "), "Escape": (27, "")}[key]
        for kind in ("keyDown", "keyUp"):
            self.call("Input.dispatchKeyEvent", type=kind, key=key, windowsVirtualKeyCode=code, text=text)
