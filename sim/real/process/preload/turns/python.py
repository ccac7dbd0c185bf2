"""Has CPython report its calls to python.c, which runs this, and tells that which files are the application's own."""

import os
import sys
import types
from collections.abc import Callable

# python.c sets these.
on_start: Callable[..., object]
on_call: Callable[..., object]
on_return: Callable[..., object]

# No common tool takes this number.
TOOL = 4


def has_libraries(folder: str) -> bool:
    """Returns True for the standard library, and for a folder into which packages were installed."""
    return os.path.isdir(folder) and any(name == "os.py" or name.endswith(".dist-info") for name in os.listdir(folder))


# python.c reads these. The package of `python -m` may be installed among its libraries.
package = sys.modules.get(getattr(sys.modules["__main__"].__spec__, "name", "").partition(".")[0])
OWN = tuple(os.path.join(folder, "") for folder in getattr(package, "__path__", ()))
LIBRARIES = ("<", *(os.path.join(folder, "") for folder in sys.path[1:] if has_libraries(folder)))
PYTHON_FUNCTIONS = (types.FunctionType, types.MethodType)
DISABLE = sys.monitoring.DISABLE

events = sys.monitoring.events
sys.monitoring.use_tool_id(TOOL, "trial")
sys.monitoring.register_callback(TOOL, events.PY_START, on_start)  # noqa: F821
sys.monitoring.register_callback(TOOL, events.CALL, on_call)  # noqa: F821
sys.monitoring.register_callback(TOOL, events.C_RETURN, on_return)  # noqa: F821
sys.monitoring.set_events(TOOL, events.PY_START | events.CALL)
