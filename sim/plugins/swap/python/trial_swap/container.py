"""Patches Testcontainers' `KafkaContainer`.

The class stays the same object, and keeps its constructor and its `with_...` methods. It gets a new base class,
between itself and `DockerContainer`, whose `start` runs Trial. Subclasses therefore work too.
"""

from __future__ import annotations

import functools
import inspect
import re
from collections.abc import Callable
from types import FunctionType, ModuleType
from typing import Any, NoReturn

from . import notes, settings
from .binary import TrialError
from .cluster import Cluster
from .settings import WAY_OUT

ORIGINAL = "Testcontainers' KafkaContainer"
HOST = "127.0.0.1"
BROKER_PORT = 9092
# Tests wait for these lines of Kafka's log.
STARTED = ["[KafkaServer id=1] started (kafka.server.KafkaServer)", "Kafka Server started"]

# The names by which other containers would reach a stand-in on a Docker network.
_network_names: set[str] = set()


class Unsupported(TrialError, AttributeError):
    """A test needs a real container. As an `AttributeError`, it also gives `hasattr` the right answer."""


def _refuse(what: str) -> NoReturn:
    raise Unsupported(f"{what} cannot work, because Trial stands in for {ORIGINAL}. {WAY_OUT}")


def _warn(what: str) -> None:
    notes.say(f"warning: {what}. {WAY_OUT}", once=True)


def patch(module: ModuleType) -> None:
    """Patches the module's `KafkaContainer`, if it defines one and the swap is on."""
    kafka = vars(module).get("KafkaContainer")
    if kafka is None or kafka.__module__ != module.__name__ or issubclass(kafka, StandIn) or not settings.is_active():
        return
    if settings.binary() is None:
        notes.say(f"warning: trial-swap has no binary for {settings.PLATFORM}, so the tests use the original broker.", once=True)
        return

    docker = kafka.__base__
    code = getattr(docker.__init__, "__code__", None)
    if kafka.__bases__ != (docker,) or docker.__name__ != "DockerContainer" or "DockerClient" not in getattr(code, "co_names", ()):
        raise TrialError(f"Trial cannot stand in for the KafkaContainer of this release of Testcontainers. {WAY_OUT}")

    members = {
        "__init__": _without_docker(docker.__init__),
        # Releases before 4.9 return a port as a string.
        "_port_type": str if inspect.signature(docker.get_exposed_port).return_annotation in (str, "str") else int,
    }
    kafka.__bases__ = (type("StandInContainer", (StandIn, docker), members),)
    kafka.start = StandIn.start
    kafka.create_file = StandIn.create_file
    docker.start = _guarded(docker.start)


def _without_docker(constructor: FunctionType) -> FunctionType:
    """Copies the constructor with another `DockerClient`. Other containers, in other threads too, keep the real one."""
    names = {**constructor.__globals__, "DockerClient": _NoDocker}
    copy = FunctionType(constructor.__code__, names, constructor.__name__, constructor.__defaults__, constructor.__closure__)
    copy.__kwdefaults__ = constructor.__kwdefaults__
    return copy


def _guarded(start: Callable[..., Any]) -> Callable[..., Any]:
    """Wraps the start of real containers, so that none waits in vain for Kafka or replaces it unnoticed."""

    @functools.wraps(start)
    def guarded_start(container: Any, *args: object, **kwargs: object) -> Any:
        if isinstance(container, StandIn):
            _refuse("A direct call of DockerContainer.start()")

        wiring = f"{container.env} {container._command}"
        for name in _network_names:
            if address := re.search(rf"(?<![\w.-]){re.escape(name)}:\d+", wiring):
                _refuse(f"A connection from the container {container.image} to {address[0]}")

        if re.search(r"(^|/)(cp-kafka|cp-server|confluent-local|kafka|kafka-native|redpanda)([:@]|$)", container.image):
            notes.say(f"warning: {container.image} runs in Docker, because Trial stands in only for KafkaContainer.", once=True)
        return start(container, *args, **kwargs)

    return guarded_start


class StandIn:
    """The methods of `DockerContainer` that would use Docker. The rest of them use `_container`."""

    image: str
    env: dict[str, object]
    ports: dict[int | str, Any]
    _container: _Process | None
    _name: str | None
    _kwargs: dict[str, Any]
    _port_type: type

    def start(self, timeout: object = None) -> StandIn:
        binary = settings.binary()
        if binary is None:
            raise TrialError(f"Trial's binary is gone; set TRIAL to its path. {WAY_OUT}")
        if (protocol := getattr(self, "security_protocol", "PLAINTEXT")) != "PLAINTEXT":
            _refuse(f"security_protocol={protocol}")

        for hook in ("configure", "_configure"):
            getattr(self, hook, lambda: None)()
        notes.say(f"Trial stands in for {ORIGINAL}. {WAY_OUT}", once=True)
        self._warn_of_ignored_settings()

        description = {
            "original": ORIGINAL,
            "image": self.image,
            "ports": [self._fixed_port()],
            "env": {name: str(value) for name, value in self.env.items() if value is not None},
            "duplicates": settings.duplicates() or "off",
        }
        self._container = _Process(Cluster(binary, description), self._name)
        return self

    def stop(self, force: bool = True, delete_volume: bool = True) -> None:
        if self._container is not None:
            self._container.remove()

    def __del__(self) -> None:
        """Release 3 stops a container here. A cluster ends with the process anyway."""

    def get_container_host_ip(self) -> str:
        return HOST

    def get_exposed_port(self, port: int | str) -> Any:
        if self._container is None:
            raise TrialError("start the KafkaContainer before you ask for its port")
        if _number(port) not in self._listener_ports():
            _refuse(f"Port {port}, which is not one of Kafka's listeners,")
        return self._port_type(self._container.cluster.port)

    def get_container_info(self) -> NoReturn:
        _refuse("get_container_info()")

    def create_file(self, content: bytes, path: str) -> None:
        if path != getattr(self, "TC_START_SCRIPT", None):
            _warn(f"the file {path} in the KafkaContainer has no effect")

    def _listener_ports(self) -> list[int]:
        """The container's ports for Kafka's clients. Trial's one port stands for them all."""
        client_port = getattr(self, "port", None) or getattr(self, "port_to_expose", BROKER_PORT)
        listeners = re.findall(r"(\w+)://[^,]*:(\d+)", str(self.env.get("KAFKA_LISTENERS")))
        return [_number(client_port), *(int(port) for name, port in listeners if name != "CONTROLLER")]

    def _fixed_port(self) -> int:
        # Docker also takes a pair of an address and a port.
        bound = {_number(port): _number(host[-1] if isinstance(host, tuple) else host) for port, host in self.ports.items() if host}
        fixed = next((bound[port] for port in self._listener_ports() if port in bound), 0)
        for port, host in bound.items():
            if host != fixed:
                _warn(f"with_bind_ports({port}, {host}) has no effect, because Trial has one port, for Kafka's clients")
        return fixed

    def _warn_of_ignored_settings(self) -> None:
        ignored = {
            "with_command()": getattr(self, "_command", None),
            "with_volume_mapping()": getattr(self, "volumes", None),
            "with_copy_into_container()": getattr(self, "_transferable_specs", None),
            "entrypoint": self._kwargs.get("entrypoint"),
            "tc_start() of a subclass": sum("tc_start" in vars(base) for base in type(self).__mro__) > 1,
        }
        for setting, value in ignored.items():
            if value:
                _warn(f"{setting} has no effect on the KafkaContainer")

        if getattr(self, "_network", None) or self._kwargs.get("network") or self._kwargs.get("network_mode"):
            _warn("the KafkaContainer is on no Docker network, so other containers cannot reach it")
            names = [self._name, self._kwargs.get("hostname"), *(getattr(self, "_network_aliases", None) or [])]
            _network_names.update(name for name in names if name and name != "localhost")


def _number(port: int | str) -> int:
    return int(str(port).removesuffix("/tcp"))


class _NoDocker:
    """Takes the place of Docker's client."""

    def __init__(self, **options: object) -> None:
        pass

    def __getattr__(self, name: str) -> NoReturn:
        _refuse(f"get_docker_client().{name}")


class _Process:
    """Takes the place of Docker's container object."""

    def __init__(self, cluster: Cluster, name: str | None) -> None:
        self.cluster = cluster
        self.id = self.short_id = f"trial-{cluster.port}"
        self.name = name or self.id

    @property
    def status(self) -> str:
        return "running" if self.cluster.is_running else "exited"

    def reload(self) -> None:
        pass

    def logs(self, stdout: bool = True, **options: object) -> Any:
        lines = [f"{line}\n".encode() for line in STARTED + self.cluster.output if stdout]
        return iter(lines) if options.get("stream") else b"".join(lines)

    def remove(self, **options: object) -> None:
        self.cluster.stop()

    def __getattr__(self, name: str) -> NoReturn:
        _refuse("exec() in the container" if name == "exec_run" else f"`{name}` of Docker's container")
