"""Tells the user things on standard error."""

import sys
from typing import NamedTuple


class Note(NamedTuple):
    text: str
    once: bool


# Pytest hides the output of a test that passes, so its plugin holds the notes back until the end of the run.
held: list[Note] | None = None
_said: set[str] = set()


def say(text: str, *, once: bool = False) -> None:
    if held is None:
        show(Note(text, once))
    else:
        held.append(Note(text, once))


def show(note: Note) -> None:
    if note.once:
        if note.text in _said:
            return
        _said.add(note.text)
    print(f"trial: {note.text}", file=sys.stderr, flush=True)
