"""Serves target/site to Chromium, for the checks of the web page."""

import json
import os
import subprocess
import tempfile
import threading
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

from chromium import PATIENCE_S, Chromium

ROOT = Path(__file__).resolve().parents[2]
SITE = ROOT / "target/site"
TRIAL = Path(os.environ.get("TRIAL", ROOT / "target/release/trial")).resolve()
# The paths that the browser has asked for.
REQUESTED: list[str] = []


class Files(SimpleHTTPRequestHandler):
    def log_message(self, *_: Any) -> None:
        REQUESTED.append(self.path)


class Page(Chromium):
    """A browser that shows the site."""

    def __init__(self, folder: str, base: str) -> None:
        super().__init__(f"{folder}/profile")
        self.folder = Path(folder)
        self.base = base

    def leave(self) -> None:
        """Leaves without the warning about unsaved edits, which would wait for an answer."""
        self.evaluate("addEventListener('beforeunload', (event) => event.stopImmediatePropagation(), true), true")
        self.call("Page.navigate", url="about:blank")

    def open(self, address: str = "") -> None:
        self.leave()
        self.call("Page.navigate", url=address or self.base)
        self.wait_for("#version", ".")

    def until(self, expression: str) -> Any:
        deadline = time.monotonic() + PATIENCE_S
        while not (value := self.evaluate(expression)):
            assert time.monotonic() < deadline, f"never true: {expression}; {self.text('#message')}; {self.errors}"
            time.sleep(0.1)
        return value

    def run(self, name: str, seed: str = "1", **choices: Any) -> Any:
        """Runs a built-in scenario in a new worker, as the Run button does. Returns its trace hash and wall time."""
        form = {"seed": seed, "choices": {"text": (ROOT / f"scenarios/catalog/{name}.toml").read_text("utf-8"), **choices}}
        return self.evaluate(f"""import("./engine.js").then(async ({{ Engine, BASE }}) => {{
            const engine = new Engine();
            await engine.call("run", {json.dumps(form)});
            const {{ trace_hash, wall_ms }} = await engine.call("outcome", BASE);
            engine.stop();
            return {{ trace_hash, wall_ms }};
        }})""")

    def native(self, *arguments: str) -> tuple[Any, str]:
        """Returns the record and the standard error of `trial run`."""
        command = [str(TRIAL), "run", "--json", "--no-reruns", *arguments]
        done = subprocess.run(command, cwd=self.folder, capture_output=True, text=True, check=False)
        assert done.returncode in (0, 1), done.stderr
        return json.loads(done.stdout), done.stderr


@contextmanager
def visit() -> Iterator[Page]:
    assert (SITE / "index.html").exists(), "there is no site; run scripts/site/build"
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as folder:
        # GitHub Pages also serves a site below the root.
        Path(folder, "www").mkdir()
        Path(folder, "www/trial").symlink_to(SITE)
        server = ThreadingHTTPServer(("127.0.0.1", 0), partial(Files, directory=f"{folder}/www"))
        threading.Thread(target=server.serve_forever, daemon=True).start()

        with closing(Page(folder, f"http://127.0.0.1:{server.server_port}/trial/")) as page:
            yield page
            assert not page.errors, page.errors
