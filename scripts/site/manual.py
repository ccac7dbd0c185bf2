"""Turns docs/ into the sources of an mdBook, or into the manual of a package. A link to another file becomes plain text.

Usage: python3 scripts/site/manual.py FOLDER [--in-site | --in-package]      scripts/site/book and scripts/package call it
With --in-site, each name of a built-in scenario gets a link that runs it in the web page.
With --in-package, each page keeps its path in the repository, because Trial's messages name those.
It adds the complete lists of lists.py, so it needs: cargo build --release (or TRIAL=path of a binary)
"""

import html
import os
import re
import shutil
import sys
import tomllib
from collections import Counter
from pathlib import Path

import lists

ROOT = Path(__file__).resolve().parents[2]
DOCS = ROOT / "docs"
INDEX = DOCS / "README.md"
VERSION = tomllib.loads((ROOT / "Cargo.toml").read_text("utf-8"))["workspace"]["package"]["version"]
CATALOG = {file.stem: file for file in sorted((ROOT / "scenarios/catalog").glob("*.toml"))}
# These pages exist only in a book or a package.
GENERATED = {DOCS / f"reference/{name}.md": text for name, text in lists.pages().items()}
FILES = [file for file in sorted(DOCS.rglob("*")) if file.is_file()]
# Each file, and its place in the book.
PLACES = {file: file.relative_to(DOCS) for file in [*FILES, *GENERATED]} | {
    INDEX: Path("index.md"),
    ROOT / "README.md": Path("overview.md"),
    ROOT / "CHANGELOG.md": Path("changelog.md"),
    ROOT / "ARCHITECTURE.md": Path("dev/architecture.md"),
    ROOT / "CONTRIBUTING.md": Path("dev/contributing.md"),
    ROOT / "scenarios/README.md": Path("dev/scenarios.md"),
    ROOT / "scripts/README.md": Path("dev/scripts.md"),
}
if "--in-package" in sys.argv[2:]:
    PLACES = {file: file.relative_to(ROOT) for file in [*PLACES, ROOT / "LICENSE"]}

FENCE = r"^ *```.*?^ *```"
LINK = r"\[(?P<label>(?:`[^`\n]*`|[^\[\]`])*)\]\((?P<target>[^)#\s]*)(?P<anchor>#[^)\s]*)?\)"
CODE = r"`(?P<code>[^`]+)`"
HEADING = r"^\#[^\n]*"
SCENARIO = re.compile(r"(?:trial\s+run\s+)?(?P<name>[\w-]+)(?:\s+--seed\s+(?P<seed>\d+))?")
BOOK = """[book]
title = "Trial"

[build]
create-missing = false

[output.html]
additional-css = ["book.css"]
no-section-label = true
smart-punctuation = false
input-404 = ""
print.enable = false
# Its button would send Rust examples to another site.
playground.runnable = false
"""


def title_of(text: str) -> str:
    return text.splitlines()[0].removeprefix("# ")


def source(page: Path) -> str:
    """Returns the Markdown of a page. The index also lists the generated pages."""
    if page in GENERATED:
        return GENERATED[page]

    text = page.read_text("utf-8")
    if page == INDEX:
        text += "\n## Complete lists\n\n"
        text += "".join(f"- [{title_of(body)}]({file.relative_to(DOCS)})\n" for file, body in GENERATED.items())
    return text


def page_address(place: Path) -> str:
    return "../" * len(place.parts)


def run_link(place: Path, name: str, seed: str = "1") -> str:
    return f"[run&nbsp;it]({page_address(place)}#{name}/seed-{seed}/v{VERSION})"


def moved_link(file: Path, link: re.Match[str]) -> str:
    target = (file.parent / link["target"]).resolve()
    anchor = link["anchor"] or ""
    if target in PLACES:
        return f"[{link['label']}]({os.path.relpath(PLACES[target], PLACES[file].parent)}{anchor})"

    sources = os.environ.get("SOURCE_URL")
    return f"[{link['label']}]({sources}/{target.relative_to(ROOT)}{anchor})" if sources else link["label"]


def chapter(file: Path, in_site: bool) -> str:
    def rewrite(found: re.Match[str]) -> str:
        if found["target"] and ":" not in found["target"]:
            return moved_link(file, found)

        named = SCENARIO.fullmatch(found["code"] or "")
        if in_site and named and named["name"] in CATALOG:
            return f"{found[0]} ({run_link(PLACES[file], named['name'], named['seed'] or '1')})"
        return found[0]

    return re.sub(f"(?ms){FENCE}|{HEADING}|{LINK}|{CODE}", rewrite, source(file))


def catalog_chapter(place: Path) -> str:
    lines = ["# Run a scenario", "", f"Each link opens [the web page]({page_address(place)}), which runs in your browser.", ""]
    for name, file in CATALOG.items():
        about = re.search(r'(?ms)^about = (""".*?"""|[^\n]*)', file.read_text("utf-8"))
        assert about, f"{file} has no `about`"
        words = " ".join(tomllib.loads(about[0])["about"].split())
        lines.append(f"- `{name}` ({run_link(place, name)}): {html.escape(words)}")
    return "\n".join(lines) + "\n"


def parts() -> dict[str, list[Path]]:
    """Each second-level heading of the index, with the pages that it links to. The index must list every page once."""
    pages = [file for file in PLACES if file.suffix == ".md" and file != INDEX]
    found: dict[str, list[Path]] = {}
    for section in source(INDEX).split("\n## ")[1:]:
        heading, _, text = section.partition("\n")
        linked = [(DOCS / link["target"]).resolve() for link in re.finditer(LINK, text) if not link["anchor"]]
        found[heading] = [file for file in linked if file in pages]

    counts = Counter(file for files in found.values() for file in files)
    if wrong := [f"{file.relative_to(ROOT)} {counts[file]} times" for file in pages if counts[file] != 1]:
        sys.exit(f"docs/README.md must list each page once, but lists {', '.join(wrong)}")
    return found


def summary(in_site: bool) -> str:
    lines = ["# Summary", "", "[The manual](index.md)"]
    if in_site:
        lines.append("[Run a scenario](catalog.md)")
    for part, files in parts().items():
        lines += ["", f"# {part}", ""]
        for file in files:
            lines.append(f"- [{title_of(source(file))}]({PLACES[file]})")
    return "\n".join(lines) + "\n"


def write_pages(folder: Path, in_site: bool) -> None:
    for file, place in PLACES.items():
        (folder / place).parent.mkdir(parents=True, exist_ok=True)
        (folder / place).write_bytes(chapter(file, in_site).encode() if file.suffix == ".md" else file.read_bytes())


def write_book(book: Path, in_site: bool) -> None:
    sources = book / "src"
    shutil.rmtree(sources, ignore_errors=True)
    write_pages(sources, in_site)

    if in_site:
        (sources / "catalog.md").write_text(catalog_chapter(Path("catalog.md")), "utf-8")
    (sources / "SUMMARY.md").write_text(summary(in_site), "utf-8")
    (book / "book.toml").write_text(BOOK, "utf-8")
    shutil.copy(ROOT / "scripts/site/book.css", book)


if __name__ == "__main__":
    write = write_pages if "--in-package" in sys.argv[2:] else write_book
    write(Path(sys.argv[1]), in_site="--in-site" in sys.argv[2:])
