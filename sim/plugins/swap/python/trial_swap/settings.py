"""Reads the variables that control the swap."""

import os
import platform
import sys
from pathlib import Path

from .binary import TrialError, named

WAY_OUT = "Set TRIAL_SWAP=off for the original broker."
PLATFORM = f"{sys.platform}-{platform.machine()}"


def is_active() -> bool:
    value = os.environ.get("TRIAL_SWAP", "")
    if value.lower() in ("", "on", "true", "1", "yes"):
        return True
    if value.lower() in ("off", "false", "0", "no"):
        return False
    raise TrialError(f"TRIAL_SWAP={value} is not valid; use on or off")


def duplicates() -> str | None:
    """Returns TRIAL_DUPLICATES unless it is off. The binary checks the value."""
    value = os.environ.get("TRIAL_DUPLICATES", "")
    return None if value.strip().lower() in ("", "off", "false", "0", "no") else value


def binary() -> str | None:
    packaged = Path(__file__).parent / "bin" / PLATFORM / "trial"
    return named() or (str(packaged) if packaged.exists() else None)
