"""The tests that ./measure times under pytest."""

import os
import subprocess

import pytest
from confluent_kafka import Consumer, Producer
from testcontainers.kafka import KafkaContainer

SIZE = int(os.environ["SIZE"])
RECORDS = 1_000
PATIENCE_S = 60
repeated = pytest.mark.parametrize("_number", range(SIZE))


def write_and_read(addresses):
    producer = Producer({"bootstrap.servers": addresses})
    for number in range(RECORDS):
        producer.produce("orders", str(number))
    assert producer.flush(PATIENCE_S) == 0

    consumer = Consumer({"bootstrap.servers": addresses, "group.id": "g", "auto.offset.reset": "earliest"})
    consumer.subscribe(["orders"])
    assert len(consumer.consume(RECORDS, PATIENCE_S)) == RECORDS
    consumer.close()


@repeated
def test_command(_number):
    command = [os.environ["TRIAL"], "serve", "--listen", "127.0.0.1:0", "--exit-with-stdin"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as server:
        write_and_read(server.stdout.readline().strip().removeprefix("bootstrap.servers="))
        server.communicate()


@repeated
def test_fixture(_number, trial_cluster):
    write_and_read(trial_cluster.bootstrap_servers)


@repeated
def test_swap(_number):
    with KafkaContainer() as kafka:
        write_and_read(kafka.get_bootstrap_server())


def test_application(trial):
    trial.test(["python", os.environ["PIPELINE"]], in_topic="in", out_topic="out", records=SIZE)
