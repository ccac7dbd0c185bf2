"""Runs scripts/check/links in small repositories, each with one link that works and then breaks."""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

SCRIPT = Path(__file__).resolve().parents[1] / "check/links"
FILES = {
    ".gitignore": "built.md\n",
    "README.md": "# Trial\n## Build and run\n",
    "docs/README.md": "# Manual\n## Installing\n",
    "docs/guide.md": "# Guide\n## The `--seed` flag\n## Limits\n## Limits\n```sh\n# comment\n```\n",
    "docs/built.md": "[ignored](nowhere.md)",
    "docs/a picture.png": "",
    "docs/schemas/run.json": "{}",
    "sim/log/lib.rs": "",
}
# The file, its text, a reference that works there, and one that does not.
CASES = [
    ("docs/a.md", "[x]({})", "README.md#installing", "../README.md#installing"),
    ("docs/a.md", "[`x`]({} 'title')", "guide.md#the---seed-flag", "guide.md#comment"),
    ("docs/a.md", "[x]: {}", "guide.md#limits-1", "guide.md#limits-2"),
    ("docs/a.md", "[x]({})\n# Here", "#here", "#there"),
    ("docs/a.md", "[x]({})", "https://example.org/docs/gone.md", "built.md"),
    ("docs/a.md", "![x](<{}>)", "a picture.png", "A picture.png"),
    ("docs/a.md", '<img alt="" src="{}">', "a%20picture.png", "gone.png"),
    ("docs/a.md", "`[code](gone.md)` in `{}`", "sim/log", "sim/gone"),
    ("docs/a.md", "`{}`", "log/lib.rs", "og/lib.rs"),
    ("sim/plugins/README.md", "[x]({})", "../log", "../gone"),
    ("sim/main.rs", 'bail!("see {}.")', "README.md#build-and-run", "README.md#installing"),
    ("sim/main.rs", 'include_str!("../{}")', "docs/schemas/run.json", "docs/schemas/gone.json"),
    ("sim/main.rs", '// See "{}" in `docs/guide.md`.', "Limits", "gone"),
    ("sim/page.js", 'href: "manual/{}"', "guide.html#limits", "#limits"),
    ("pyproject.toml", "# See {}", "docs/guide.md#limits", "docs/guide.md#gone"),
    (".github/workflows/a.yml", "run: {}", "scripts/check/links", "scripts/check/gone"),
]


def check(root: Path, files: dict[str, str], *arguments: str) -> list[str]:
    """Writes the files beside a copy of the script, and returns the problems that it prints."""
    for name, text in (FILES | files | {"scripts/site/book": "", "scripts/tests/test_links.py": ""}).items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)
    (root / "scripts/check").mkdir(exist_ok=True)
    script = shutil.copy(SCRIPT, root / "scripts/check")

    done = subprocess.run([sys.executable, script, *arguments], cwd=root, capture_output=True, text=True, check=False)
    assert done.returncode == (1 if done.stderr else 0)
    return done.stderr.splitlines()


@pytest.mark.parametrize(("file", "text", "alive", "dead"), CASES)
def test_a_dead_reference_is_named_with_its_line(tmp_path: Path, file: str, text: str, alive: str, dead: str) -> None:
    subprocess.run(["git", "init", "--quiet", tmp_path], check=True)
    assert check(tmp_path, {file: "\n" + text.format(alive)}) == []

    subprocess.run(["git", "add", file], cwd=tmp_path, check=True)
    [problem] = check(tmp_path, {file: "\n" + text.format(dead)})
    assert problem.startswith(f"{file}:2: ") and problem.endswith(f"{dead} does not exist")


def test_a_source_archive_is_checked_without_its_ignored_files(tmp_path: Path) -> None:
    assert check(tmp_path, {"a.md": "[x](gone.md)"}) == ["a.md:1: gone.md does not exist"]


def test_a_built_book_needs_its_anchors_and_pictures(tmp_path: Path) -> None:
    assert check(tmp_path, {}, "--html", "book") == ["book has no HTML page"]

    pages = {
        "book/index.html": '<h1 id="top">',
        "book/a/b.html": '<a href="../index.html#top"><a href="../#gone"><img src="gone.png"><a href="https://example.org">',
    }
    assert check(tmp_path, pages, "--html", "book") == [f"book/a/b.html: {it} does not exist" for it in ("../#gone", "gone.png")]


def test_the_manual_of_a_package_has_no_dead_link(tmp_path):
    # With `echo` for the binary, each generated table is its own command.
    command = [sys.executable, SCRIPT.parents[1] / "site/manual.py", tmp_path, "--in-package"]
    subprocess.run(command, env=os.environ | {"TRIAL": "echo"}, check=True)
    pages = {page: re.sub(r"(?s)```.*?```", "", page.read_text("utf-8")) for page in tmp_path.rglob("*.md")}
    targets = [page.parent / target for page, text in pages.items() for target in re.findall(r"\]\(([^:#)]+)[#)]", text)]

    assert tmp_path / "docs/README.md" in targets
    assert "manual flags" in next(text for page, text in pages.items() if page.name == "flags.md" and page in targets)
    assert [target for target in targets if not target.exists()] == []
