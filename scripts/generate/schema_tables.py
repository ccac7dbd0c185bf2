"""Renders the JSON Schemas of docs/schemas as the reference tables of the manual."""

import json
import re
from pathlib import Path
from typing import Any

Schema = dict[str, Any]

FOLDER = Path(__file__).resolve().parents[2] / "docs/schemas"
# The default of an optional key is decided where the key is used, so only its description knows it.
STATED_DEFAULT = re.compile(r" ?Defaults to (`[^`]+`)\.$")
FIRST_KEYS = ["duration", "promise", "survive", "cluster", "topic", "workload", "fault", "expect"]
# An object that several outputs share is described under the first one.
FIRST_OUTPUTS = ["why", "run", "shrink", "campaign", "test", "bench", "size"]


def anchor(title: str) -> str:
    return re.sub(r"[^\w -]", "", title.lower()).replace(" ", "-")


def row(*cells: str) -> str:
    return "| " + " | ".join(cell.replace("|", "\\|") for cell in cells) + " |\n"


def literal(value: object) -> str:
    return f"`{json.dumps(value)}`"


def ranked(names: list[str], first: list[str]) -> list[str]:
    return [name for name in first if name in names] + [name for name in names if name not in first]


class Page:
    """The sections of a page, one for each kind of object."""

    def __init__(self, is_toml: bool) -> None:
        self.is_toml = is_toml
        self.root: Schema = {}
        self.titles: dict[str, str] = {}
        self.waiting: dict[str, tuple[str, Schema]] = {}
        self.sharers: dict[str, list[str]] = {}

    def load(self, name: str) -> Schema:
        self.root = json.loads((FOLDER / f"{name}.json").read_text(encoding="utf-8"))
        return self.root

    def target(self, schema: Schema | bool) -> Schema:
        """Follows references. What the referring schema says of the form wins."""
        if isinstance(schema, bool):
            return {}
        reference = schema.get("allOf", [schema])[0].get("$ref")
        if not reference:
            return schema

        found = self.root
        for step in reference.split("/")[1:]:
            found = found[step]
        return self.target(found) | {key: schema[key] for key in ("type", "title") if key in schema}

    def choices(self, schema: Schema) -> list[Schema]:
        choices: list[Schema] = schema.get("oneOf") or schema.get("anyOf") or []
        # In a scenario, one item may stand for any list. The page says that once.
        return choices[:1] if len(choices) == 2 and choices[0].get("items") == choices[1] else choices

    def forms(self, schema: Schema) -> list[Schema]:
        """Lists the choices that are objects with keys of their own. A variant may have only its tag, and refer to its other keys."""
        forms = []
        for choice in self.choices(schema):
            if "properties" in choice:
                rest = self.target(choice)
                required = list(dict.fromkeys(choice.get("required", []) + rest.get("required", [])))
                forms.append(choice | {"properties": choice["properties"] | rest["properties"], "required": required})
        return forms

    def link(self, schema: Schema, path: str, is_item: bool) -> str:
        """Links to the section of an object, and orders that section if it is new."""
        identity = json.dumps([form.get("properties") for form in [schema, *self.forms(schema)]])
        identity = re.sub(r'"#[^"]*"', "", identity)
        if identity not in self.titles:
            brackets = (2 if is_item else 1) if self.is_toml else 0
            self.titles[identity] = f"`{'[' * brackets}{path}{']' * brackets}`"
            self.waiting[path] = (self.titles[identity], schema)
        elif self.titles[identity].strip("`[]") != path.strip("[]"):
            self.sharers.setdefault(self.titles[identity], []).append(f"`{path}`")
        return f"[{'table' if self.is_toml else 'object'}](#{anchor(self.titles[identity])})"

    def type_of(self, field: Schema | bool, path: str, is_item: bool = False) -> str:
        schema = self.target(field)
        if self.is_toml and "title" in schema:
            return str(schema["title"])
        if "const" in schema or "enum" in schema:
            return " or ".join(map(literal, schema.get("enum", [schema.get("const")])))

        if self.choices(schema):
            others = [self.type_of(choice, path, is_item) for choice in self.choices(schema) if "properties" not in choice]
            names = [self.link(schema, path, is_item), *others] if self.forms(schema) else others
        else:
            types = schema.get("type", "any")
            names = [self.plain_type(name, schema, path, is_item) for name in ([types] if isinstance(types, str) else types)]
        return " or ".join(dict.fromkeys(names))

    def plain_type(self, name: str, schema: Schema, path: str, is_item: bool) -> str:
        if name == "array" and "prefixItems" in schema:
            return f"({', '.join(self.type_of(item, path) for item in schema['prefixItems'])})"
        if name == "array":
            return f"list of {self.type_of(schema.get('items', True), path if self.is_toml else f'{path}[]', is_item=True)}"
        if name == "object" and "properties" in schema:
            return self.link(schema, path, is_item)
        if name == "object":
            values = next(iter(schema.get("patternProperties", {}).values()), schema.get("additionalProperties", True))
            return f"map of {self.type_of(values, f'{path}.*')}"
        return name

    def meanings_of_values(self, field: Schema | bool) -> list[str]:
        schema = self.target(field)
        if "const" in schema:
            return [f"{literal(schema['const'])}: {schema['description']}"] if "description" in schema else []
        inner = [] if "title" in schema else self.choices(schema)
        return [meaning for choice in inner for meaning in self.meanings_of_values(choice)]

    def table(self, schema: Schema, path: str, without: tuple[str, ...] = ()) -> str:
        required = schema.get("required", [])
        text = row("key", "type", "default" if self.is_toml else "present", "meaning") + "|---|---|---|---|\n"

        keys = [key for key in ranked(list(schema["properties"]), required if path else FIRST_KEYS) if key not in without]
        for key in keys:
            field = {} if schema["properties"][key] is True else schema["properties"][key]
            if field.get("deprecated"):
                continue

            # A service's list has no description but that of its entries.
            about = field.get("description") or self.target(field.get("anyOf", [field])[-1]).get("description", "")
            default = "required" if key in required else literal(field["default"]) if "default" in field else ""
            if stated := STATED_DEFAULT.search(about):
                default, about = stated[1], about[:stated.start()]

            presence = "always" if key in required else "if it applies"
            about = "<br>".join([about, *self.meanings_of_values(field)])
            text += row(f"`{key}`", self.type_of(field, f"{path}.{key}".lstrip(".")), default if self.is_toml else presence, about)
        return text + "\n" if keys else ""

    def body(self, schema: Schema, path: str) -> str:
        text = f"{schema['description']}\n\n" if "description" in schema else ""
        if "properties" in schema:
            text += self.table(schema, path)

        forms = self.forms(schema)
        if forms and all(len(form["properties"]) == 1 for form in forms):
            keys = {key: field | {"description": form.get("description", "")} for form in forms for key, field in form["properties"].items()}
            return text + "It has one of these keys:\n\n" + self.table({"properties": keys}, path)

        shared = {key: field for form in forms[:1] for key, field in form["properties"].items()
                  if all(other["properties"].get(key) == field for other in forms)}
        text += self.table({"properties": shared, "required": forms[0].get("required", [])}, path) if shared else ""
        for form in forms:
            tags = {key: field["const"] for key, field in form["properties"].items() if "const" in field}
            text += "".join(f"#### `{key} = {json.dumps(value)}`\n\n" for key, value in tags.items())
            text += f"{form.get('description', '')}\n\n" + self.table(form, path, without=(*shared, *tags))
        return text

    def sections(self, schema: Schema, path: str) -> str:
        """Renders an object, and then each new object that it contains."""
        self.waiting = {}
        text = self.body(schema, path)

        inner = self.waiting
        for child in ranked(list(inner), FIRST_KEYS):
            title, fields = inner[child]
            text += f"### {title}\n\n{self.sections(fields, child)}"
        return text

    def with_sharers(self, text: str) -> str:
        """Names, below a heading, the other places that have the same object."""
        for title, paths in self.sharers.items():
            heading = f"### {title}\n\n"
            text = text.replace(heading, f"{heading}This section also describes {', '.join(dict.fromkeys(paths))}.\n\n")
        return text


def scenario_keys() -> str:
    page = Page(is_toml=True)
    return "### Top level\n\n" + page.with_sharers(page.sections(page.load("scenario"), ""))


def json_fields() -> str:
    page = Page(is_toml=False)
    text = ""
    for name in ranked(sorted(file.stem for file in FOLDER.glob("*.json") if file.stem != "scenario"), FIRST_OUTPUTS):
        schema = page.load(name)
        page.link(schema, name, is_item=False)
        text += f"## `{name}`\n\n{page.sections(schema, name)}"
    return page.with_sharers(text)
