"""Builds clients of each library. Their broker is a socket that only reads the client id of the first request."""

import asyncio
import json
import os
import socket
import threading
from contextlib import suppress
from pathlib import Path
from unittest import mock

import aiokafka
import confluent_kafka
import kafka
import pytest

FOLDER = Path(os.environ["TRIAL_OBSERVE"])
SECRET = "hunter2"


class Broker:
    def __init__(self):
        self._socket = socket.create_server(("127.0.0.1", 0))
        self._socket.settimeout(30)
        self.address = f"127.0.0.1:{self._socket.getsockname()[1]}"

    def client_id(self):
        with self._socket, self._socket.accept()[0] as connection, connection.makefile("rb") as request:
            length = int.from_bytes(request.read(14)[12:], "big")
            return request.read(length).decode()


@pytest.fixture
def built():
    """Returns a function that lists the lines of this test."""
    file = FOLDER / f"built-{os.getpid()}.ndjson"
    start = file.stat().st_size if file.exists() else 0
    yield lambda: [json.loads(line) for line in file.read_bytes()[start:].splitlines()]
    assert SECRET not in file.read_text()


def origin(line):
    frame = line["stacks"]["client"][0]
    assert frame["file"] == __file__
    return Path(__file__).read_text().splitlines()[frame["line"] - 1]


def test_confluent_tags_the_id_on_the_wire(built):
    broker = Broker()
    config = {"bootstrap.servers": broker.address, "client.id": "shop", "sasl.password": SECRET, "acks": -1}
    before = dict(config)
    producer = confluent_kafka.Producer(config, retries=0)

    [line] = built()
    assert broker.client_id() == f"shop~trial~{line['tag']}"
    assert (line["kind"], line["library"], line["settings"]) == ("producer", "librdkafka", {"acks": "all", "retries": "0"})
    assert sorted(line["given"]) == ["acks", "retries"]
    assert "confluent_kafka.Producer(" in origin(line)
    assert config == before
    assert isinstance(producer, confluent_kafka.cimpl.Producer)


def test_confluents_subclasses_are_reported_once(built):
    class Orders(confluent_kafka.DeserializingConsumer):
        pass

    config = {"group.id": "Shop", "enable.auto.commit": False, "default.topic.config": {"auto.offset.reset": "smallest"}}
    consumer = Orders(config)
    consumer.close()
    with mock.patch("confluent_kafka.Consumer", autospec=True):
        confluent_kafka.Consumer(config).poll()

    [line] = built()
    assert line["settings"] == {"group.id": "Shop", "enable.auto.commit": "false", "auto.offset.reset": "earliest"}
    assert "Orders(config)" in origin(line)
    assert isinstance(consumer, confluent_kafka.Consumer)


def test_a_failed_report_does_not_reach_the_application(built):
    with mock.patch("os.open", side_effect=PermissionError):
        confluent_kafka.Producer({"client.id": "unreported"})
    confluent_kafka.Producer({"retries": 3})
    assert [line["settings"] for line in built()] == [{"retries": "3"}]


def test_kafka_python_reports_effective_settings(built):
    from testcontainers.kafka import KafkaContainer

    with KafkaContainer() as container:
        servers = container.get_bootstrap_server()
        consumer = kafka.KafkaConsumer(bootstrap_servers=servers, client_id="shop", group_id="g", sasl_plain_password=SECRET)
        consumer.close()
        kafka.KafkaProducer(bootstrap_servers=servers, acks="all", retries=float("inf")).close()

    reader, writer = built()
    assert reader["settings"] == {"group.id": "g", "enable.auto.commit": "true", "auto.offset.reset": "latest"}
    assert (reader["library"], reader["given"], consumer.config["client_id"]) == ("kafka-python", ["group.id"], "shop")
    assert (writer["settings"]["acks"], writer["settings"]["retries"]) == ("all", "2147483647")
    assert "KafkaProducer(" in origin(writer)


def test_kafka_python_tags_its_default_id():
    def connect():
        with suppress(kafka.errors.KafkaError):
            kafka.KafkaConsumer(bootstrap_servers=broker.address)

    broker = Broker()
    threading.Thread(target=connect, daemon=True).start()
    assert broker.client_id().startswith(f"kafka-python-{kafka.__version__}~trial~")


def test_aiokafka_reports_defaults_and_tags_the_id(built):
    async def connect():
        aiokafka.AIOKafkaConsumer(auto_offset_reset="earliest")._closed = True
        producer = aiokafka.AIOKafkaProducer(bootstrap_servers=broker.address, transactional_id="t")
        client_id, _ = await asyncio.gather(asyncio.to_thread(broker.client_id), producer.start(), return_exceptions=True)
        await producer.stop()
        return client_id

    broker = Broker()
    client_id = asyncio.run(connect())

    reader, writer = built()
    assert reader["settings"] == {"enable.auto.commit": "true", "auto.offset.reset": "earliest"}
    assert (reader["library"], reader["given"]) == ("aiokafka", ["auto.offset.reset"])
    assert writer["settings"] == {"acks": "all", "enable.idempotence": "true"}
    assert client_id == f"aiokafka-producer-1~trial~{writer['tag']}"


def test_the_duplicate_search_gets_the_plain_id(built):
    from trial_swap import clients, cluster

    clients.watch()
    with mock.patch.object(cluster, "running", [mock.Mock()]) as running:
        confluent_kafka.Producer({"client.id": "once", "retries": 0})

    running[0].describe_producer.assert_called_once_with("once", retries=False)
    [line] = built()
    assert "confluent_kafka.Producer(" in origin(line)
