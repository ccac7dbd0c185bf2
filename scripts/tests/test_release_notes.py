"""The first step of the release workflow."""

import shutil
import subprocess
from pathlib import Path

import pytest


def notes(folder: Path, tag: str, section: str) -> subprocess.CompletedProcess[str]:
    (folder / "scripts").mkdir()
    for script in ["release.sh", "release-notes"]:
        shutil.copy(Path(__file__).parents[1] / script, folder / "scripts")
    (folder / "Cargo.toml").write_text('version = "1.2.3"\n')
    (folder / "CHANGELOG.md").write_text(f"## 1.2.30 (unreleased)\nLater.\n{section}\n## 1.2.2\nEarlier.\n")

    return subprocess.run([folder / "scripts/release-notes", tag], capture_output=True, text=True, check=False)


@pytest.mark.parametrize("heading", ["## 1.2.3", "## 1.2.3\r", "## 1.2.3 (2027-01-03)"])
def test_the_notes_are_the_section_of_the_tag(tmp_path: Path, heading: str) -> None:
    ended = notes(tmp_path, "v1.2.3", f"{heading}\n### Fixes\nNo lock stays unreleased.")

    assert (ended.returncode, ended.stdout) == (0, "### Fixes\nNo lock stays unreleased.\n")


@pytest.mark.parametrize(
    ("tag", "section", "cause"),
    [
        ("v1.2.2", "## 1.2.3\nNew.", "tag it v1.2.3"),
        ("v1.2.3", "", "has no section"),
        ("v1.2.3", "## 1.2.3", "is empty"),
        ("v1.2.3", "## 1.2.3\n \n### Fixes", "is empty"),
        ("v1.2.3", "## 1.2.3 (Unreleased)\nNew.", "still calls 1.2.3 unreleased"),
    ],
)
def test_a_tag_is_refused(tmp_path: Path, tag: str, section: str, cause: str) -> None:
    ended = notes(tmp_path, tag, section)

    assert (ended.returncode, ended.stdout) == (1, "")
    assert cause in ended.stderr
