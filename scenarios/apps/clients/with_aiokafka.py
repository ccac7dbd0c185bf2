"""Copies `in` to `out` with aiokafka. Its argument is at-least-once or transactions.

Even with transactions it promises only at least once, since the client does not fence offsets by the group's generation.
"""

from __future__ import annotations

import asyncio
import os
import sys
import traceback

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, ConsumerRecord
from aiokafka.errors import CommitFailedError


async def main() -> None:
    try:
        await copy()
    finally:
        # Closing a client after an error can block. The next start resumes at the committed offsets.
        traceback.print_exc()
        os._exit(1)


async def copy() -> None:
    transactional_id = {"at-least-once": None, "transactions": "copy-" + os.environ["INSTANCE"]}[sys.argv[1]]
    servers = os.environ["KAFKA_BOOTSTRAP_SERVERS"]
    producer = AIOKafkaProducer(bootstrap_servers=servers, enable_idempotence=True, transactional_id=transactional_id)
    consumer = AIOKafkaConsumer(
        "in",
        bootstrap_servers=servers,
        group_id="copy",
        enable_auto_commit=False,
        auto_offset_reset="earliest",
        isolation_level="read_committed",
    )
    await producer.start()
    await consumer.start()

    while True:
        fetched = await consumer.getmany(timeout_ms=1000)
        batch = [record for records in fetched.values() for record in records]
        offsets = {partition: records[-1].offset + 1 for partition, records in fetched.items() if records}
        if not batch:
            continue

        if transactional_id:
            await producer.begin_transaction()
            await write(batch, producer)
            await producer.send_offsets_to_transaction(offsets, "copy")
            await producer.commit_transaction()
        else:
            await write(batch, producer)
            try:
                await consumer.commit(offsets)
            except CommitFailedError as error:
                print("not committed:", error)


async def write(batch: list[ConsumerRecord], producer: AIOKafkaProducer) -> None:
    deliveries = [await producer.send("out", record.value, record.key) for record in batch]
    await asyncio.gather(*deliveries)


asyncio.run(main())
