"""Runs a plan on real Kafka, and keeps the files that Kafka wrote."""

import os
import shutil
import subprocess
import tempfile
import time
from contextlib import suppress
from pathlib import Path

HERE = Path(__file__).resolve().parent.as_uri()
LOGGING = f"-Dlog4j.configuration={HERE}/log4j.properties -Dlog4j2.configurationFile={HERE}/log4j2.properties"
KEPT = ["logs/*.log", "strimzi/*", "json/*", "disk/*/__cluster_metadata-0/*"]


def collect(trial: str, plan: Path, kafka: str, folder: Path) -> None:
    """Fills `folder` with plan.toml, Trial's report, and `files`, which has a folder for each node."""
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    shutil.copy(plan, folder / "plan.toml")

    with tempfile.TemporaryDirectory(dir=folder) as scratch, (folder / "summary.txt").open("w") as summary:
        # Unlike JAVA_TOOL_OPTIONS, this variable overrides the command line.
        env = os.environ | {"TMPDIR": scratch, "_JAVA_OPTIONS": LOGGING}
        command = [trial, "run", str(plan), "--real", "--kafka", kafka, "--no-reruns", "--report", str(folder / "report")]
        with subprocess.Popen(command, env=env, stdout=summary, stderr=summary) as run:
            while run.poll() is None:
                for home in Path(scratch).glob("trial-real-*/[0-9]*"):
                    link(home, folder / "files" / f"node-{home.name}")
                time.sleep(0.5)


def link(home: Path, kept: Path) -> None:
    """Trial removes a node's folder when the run ends. A hard link keeps a file, with all that is appended later."""
    with suppress(FileNotFoundError):
        for file in [file for pattern in KEPT for file in home.glob(pattern) if file.suffix not in (".tmp", ".part")]:
            copy = kept / file.parent.name / file.name
            if not (copy.exists() and copy.samefile(file)):
                copy.parent.mkdir(parents=True, exist_ok=True)
                copy.unlink(missing_ok=True)
                copy.hardlink_to(file)
