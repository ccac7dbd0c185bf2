"""Draws projects for Spring Boot and Quarkus whose files disagree about one setting of the producer.

Every value is a different number, so the result names the line that won.
"""

import itertools
import json
import posixpath
import random
import re
from collections.abc import Iterator
from dataclasses import dataclass, field

type Document = dict[str, str]

RESOURCES = "src/main/resources/"
PROFILES = ["prod", "eu", "fast", "big"]
EXTENSIONS = ["properties", "yml", "yaml"]


@dataclass
class Layout:
    pom: str
    setting: str
    documents: dict[str, list[Document]] = field(default_factory=dict)
    variables: Document = field(default_factory=dict)
    # The YAML files that have a dotted name on each line, in place of nested mappings.
    flat: set[str] = field(default_factory=set)

    def files(self) -> dict[str, str]:
        files = {"pom.xml": self.pom} | {path: self.text(path) for path in sorted(self.documents)}
        if self.variables:
            files["Dockerfile"] = "FROM eclipse-temurin:25\n" + assignments(self.variables, "ENV ")
        return files

    def text(self, path: str) -> str:
        if not path.endswith((".yml", ".yaml")):
            return "#---\n".join(assignments(it) for it in self.documents[path])
        return "---\n".join("".join(yaml_lines(it, path in self.flat)) for it in self.documents[path])


def assignments(document: Document, prefix: str = "") -> str:
    return "".join(f"{prefix}{name}={value}\n" for name, value in document.items())


def yaml_lines(document: Document, is_flat: bool) -> Iterator[str]:
    def quoted(text: str) -> str:
        return text if re.fullmatch(r"\w[\w.,/:-]*", text) else json.dumps(text)

    before: list[str] = []
    for name, value in sorted(document.items()):
        *parents, last = [name] if is_flat else name.split(".")
        for depth, parent in enumerate(parents):
            if parents[: depth + 1] != before[: depth + 1]:
                yield f"{'  ' * depth}{quoted(parent)}:\n"
        yield f"{'  ' * len(parents)}{quoted(last)}: {quoted(value)}\n"
        before = parents


class Author:
    """Makes the choices that both frameworks have in common."""

    def __init__(self, rng: random.Random, layout: Layout, names: list[str]) -> None:
        self.rng = rng
        self.layout = layout
        # The more specific name wins from any file. Most layouts use one name, so that the files' ranks decide.
        self.names = rng.sample(names, rng.choice([1, 1, 1, 1, 2, 3]))
        self.numbers = map(str, itertools.count(11))
        self.has_placeholders = self.chance(0.15)
        self.profiles = ["prod", *rng.sample(PROFILES[1:], rng.randint(1, 2))]

    def chance(self, share: float) -> bool:
        return self.rng.random() < share

    def some_profiles(self) -> str:
        return ",".join(self.rng.sample(self.profiles, self.rng.choice([1, 2])))

    def entry(self) -> Document:
        name = self.rng.choice(self.names)
        number = next(self.numbers)
        if not self.has_placeholders:
            return {name: number}
        return self.rng.choice([{name: f"${{app.limit:{number}}}"}, {name: f"${{LIMIT:{number}}}"}, {"app.limit": number}])

    def any_document(self) -> Document:
        return self.rng.choice(self.rng.choice(list(self.layout.documents.values())))

    def add_variable(self, variables: Document) -> None:
        name = self.rng.choice(["APP_LIMIT", "LIMIT"] if self.has_placeholders else self.names)
        variables[re.sub(r"\W", "_", name).upper()] = next(self.numbers)

    def add_dot_env(self) -> Document:
        variables: Document = {}
        self.layout.documents[".env"] = [variables]
        return variables


class SpringAuthor(Author):
    FOLDERS = (RESOURCES, RESOURCES, RESOURCES, RESOURCES + "config/", "", "config/", "config/a/", "config/b/")
    CONDITIONS = ("{0}", "{0}", "{0}", "!{0}", "{0},{1}", "{0} & {1}", "{0} | {1}", "{0} & !{1}", "!({0} & {1})", "default")

    def __init__(self, rng: random.Random) -> None:
        pom = "<project><parent><artifactId>spring-boot-starter-parent</artifactId></parent></project>"
        setting = rng.choice(["retries", "batch.size"])
        self.spellings = ["retries"] if setting == "retries" else ["batch-size", "batchSize", "batch_size"]
        names = [f"properties.{setting}", f"producer.{self.spellings[0]}", f"producer.properties.{setting}"]
        super().__init__(rng, Layout(pom, setting), [f"spring.kafka.{it}" for it in names])

    def draw(self) -> Layout:
        rng = self.rng
        main = self.add_file(f"{RESOURCES}application", is_main=True)
        main["spring.kafka.template.default-topic"] = "orders"
        folders = [RESOURCES, *rng.sample(self.FOLDERS, rng.choice([0, 1, 2]))]
        for _ in range(rng.choice([0, 1, 1, 2])):
            self.add_file(f"{rng.choice(folders)}application")
        for _ in range(rng.choice([0, 0, 1, 2, 3])):
            self.add_file(f"{rng.choice(folders)}application-{rng.choice([*self.profiles * 3, 'default'])}")

        for _ in range(rng.choice([0, 0, 1, 2, 3])):
            self.add_import()
        self.choose_profiles(main)

        if self.chance(0.03):
            main["spring.main.cloud-platform"] = "kubernetes"
        if self.chance(0.3 if self.has_placeholders else 0.05):
            self.add_variable(self.layout.variables)
        if not self.has_placeholders and self.chance(0.05):
            # Boot never reads this file. Trial fills placeholders from it on purpose, so these layouts have none.
            self.add_variable(self.add_dot_env())
        return self.layout

    def entry(self) -> Document:
        spelling = self.rng.choice(self.spellings)
        return {name.replace("batch-size", spelling): value for name, value in super().entry().items()}

    def add_file(self, stem: str, extension: str = "", is_main: bool = False) -> Document:
        """Returns the first document of the file."""
        path = f"{stem}.{extension or self.rng.choice(EXTENSIONS)}"
        if path not in self.layout.documents:
            first = self.entry() if self.chance(0.7 if is_main else 0.9) else {"app.name": "shop"}
            count = self.rng.choice([0, 0, 1, 2] if is_main else [0, 0, 0, 0, 1])
            self.layout.documents[path] = [first, *(self.condition() | self.entry() for _ in range(count))]
            if self.chance(0.7):
                self.layout.flat.add(path)
        return self.layout.documents[path][0]

    def condition(self) -> Document:
        condition = {}
        if self.chance(0.8):
            expression = self.rng.choice(self.CONDITIONS).format(*self.rng.sample(self.profiles, 2))
            condition[self.rng.choice(["spring.config.activate.on-profile"] * 4 + ["spring.config.activate.onProfile"])] = expression
        if self.chance(0.15):
            condition["spring.config.activate.on-cloud-platform"] = self.rng.choice(["kubernetes", "kubernetes", "none"])
        return condition

    def add_import(self) -> None:
        rng = self.rng
        importer = rng.choice(list(self.layout.documents))
        document = rng.choice(self.layout.documents[importer])
        beside = posixpath.join(posixpath.dirname(importer), "")
        prefix, folder = rng.choice(
            [
                ("classpath:", RESOURCES),
                ("classpath:", RESOURCES),
                ("classpath:/extra/", RESOURCES + "extra/"),
                ("file:./etc/", "etc/"),
                ("file:", ""),
                ("", beside),
            ]
        )

        is_folder = prefix.endswith("/") and self.chance(0.25)
        stem = "application" if is_folder else rng.choice(["kafka", "tuning"])
        extension = rng.choice(EXTENSIONS)
        is_optional = self.chance(0.3)
        if not is_optional or self.chance(0.6):
            self.add_file(folder + stem, extension)
        if self.chance(0.35):
            self.add_file(f"{folder}{stem}-{rng.choice(self.profiles)}", rng.choice([extension, extension, ""]))

        location = ("optional:" if is_optional else "") + prefix + ("" if is_folder else f"{stem}.{extension}")
        document["spring.config.import"] = ",".join(filter(None, [document.get("spring.config.import"), location]))

    def choose_profiles(self, main: Document) -> None:
        def choose(name: str, profiles: str) -> None:
            document = main if self.chance(0.7) else self.any_document()
            # Boot's manual forbids this in a conditional document, though 4.2.1 does not always refuse it.
            if not any(it.startswith("spring.config.activate.") for it in document):
                document[f"spring.profiles.{name}"] = profiles

        for name, share in [("active", 0.6), ("active", 0.15), ("default", 0.2), ("include", 0.2), ("include", 0.1)]:
            if self.chance(share):
                choose(name, self.some_profiles())
        if self.chance(0.3):
            for group, member in itertools.pairwise(self.profiles):
                choose(f"group.{group}", member if self.chance(0.7) else self.some_profiles())

        for name, share in [("ACTIVE", 0.2), ("INCLUDE", 0.03)]:
            if self.chance(share):
                self.layout.variables[f"SPRING_PROFILES_{name}"] = self.some_profiles()


class QuarkusAuthor(Author):
    FOLDERS = (*[RESOURCES] * 5, *["config/"] * 3, RESOURCES + "config/", "")
    MICROPROFILE = RESOURCES + "META-INF/microprofile-config"

    def __init__(self, rng: random.Random) -> None:
        self.has_yaml = rng.random() < 0.7
        artifacts = ["messaging-kafka", "config-yaml"] if self.has_yaml else ["messaging-kafka"]
        pom = f"<project>{''.join(f'<artifactId>quarkus-{it}</artifactId>' for it in artifacts)}</project>"
        prefixes = ["mp.messaging.outgoing.orders", "mp.messaging.connector.smallrye-kafka", "kafka"]
        super().__init__(rng, Layout(pom, "retries"), [f"{it}.retries" for it in prefixes])
        # Of several lists that share a profile, SmallRye takes the first in a hash table, so a layout has only one.
        self.listed_profiles = ",".join(rng.sample(self.profiles, 2))

    def draw(self) -> Layout:
        rng = self.rng
        main = self.add_file(f"{RESOURCES}application.{rng.choice(EXTENSIONS) if self.has_yaml else 'properties'}")
        main["mp.messaging.outgoing.orders.connector"] = "smallrye-kafka"
        stems = [f"{folder}application" for folder in [RESOURCES, *rng.sample(self.FOLDERS, rng.choice([0, 1, 2]))]]
        for _ in range(rng.choice([0, 1, 2])):
            self.add_file(f"{rng.choice(stems)}.{self.extension()}")
        for _ in range(rng.choice([0, 0, 1, 2, 3])):
            self.add_file(f"{rng.choice(stems)}-{rng.choice(self.profiles)}.{self.extension()}")
        for suffix, share in [("", 0.25), ("-prod", 0.08)]:
            if self.chance(share):
                self.add_file(f"{self.MICROPROFILE}{suffix}.{self.extension() if self.chance(0.4) else 'properties'}")

        if self.chance(0.25):
            self.add_locations(main)
        if self.chance(0.2):
            self.any_document()["config_ordinal"] = rng.choice(["50", "252", "258", "270", "400"])
        self.choose_profiles(main)

        if self.chance(0.3 if self.has_placeholders else 0.08):
            self.add_variable(self.layout.variables)
        if self.chance(0.08):
            self.add_variable(self.add_dot_env())
        elif self.chance(0.03):
            self.add_dot_env()["QUARKUS_PROFILE"] = self.some_profiles()
        return self.layout

    def extension(self) -> str:
        return self.rng.choice(["properties", *EXTENSIONS])

    def add_file(self, path: str) -> Document:
        if path not in self.layout.documents:
            document = self.entry() if self.chance(0.8) else {"app.name": "shop"}
            for _ in range(self.rng.choice([0, 0, 0, 1, 2])):
                profiles = self.rng.choice([*self.profiles, "dev", self.listed_profiles])
                document |= {f"%{profiles}.{name}": value for name, value in self.entry().items()}
            self.layout.documents[path] = [document]
        return self.layout.documents[path][0]

    def add_locations(self, main: Document) -> None:
        rng = self.rng
        document = main if self.chance(0.6) else self.any_document()
        locations = []
        for stem in rng.sample(["kafka", "etc/tuning"], rng.choice([1, 1, 2])):
            extension = self.extension()
            locations.append(f"{stem}.{extension}")
            for folder in rng.sample([RESOURCES, ""], rng.choice([1, 1, 1, 2])):
                self.add_file(f"{folder}{stem}.{extension}")
                if self.chance(0.3):
                    self.add_file(f"{folder}{stem}-{rng.choice(self.profiles)}.{extension}")

        if self.chance(0.2):
            self.layout.variables["QUARKUS_CONFIG_LOCATIONS"] = ",".join(locations)
        else:
            document[rng.choice(["", "", "", "%prod."]) + "quarkus.config.locations"] = ",".join(locations)

    def choose_profiles(self, main: Document) -> None:
        choices = [
            ("quarkus.profile", self.some_profiles(), 0.35),
            ("quarkus.config.profile.parent", self.rng.choice(self.profiles), 0.2),
            ("%prod.quarkus.config.profile.parent", self.profiles[-1], 0.08),
        ]
        for name, profiles, share in choices:
            if self.chance(share):
                document = main if self.chance(0.7) else self.any_document()
                document[name] = profiles
        if self.chance(0.25):
            self.layout.variables["QUARKUS_PROFILE"] = self.some_profiles()
