"""Builds the field tables of docs/scenarios.md from the doc comments of the structs that parse a scenario."""

import re
from pathlib import Path

DOC = r"((?: *///.*\n)+)((?: *#\[(?:.|\n)*?\]\n)*)"


def sources(folder: str) -> str:
    return "".join(file.read_text(encoding="utf-8") for file in sorted(Path(folder).rglob("*.rs")))


def prose(doc: str) -> str:
    """Joins the lines of a doc comment and drops its links."""
    return re.sub(r"\[(`[^`]*`)\](\([^)]*\))?", r"\1", " ".join(doc.replace("///", " ").split())).replace("|", "\\|")


def structs(source: str) -> dict[str, tuple[str, str]]:
    """Maps the name of each deserialized struct to its doc comment and body."""
    found = re.findall(r"(?m)((?:^///.*\n)+)((?:^#.*\n)+)pub struct (\w+) \{\n((?: .*\n|\n)*)\}", source)
    return {name: (doc, body) for doc, attributes, name, body in found if "Deserialize" in attributes}


def tables(known: dict[str, tuple[str, str]], name: str, title: str, prefix: str = "") -> str:
    """Renders a struct's fields, followed by those of the structs it contains."""
    doc, body = known[name]
    text, nested = f"### {title}\n\n{prose(doc)}\n\n| key | required | meaning |\n|---|---|---|\n", ""
    fields = re.findall(DOC + r" *(?:pub\S* )?(\w+): (.*),\n", body)
    assert len(fields) == len(re.findall(r"(?m)^    (?:pub\S* )?\w+: ", body)), f"a field of {name} has no doc comment"
    for about, attributes, field, kind in fields:
        if "serde(skip)" in attributes:
            continue
        key = renamed[1] if (renamed := re.search(r'rename = "(\w+)"', attributes)) else field
        required = "" if "default" in attributes or kind.startswith("Option") else "yes"
        text += f"| `{key}` | {required} | {prose(about)} |\n"
        if (inner := re.findall(r"\w+", kind)[-1]) in known:
            header = f"`[[{prefix}{key}]]`" if kind.startswith("Vec") else f"`[{prefix}{key}]`"
            nested += tables(known, inner, header, f"{key}.")
    return f"{text}\n{nested}"


def scenario_tables() -> str:
    return tables(structs(sources("scenarios/src")), "Scenario", "Top level")


def workload_tables() -> str:
    source = sources("sim/services/workloads/src")
    # A file has the fields of `ClientSet` among those of the entry: the count in its place, the others before the configs.
    count, others = structs(source)["ClientSet"][1].split("u32,\n")
    source = re.sub(
        r"    /// The clients\.\n.*\n.*: ClientSet,\n((?: .*\n)*?)(?=    /// Kafka \w+ configs)",
        lambda entry: f"{count}u32,\n{entry[1]}{others}",
        source,
    )
    kinds = re.findall(r'"(.*)" => \w+\((?:\w+::)*(\w+)\)', source.split("\nkinds! {")[1].split("}")[0])
    known = {name: struct for name, struct in structs(source).items() if name.endswith("Entry")}
    return "".join(tables(known, entry, f'`kind = "{kind}"`') for kind, entry in kinds)
