"""Lists the conditions in Trial's Kafka, gives each a mistake, and writes a copy with all mistakes behind switches."""

import hashlib
import itertools
import re
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import tree_sitter_rust
from tree_sitter import Language, Node, Parser

CONTROLLER = "metadata/src/controller"
# Paths below sim/kafka.
AREAS = {
    "replication": [
        "broker/src/replica",
        *(f"{CONTROLLER}/{name}.rs" for name in ("brokers", "eligible", "leaders", "partition_change", "reassign", "sessions")),
    ],
    "quorum": ["raft/src"],
    "coordinators": ["coordinator/src", "broker/src/coordinator"],
    "log": ["storage/src"],
}
# What no broker runs: tests, the accessors of observers, and the code of `trial log dump`.
LEFT_OUT = re.compile(r"tests(/|\.rs$)|(testing|inspect)\.rs$|/dump(/|\.rs$)")
OTHER_BEHAVIOR = re.compile(r"has_bug\(|behavior(\(\))?\s*\.has\(")
# An operand that is false in every run of an ordinary build.
NEVER = re.compile(r"[\w.\s]*has_bug\([\w:]*\)")
BOUNDARIES = {"<": "<=", "<=": "<", ">": ">=", ">=": ">"}
EXITS = ("return_expression", "continue_expression", "break_expression")

SWITCH_COUNT = 1 << 14
SWITCHES = """
/// Switches for mistakes. MISTAKES lists those that are on; REACHED names a file for those that would change a decision.
#[allow(missing_docs)]
pub mod switch {
    use std::io::Write;
    use std::sync::atomic::{AtomicU8, Ordering::Relaxed};

    const OFF: u8 = 1;
    const ON: u8 = 2;
    static STATES: [AtomicU8; 1 << 14] = [const { AtomicU8::new(0) }; 1 << 14];

    #[inline(always)]
    pub fn pick(number: usize, right: bool, wrong: bool) -> bool {
        let state = STATES[number].load(Relaxed);
        if state == OFF || right == wrong { right } else if state == ON || first_use(number) { wrong } else { right }
    }

    #[cold]
    fn first_use(number: usize) -> bool {
        static FILE: std::sync::OnceLock<Option<std::fs::File>> = std::sync::OnceLock::new();
        let open = || std::fs::File::options().append(true).open(std::env::var_os("REACHED")?).ok();
        if let Some(mut file) = FILE.get_or_init(open).as_ref() {
            file.write_all(format!("{number}\\n").as_bytes()).unwrap();
        }

        let is_on = std::env::var("MISTAKES").is_ok_and(|list| list.split(',').any(|it| it.parse() == Ok(number)));
        STATES[number].store(if is_on { ON } else { OFF }, Relaxed);
        is_on
    }
}
"""


@dataclass(frozen=True)
class Mistake:
    # Depends on the file, the function and the condition's text, so it outlives edits elsewhere.
    id: str
    switch: int
    area: str
    path: str
    line: int
    function: str
    condition: str
    # "true", "false", or the operator that replaces the condition's own.
    change: str


def digest(*parts: object) -> str:
    return hashlib.sha256(repr(parts).encode()).hexdigest()


def text(node: Node | None) -> str:
    return (node.text or b"").decode() if node else ""


def field(node: Node, name: str) -> Node:
    child = node.child_by_field_name(name)
    assert child, f"{node.type} has no {name}"
    return child


def operator(node: Node) -> str:
    if node.type == "let_chain":
        return "&&"
    return text(field(node, "operator")) if node.type == "binary_expression" else ""


def operands(node: Node) -> list[Node]:
    """Splits a chain of && or of ||."""
    if operator(node) not in ("&&", "||"):
        return [node]
    parts = [child for child in node.named_children if "comment" not in child.type]
    return [leaf for part in parts for leaf in (operands(part) if operator(part) == operator(node) else [part])]


def is_compound(node: Node) -> bool:
    inner = node.named_children[0] if node.type == "parenthesized_expression" else node
    return operator(inner) in ("&&", "||")


def only_exits(branch: Node) -> bool:
    """Returns true for an `if` that guards the code after it."""
    last = field(branch, "consequence").named_children[-1:]
    return any(node.type in EXITS for statement in last for node in [statement, *statement.named_children[:1]])


def forced_values(node: Node) -> list[str]:
    """Returns the values that take a condition's effect away, or none if the node is no condition."""
    parent = node.parent
    if parent is None or not node.is_named or "comment" in node.type or is_compound(node):
        return []
    if operator(parent) in ("&&", "||"):
        return ["false" if operator(parent) == "||" or node.type == "let_condition" else "true"]
    if node != parent.child_by_field_name("condition"):
        return []
    if node.type == "let_condition" or parent.type == "while_expression":
        return ["false"]
    return ["false"] if parent.type == "if_expression" and only_exits(parent) else ["false", "true"]


def is_left_out(node: Node) -> bool:
    before = node.prev_named_sibling
    while before and before.type == "attribute_item":
        if "cfg(test)" in text(before):
            return True
        before = before.prev_named_sibling

    if node.type == "function_item":
        return any(child.type == "function_modifiers" and "const" in text(child) for child in node.children)
    if node.parent and node.parent.type == "if_expression" and node == field(node.parent, "consequence"):
        return is_never_true(field(node.parent, "condition"))
    return node.type in ("const_item", "static_item") or is_never_true(node)


def is_never_true(node: Node) -> bool:
    return operator(node) != "||" and any(NEVER.fullmatch(text(part)) for part in operands(node))


def conditions(node: Node, function: str = "") -> Iterator[tuple[Node, str]]:
    if is_left_out(node):
        return
    if node.type == "function_item":
        function = text(field(node, "name"))
    if forced_values(node) and not OTHER_BEHAVIOR.search(text(node)):
        yield node, function
    for child in node.named_children:
        yield from conditions(child, function)


def edits(node: Node, mistake: Mistake) -> list[tuple[int, int, str]]:
    """Returns the byte ranges to replace, with their new text."""
    start, end = node.start_byte, node.end_byte
    pick = f"trial_node::switch::pick({mistake.switch}, "
    if node.type == "let_condition":
        return [(end, end, f" && {pick}true, false)")]
    if mistake.change in ("true", "false"):
        return [(start, start, pick), (end, end, f", {mistake.change})")]

    sign = field(node, "operator")
    return [
        (start, start, "std::convert::identity(match (&("),
        (sign.start_byte, sign.end_byte, "), &("),
        (end, end, f")) {{ (l, r) => {pick}*l {text(sign)} *r, *l {mistake.change} *r) }})"),
    ]


def free_switch(key: str, mistakes: list[Mistake]) -> int:
    """Picks a number that edits elsewhere leave alone, so that they do not rebuild the whole copy."""
    taken = {mistake.switch for mistake in mistakes}
    start = int(key[16:24], 16)
    return next(number % SWITCH_COUNT for number in itertools.count(start) if number % SWITCH_COUNT not in taken)


def plant(source: bytes, area: str, path: str, mistakes: list[Mistake]) -> bytes:
    """Returns the source with a switch at each condition, and adds those to `mistakes`."""
    tree = Parser(Language(tree_sitter_rust.language())).parse(source)
    seen: Counter[tuple[str, str]] = Counter()
    changes = []
    for node, function in conditions(tree.root_node):
        condition = " ".join(text(node).split())
        seen[function, condition] += 1
        key = digest(path, function, condition, seen[function, condition])

        choices = forced_values(node) + ([BOUNDARIES[operator(node)]] if operator(node) in BOUNDARIES else [])
        change = choices[int(key[8:16], 16) % len(choices)]
        mistakes.append(Mistake(key[:8], free_switch(key, mistakes), area, path, node.start_point.row + 1, function, condition, change))
        changes += edits(node, mistakes[-1])

    for start, end, new in sorted(changes, key=lambda change: change[0], reverse=True):
        source = source[:start] + new.encode() + source[end:]
    return source


def with_switches(files: dict[str, bytes]) -> list[Mistake]:
    """Puts the switches into `files`, which maps the repository's paths to their content."""
    mistakes: list[Mistake] = []
    for area, places in AREAS.items():
        for name in sorted(files):
            path = name.removeprefix("sim/kafka/")
            if path.startswith(tuple(places)) and Path(path).suffix == ".rs" and not LEFT_OUT.search(path):
                files[name] = plant(files[name], area, path, mistakes)

    files["sim/base/node/src/lib.rs"] += SWITCHES.encode()
    return mistakes
