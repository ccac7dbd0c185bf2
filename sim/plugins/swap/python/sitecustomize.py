"""Installs the swap where the wheel is not installed. `trial campaign` puts this file's folder first on PYTHONPATH.

Every Python that the tests start runs this file, so even Python 2 must be able to parse it.
"""

import os
import sys


def _run_shadowed():
    # type: () -> None
    """Runs the `sitecustomize` that this one hides, if there is one."""
    here = os.path.dirname(os.path.abspath(__file__))
    entries = [(index, entry) for index, entry in enumerate(sys.path) if os.path.abspath(entry) == here]
    for _, entry in entries:
        sys.path.remove(entry)
    this = sys.modules.pop(__name__)

    try:
        __import__(__name__)
    except ImportError as error:
        if getattr(error, "name", __name__) != __name__:
            raise
    finally:
        sys.modules.setdefault(__name__, this)
        for index, entry in entries:
            sys.path.insert(index, entry)


if sys.version_info >= (3, 10):
    import trial_swap

    trial_swap.install()
    trial_swap.join_pytest()

_run_shadowed()
