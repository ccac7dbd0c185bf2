"""Turns orders into invoices at least once, both in Avro, with the mistake that its argument names."""

import json
import os
import sys

from confluent_kafka import Consumer, Producer
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.serialization import MessageField, SerializationContext

MISTAKE = sys.argv[1]
SERVERS = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"]}
INVOICE = {"type": "record", "name": "Invoice", "fields": [{"name": "id", "type": "long"}, {"name": "to", "type": "string"}]}

registry = SchemaRegistryClient({"url": os.environ["SCHEMA_REGISTRY_URL"]})
read = AvroDeserializer(registry)
write = AvroSerializer(registry, json.dumps(INVOICE))


def invoice(value):
    order = read(value, SerializationContext("in", MessageField.VALUE))
    value = write({"id": order["id"], "to": f"Dear {order['customer']}"}, SerializationContext("out", MessageField.VALUE))
    if order["id"] == 2 and MISTAKE == "cuts-short":
        return value[:-2]
    if order["id"] == 2 and MISTAKE == "unknown-id":
        return b"\0\0\0\0\x63" + value[5:]
    return value


producer = Producer(SERVERS | {"enable.idempotence": True})
consumer = Consumer(SERVERS | {"group.id": "invoices", "auto.offset.reset": "earliest", "enable.auto.commit": False})
consumer.subscribe(["in"])

while True:
    batch = [message for message in consumer.consume(100, 0.2) if not message.error()]
    if batch and MISTAKE == "commits-first":
        consumer.commit(asynchronous=False)
    for message in batch:
        producer.produce("out", invoice(message.value()), message.key())
    producer.flush()
    if batch and MISTAKE != "commits-first":
        consumer.commit(asynchronous=False)
