"""Runs the cases on the cluster at BOOTSTRAP and saves its answers. Arguments: SETUP FILE [API]...

If APIs are named, the answers of the others stay in the file.
"""

import importlib
import json
import os
import sys
import traceback
from pathlib import Path

from cluster import Cluster
from probe import CASES, GROUP, TRANSACTION, Probe, is_switched_off
from protocol import is_compared


def main(setup, file, *apis):
    for module in sorted(Path(__file__).with_name("cases").glob("*.py")):
        importlib.import_module(f"cases.{module.stem}")
    cluster = Cluster(os.environ["BOOTSTRAP"], "admin" if setup == "secure" else None)
    for kind in (GROUP, TRANSACTION):
        Probe(cluster, None, None).use_coordinator(kind)
    saved = json.loads(Path(file).read_text()) if apis and Path(file).exists() else {}
    answers, broken = ([entry for entry in saved.get(part, []) if entry[0] not in apis] for part in ("answers", "broken"))
    for wanted, api, since, function in CASES:
        if wanted != setup or (apis and api not in apis) or is_switched_off(api):
            continue
        for version in (version for version in cluster.offered.get(api, []) if version >= since and is_compared(api, version)):
            probe = Probe(cluster, api, version)
            try:
                function(probe)
            except ConnectionRefusedError:
                sys.exit(f"the cluster went down, at or before {api} v{version}")
            except (AssertionError, LookupError, OSError, TypeError):
                broken.append([api, f"{function.__name__} stopped in v{version}: {traceback.format_exc(limit=-2)}"])
            answers += [[api, f"{function.__name__}: {label}", version, fields] for label, fields in probe.answers.items()]
    Path(file).write_text(json.dumps({"offered": cluster.offered, "answers": answers, "broken": broken}))


main(*sys.argv[1:])
