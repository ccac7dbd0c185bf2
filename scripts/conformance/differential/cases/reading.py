"""APIs that a partition's leader answers from its log."""

from batches import THEN, ZSTD, batch
from probe import Probe, case
from steps import Producer, fetch, fill, partition_of


def filled(p):
    """Returns a topic with the offsets 0 to 4 in partition 0, and an empty partition 1."""
    topic = p.topic(replicas=[[1, 2], [1, 2]])
    fill(p, topic, batch([THEN, THEN + 10]), batch([THEN + 20, THEN + 50, THEN + 30]))
    return topic


def misrouted(p, topic, request):
    """Sends `request(topic, partition)` where nobody can serve it."""
    p.check("no replica", node=3, **request(topic, 0))
    p.check("unknown topic", **request(p.missing, 0))
    p.check("unknown partition", **request(topic, 7))
    p.check("negative partition", **request(topic, -1))
    p.check("no topics")


@case("Fetch")
def records(p):
    topic = filled(p)
    for offset in (0, 3, 5, 6, -1):
        p.check(f"offset {offset}", **fetch(topic, fetchOffset=offset))
    p.check("two partitions", **fetch(topic, 0, 1))
    p.check("partition twice", **fetch(topic, 0, 0))
    p.check("read_committed", isolationLevel=1, **fetch(topic, 0, 1))
    p.check("wait in vain", maxWaitMs=20, minBytes=1, **fetch(topic, 1))
    for limit in (0, 1, 120):
        p.check(f"partition limit {limit}", **fetch(topic, partitionMaxBytes=limit))
        p.check(f"total limit {limit}", maxBytes=limit, **fetch(topic))
    p.check("newer leader epoch", **fetch(topic, currentLeaderEpoch=3))
    p.check("older leader epoch", **fetch(topic, currentLeaderEpoch=-2))
    p.check("diverged", **fetch(topic, fetchOffset=9, lastFetchedEpoch=0))
    p.check("unknown last epoch", **fetch(topic, fetchOffset=2, lastFetchedEpoch=4))
    p.check("follower", node=2, **fetch(topic, 1))
    p.check("from a broker that is no replica", replicaId=3, replicaState={"replicaId": 3}, **fetch(topic))
    p.check("unknown isolation level", isolationLevel=5, **fetch(topic))
    misrouted(p, topic, fetch)
    fill(p, topic, batch(attributes=ZSTD), partition=1)
    p.check("zstd batch", **fetch(topic, 1))
    p.check("zstd topic", **fetch(p.topic("zstd", configs={"compression.type": "zstd"})))


@case("Fetch", since=7)
def sessions(p):
    topic = p.topic(replicas=[[1], [1]])
    session = p.check("open", ["sessionId"], sessionEpoch=0, **fetch(topic, 0, 1))["sessionId"]

    def send(label, epoch, **fields):
        answer = p.ask(sessionId=session, sessionEpoch=epoch, **fields)
        p.record(label, answer | {"sessionId": "same" if answer["sessionId"] == session else answer["sessionId"]})

    send("no news", 1)
    fill(p, topic, batch())
    send("news", 2)
    send("wrong epoch", 9)
    send("forget", 3, forgottenTopicsData=[{"topic": topic.name, "topicId": topic.id, "partitions": [0]}])
    send("add an unknown topic", 4, **fetch(p.missing))
    send("close", -1)
    send("closed", 5)


@case("Fetch", "ListOffsets")
def isolation(p):
    topic, producer = p.topic(), Producer(p)
    for sequence, committed in enumerate([False, True]):
        producer.write(topic, sequence)
        producer.end(committed)
    producer.write(topic, 2)
    for level in (0, 1):
        request = fetch(topic) if p.api == "Fetch" else partition_of(topic, timestamp=-1)
        p.check(f"level {level}", node=1, replicaId=-1, isolationLevel=level, **request)
    producer.end(False)


@case("ListOffsets")
def timestamps(p):
    def request(topic, index=0, timestamp=-1, **fields):
        return dict(partition_of(topic, index, timestamp=timestamp, **fields), replicaId=-1)

    topic = filled(p)
    for timestamp in (-1, -2, -3, -4, -5, -6, 0, THEN + 25, THEN + 99):
        p.check(f"at {timestamp}", **request(topic, 0, timestamp))
        p.check(f"empty, at {timestamp}", **request(topic, 1, timestamp))
    p.check("partition twice", replicaId=-1, topics=request(topic)["topics"] * 2)
    p.check("newer leader epoch", **request(topic, currentLeaderEpoch=3))
    p.check("follower", node=2, **request(topic))
    p.check("follower, for debugging", node=2, **request(topic) | {"replicaId": -2})
    misrouted(p, topic, request)


@case("ListOffsets")
def segments(p: Probe) -> None:
    if p.version > 0:
        return
    topic = p.topic(configs={"segment.ms": "1000"})
    fill(p, topic, *(batch([THEN + 5000 * step] * 2) for step in range(3)))
    for start in (0, 1):
        p.prepare("DeleteRecords", timeoutMs=30_000, **partition_of(topic, offset=start))
        for timestamp in (-1, -2, 0, 9 * THEN):
            for count in (-1, 0, 2, 9):
                request = partition_of(topic, timestamp=timestamp, maxNumOffsets=count)
                p.check(f"{count} before {timestamp}, from {start}", replicaId=-1, **request)


@case("OffsetForLeaderEpoch")
def epochs(p):
    def request(topic, index=0, **fields):
        return {"topics": [{"topic": topic.name, "partitions": [dict(fields, partition=index)]}]}

    topic = filled(p)
    for epoch in (-1, 0, 1):
        p.check(f"epoch {epoch}", **request(topic, leaderEpoch=epoch))
    p.check("empty", **request(topic, 1))
    p.check("newer leader epoch", **request(topic, currentLeaderEpoch=3))
    p.check("follower", node=2, **request(topic))
    misrouted(p, topic, request)


@case("DeleteRecords")
def deletion(p):
    def request(topic, index=0, offset=0):
        return dict(partition_of(topic, index, offset=offset), timeoutMs=30_000)

    topic = filled(p)
    for offset in (3, 1, 9, -2, -1):
        p.check(f"before {offset}", **request(topic, offset=offset))
        p.record(f"fetch after {offset}", p.call("Fetch", **fetch(topic, fetchOffset=3)))
    p.check("compacted", **request(p.topic("compacted", configs={"cleanup.policy": "compact"})))
    p.check("internal topic", topics=[{"name": "__consumer_offsets", "partitions": [{}]}])
    p.check("follower", node=2, **request(topic))
    misrouted(p, topic, request)


@case("DescribeProducers")
def producers(p):
    def request(topic, index=0):
        return {"topics": [{"name": topic.name, "partitionIndexes": [index]}]}

    topic, producer = filled(p), Producer(p)
    p.node = 1
    p.check("none", **request(topic))
    producer.write(topic)
    p.check("in a transaction", **request(topic))
    producer.end(True)
    p.check("after it", **request(topic))
    p.check("follower", node=2, **request(topic))
    p.check("invalid name", topics=[{"name": "a b", "partitionIndexes": [0]}])
    misrouted(p, topic, request)


@case("DescribeLogDirs")
def directories(p):
    def request(topic, index=0):
        return {"topics": [{"topic": topic.name, "partitions": [index]}], "arbitrary": ["totalBytes", "usableBytes"]}

    topic = filled(p)
    p.check("leader", **request(topic))
    p.check("follower", node=2, **request(topic))
    misrouted(p, topic, request)
