"""Copies `in` to `out` exactly once. Every tenth record fails at first, and waits for a minute in the topic `retry`."""

import argparse
import json
import time

from confluent_kafka import Message, TopicPartition
from stage import Stage

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("--mistake", choices=["wait-in-memory"])
MISTAKE = parser.parse_args().mistake
DELAY_SECONDS = 60


def main() -> None:
    stage = Stage("retry", ["in", "retry"])
    paused: dict[int, float] = {}
    in_memory: list[Message] = []

    for batch in stage.batches():
        ready, done = [], []
        for message in batch:
            if message.topic() == "retry" and message.partition() in paused:
                continue
            if message.topic() == "in" or due(message) <= time.time():
                ready.append(message)
                done.append(message)
            elif MISTAKE:
                in_memory.append(message)
                done.append(message)
            else:
                # The record stays in the topic, uncommitted, and is fetched again when it is due.
                place = TopicPartition("retry", message.partition(), message.offset())
                stage.consumer.pause([place])
                stage.consumer.seek(place)
                paused[message.partition()] = due(message)

        while in_memory and due(in_memory[0]) <= time.time():
            ready.append(in_memory.pop(0))
        if ready or done:
            stage.write([(destination(message), message.key(), message.value()) for message in ready], done)

        for partition in [partition for partition, until in paused.items() if until <= time.time()]:
            stage.consumer.resume([TopicPartition("retry", partition)])
            del paused[partition]


def due(message: Message) -> float:
    return message.timestamp()[1] / 1000 + DELAY_SECONDS


def destination(message: Message) -> str:
    return "retry" if message.topic() == "in" and json.loads(message.value())["id"] % 10 == 0 else "out"


if __name__ == "__main__":
    main()
