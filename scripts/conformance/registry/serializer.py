"""The serializers of confluent-kafka, as exchange.py calls them."""

import base64
import json
import os
import sys
import tempfile
from pathlib import Path
from typing import Any

from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory
from grpc_tools import protoc


def client() -> SchemaRegistryClient:
    """Returns a client with empty caches, as another process would have."""
    return SchemaRegistryClient({"url": os.environ["SCHEMA_REGISTRY_URL"]})


def message_class(source: str) -> Any:
    """Compiles the first message of a .proto file."""
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "order.proto").write_text(source)
        assert protoc.main(["protoc", f"-I{folder}", f"-o{folder}/out", "order.proto"]) == 0
        file = descriptor_pb2.FileDescriptorSet.FromString(Path(folder, "out").read_bytes()).file[0]
    return first_message(file)


def registered_class(schema_id: int) -> Any:
    """As in Confluent's registry, the text of a registered descriptor spells out its maps, which protoc refuses."""
    text = client().get_schema(schema_id).schema_str
    if "map_entry" not in text:
        return message_class(text)
    serialized = client().get_schema(schema_id, fmt="serialized").schema_str
    return first_message(descriptor_pb2.FileDescriptorProto.FromString(base64.b64decode(serialized)))


def first_message(file: Any) -> Any:
    pool = descriptor_pool.DescriptorPool()
    pool.Add(file)
    return message_factory.GetMessageClass(pool.FindFileByName(file.name).message_types_by_name[file.message_type[0].name])


def write(kind: str, context: SerializationContext, schema: str, row: Any) -> bytes:
    if kind == "PROTOBUF":
        message = message_class(schema)
        return ProtobufSerializer(message, client())(json_format.ParseDict(row, message()), context)
    return (AvroSerializer(client(), schema) if kind == "AVRO" else JSONSerializer(schema, client()))(row, context)


def read(kind: str, context: SerializationContext, value: bytes) -> Any:
    if kind == "PROTOBUF":
        message = registered_class(int.from_bytes(value[1:5], "big"))
        return json_format.MessageToDict(ProtobufDeserializer(message, schema_registry_client=client())(value, context))
    if kind == "JSON":
        return JSONDeserializer(None, schema_registry_client=client())(value, context)
    return AvroDeserializer(client())(value, context)


if __name__ == "__main__":
    action, kind, topic = sys.argv[1:]
    context = SerializationContext(topic, MessageField.VALUE)
    if action == "write":
        print(write(kind, context, **json.load(sys.stdin)).hex())
    else:
        print(json.dumps(read(kind, context, bytes.fromhex(sys.stdin.read()))))
