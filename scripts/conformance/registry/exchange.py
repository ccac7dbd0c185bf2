"""Has a real serializer read the bytes that Trial writes, and the reverse.

Usage: exchange.py NAME COMMAND...
`COMMAND write FORMAT TOPIC` turns {"schema": ..., "row": ...} into hexadecimal bytes, and `read` turns those into JSON.
"""

import json
import os
import subprocess
import sys
from pathlib import Path
from typing import Any

from confluent_kafka import Consumer, Producer, TopicPartition

from case_table import Table

NAME, *SERIALIZER = sys.argv[1:]
SERVERS = {"bootstrap.servers": os.environ["BOOTSTRAP"]}
FORMATS = {"AVRO": ("AVRO", "order.avsc"), "JSON": ("JSON_SR", "order.schema.json"), "PROTOBUF": ("PROTOBUF", "order.proto")}

ROW = {"id": 7, "total": -5_000_000_000, "price": 1.5, "paid": True, "note": "größe 🎁"}
ROW |= {"tags": ["a", "b"], "counts": {"x": -1}, "address": {"city": "Ulm"}}
COLUMNS = """id INT, total BIGINT, price DOUBLE, paid BOOLEAN, note STRING,
    tags ARRAY<STRING>, counts MAP<STRING, INT>, address STRUCT<city STRING>"""
VALUES = "VALUES (7, -5000000000, 1.5, TRUE, 'größe 🎁', ARRAY['a', 'b'], MAP('x' := -1), STRUCT({} := 'Ulm'))"
table = Table()


def run(command: list[str], stdin: str = "") -> str:
    ran = subprocess.run(command, input=stdin, capture_output=True, text=True, check=False)
    assert ran.returncode == 0, ran.stderr[-500:]
    return ran.stdout


def sql(statements: str) -> str:
    cluster = ["--bootstrap", os.environ["BOOTSTRAP"], "--registry", os.environ["SCHEMA_REGISTRY_URL"]]
    return run([os.environ["TRIAL"], "sql", *cluster, "--json", "-e", f"SET 'auto.offset.reset' = 'earliest'; {statements}"])


def plain(value: Any) -> Any:
    """Removes what differs between right readers: letter case, the tags of unions, and long numbers as text."""
    match value:
        case [{"key": _, "value": _}, *_]:
            return {plain(entry["key"]): plain(entry["value"]) for entry in value}
        case list():
            return [plain(item) for item in value]
        case dict() if len(value) == 1 and any(tag in ("array", "map") or "." in tag for tag in value):
            return plain(*value.values())
        case dict():
            return {name.lower(): plain(field) for name, field in value.items()}
        case str() if value.lstrip("-").isdigit():
            return int(value)
    return value


def expect_row(found: Any) -> None:
    assert plain(found) == ROW, found


def fetch(topic: str, offset: int) -> bytes:
    consumer = Consumer(SERVERS | {"group.id": topic})
    consumer.assign([TopicPartition(topic, 0, offset)])
    value = consumer.consume(1, 30)[0].value()
    consumer.close()
    return value


for kind, (sql_format, file) in FORMATS.items():
    ours, theirs = (f"{way}-{NAME}-{kind}" for way in ("to", "from"))
    source = f"kafka_topic = '{theirs}', value_format = '{sql_format}'"
    source += ", value_schema_full_name = 'exchange.Order'" if kind == "PROTOBUF" else ""

    @table.case(f"{NAME} {kind}: reads an INSERT in Trial's schema")
    def reads_ours() -> None:
        properties = f"kafka_topic = '{ours}', value_format = '{sql_format}', partitions = 1"
        sql(f"CREATE STREAM s ({COLUMNS}) WITH ({properties}); INSERT INTO s {VALUES.format('city')};")
        expect_row(json.loads(run([*SERIALIZER, "read", kind, ours], fetch(ours, 0).hex())))

    @table.case(f"{NAME} {kind}: is read by SELECT")
    def is_selected() -> None:
        task = {"schema": (Path(__file__).parent / "exchange" / file).read_text(), "row": ROW}
        producer = Producer(SERVERS)
        producer.produce(theirs, bytes.fromhex(run([*SERIALIZER, "write", kind, theirs], json.dumps(task))), partition=0)
        assert producer.flush(30) == 0
        expect_row(json.loads(sql(f"CREATE STREAM s WITH ({source}); SELECT * FROM s EMIT CHANGES LIMIT 1;")))

    @table.case(f"{NAME} {kind}: is read by PRINT")
    def is_printed() -> None:
        expect_row(json.loads(json.loads(sql(f"PRINT '{theirs}' FROM BEGINNING LIMIT 1;"))["VALUE"]))

    if "DATA_DIR" in os.environ:

        @table.case(f"{NAME} {kind}: is read by log dump")
        def is_dumped() -> None:
            segment = max(Path(os.environ["DATA_DIR"]).glob(f"*/{theirs}-0/*.log"), key=lambda file: file.stat().st_size)
            for flags in (["--print-data-log"], ["--registry", os.environ["SCHEMA_REGISTRY_URL"]]):
                dumped = run([os.environ["TRIAL"], "log", "dump", *flags, str(segment)])
                expect_row(json.loads(dumped.split(" payload: ")[1]))

    @table.case(f"{NAME} {kind}: reads an INSERT in its own schema")
    def reads_its_own() -> None:
        schema_id = int.from_bytes(fetch(theirs, 0)[1:5], "big")
        sql(f"CREATE STREAM s WITH ({source}, value_schema_id = {schema_id}); INSERT INTO s {VALUES.format('`city`')};")
        expect_row(json.loads(run([*SERIALIZER, "read", kind, theirs], fetch(theirs, 1).hex())))


sys.exit(table.failed)
