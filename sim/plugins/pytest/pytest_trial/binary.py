"""Finds Trial's binary and spells its flags. The wheel `trial-swap` carries this file too."""

import os
import shutil
import subprocess
import sysconfig
from collections.abc import Mapping


class TrialError(Exception):
    """Trial is missing, refused its input, or ended unexpectedly."""


def find() -> str:
    """Returns the binary that $TRIAL names, the one beside the interpreter, or the first on PATH."""
    if found := named():
        return found

    for folder in [sysconfig.get_path("scripts"), *os.get_exec_path()]:
        found = shutil.which("trial", path=folder)
        if found is not None and _is_ours(found):
            return os.path.abspath(found)
    raise TrialError("Trial's binary is neither beside the interpreter nor on PATH; install its wheel, or set TRIAL to its path")


def named() -> str | None:
    """Returns the binary that $TRIAL names, if the variable is set."""
    name = os.environ.get("TRIAL")
    if not name:
        return None

    found = shutil.which(name)
    if found is None:
        raise TrialError(f"TRIAL={name} is not an executable file; correct it or unset it")
    return os.path.abspath(found)


def _is_ours(program: str) -> bool:
    # Twisted's test runner is called `trial` too.
    try:
        answer = subprocess.run([program, "--version"], stdin=subprocess.DEVNULL, capture_output=True, check=False)
    except OSError:
        return False
    return answer.stdout.startswith(b"trial ")


def flags(options: Mapping[str, object]) -> list[str]:
    """Turns keyword arguments into flags. A list or a dict repeats its flag; None and False leave it out."""
    spelled = []
    for name, value in options.items():
        flag = "--" + name.rstrip("_").replace("_", "-")
        if value is True:
            spelled.append(flag)
        elif isinstance(value, Mapping):
            spelled += [f"{flag}={key}={item}" for key, item in value.items()]
        elif isinstance(value, (list, tuple)):
            spelled += [f"{flag}={item}" for item in value]
        elif value is not None and value is not False:
            spelled.append(f"{flag}={value}")
    return spelled
