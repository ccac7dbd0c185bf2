"""Reports the places in an application's own code at which CPython may switch to another thread. python.c runs this.

Those are the start of a Python function, and the return of a C function. There is none between two plain statements, and
programs rely on that.
"""

import os
import sys
from collections.abc import Callable
from types import CodeType, FunctionType, MethodType

# Set by python.c. It returns False for a place that is passed too often to be worth its cost.
pass_own_code: Callable[[int], bool]

# No common tool takes this number.
TOOL = 4


def has_libraries(folder: str) -> bool:
    """Returns True for the standard library, and for a folder into which packages were installed."""
    return os.path.isdir(folder) and any(name == "os.py" or name.endswith(".dist-info") for name in os.listdir(folder))


LIBRARIES = ("<", *(os.path.join(folder, "") for folder in sys.path[1:] if has_libraries(folder)))
# The application may be installed among its libraries.
OWN_PACKAGE = os.sep + (getattr(sys.modules["__main__"], "__package__", None) or "\0").split(".")[0] + os.sep


def is_own(code: CodeType) -> bool:
    return not code.co_filename.startswith(LIBRARIES) or OWN_PACKAGE in code.co_filename


def on_place(code: CodeType, offset: int) -> object:
    if is_own(code) and pass_own_code(code.co_firstlineno << 32 | offset):  # noqa: F821
        return None
    return sys.monitoring.DISABLE


def on_call(code: CodeType, offset: int, called: object, _: object) -> object:
    """A function of a library begins with such a place too."""
    if is_own(code) and type(called) not in (FunctionType, MethodType):
        return None
    return on_place(code, offset)


def on_return(code: CodeType, offset: int, *_: object) -> None:
    on_place(code, offset)


events = sys.monitoring.events
sys.monitoring.use_tool_id(TOOL, "trial")
sys.monitoring.register_callback(TOOL, events.PY_START, on_place)
sys.monitoring.register_callback(TOOL, events.CALL, on_call)
sys.monitoring.register_callback(TOOL, events.C_RETURN, on_return)
sys.monitoring.set_events(TOOL, events.PY_START | events.CALL)
