"""Generates the complete lists that a book or a package adds to the manual, from the binary and the JSON Schemas."""

import os
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.append(str(ROOT / "scripts/generate"))

import schema_tables

FLAGS = """# Flags

This page has the flags of every command. `trial COMMAND --help` prints the same, with examples.
[Files, formats and limits](formats.md) has the exit codes and limits.
"""
KEYS = """# Scenario keys

This page lists every key of a [scenario file](scenarios.md), with its type and default. The settings of `trial test` are the table
[`[[app]]`](#app). `trial manual schema scenario` prints the same as a JSON Schema, which your [editor can use](../start.md).

## Types

| Type | Example | Note |
|---|---|---|
| duration, size, bandwidth | `"30s"`, `"64MB"`, `"10MB/s"` | [Quantities](scenarios.md#quantities) has the units. |
| configs | `{ "linger.ms" = 5 }` | These are Kafka's [configs](configs.md), or the text of a properties file. |
| target | `"broker-1"`, `{ leader_of = "orders-0" }` | These are the hosts that a [fault](faults.md#targets) hits. |
| list | `["a", "b"]` | One item can stand for a list. So `[registry]` is the same as a single `[[registry]]`. |
| map | `{ orders = 12 }` | This is a table whose keys are your own names. |

A key with an empty default is optional. It is empty or has no effect when you leave it out, unless its meaning says otherwise.

## Keys
"""
CONFIGS = """# Configs

These configs have an effect in Trial. [Scenario files](scenarios.md#configs) says where to set them, and what becomes of the others.
"""
CHECKERS = """# Checkers

Each [checker](verdicts.md#checkers) tests one property in every run. `trial list --checkers` prints the same list.
"""
JSON = """# JSON fields

This page lists the fields of every JSON output. [Files, formats and limits](formats.md) says which command writes which output.
`trial manual schema NAME` prints a section as a JSON Schema, with which you can validate an output or generate types.

Later releases may add fields, so the schemas allow fields that they do not list. A type in parentheses is an array with those members.
"""
METRICS = """# Metrics

Trial's brokers export these metrics, and `trial manual metrics` prints the same table.
[Test your monitoring](../how-to/monitoring.md) shows how to scrape them and test your alerts.
"""


def table(name: str) -> str:
    trial = os.environ.get("TRIAL") or ROOT / "target/release/trial"
    try:
        printed = subprocess.check_output([trial, "manual", name], encoding="utf-8")
    except OSError as error:
        sys.exit(f"{trial}: {error.strerror}; run scripts/build whole, or set TRIAL to the path of a binary")

    # The help writes <TAB> for a tab, which Markdown would take for HTML.
    return printed.replace("<TAB>", "&lt;TAB>")


def pages() -> dict[str, str]:
    """Returns the Markdown of each list, by the name of its page in the reference."""
    parts = {
        "flags": [FLAGS, table("flags")],
        "keys": [KEYS, schema_tables.scenario_keys()],
        "configs": [CONFIGS, "## Topic configs", table("topic-configs"), "## Broker configs", table("broker-configs")],
        "checkers": [CHECKERS, table("checkers")],
        "json": [JSON, schema_tables.json_fields()],
        "metrics": [METRICS, table("metrics")],
    }
    return {name: "\n\n".join(text.strip() for text in texts) + "\n" for name, texts in parts.items()}
