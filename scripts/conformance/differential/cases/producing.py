"""Produce, with plain, idempotent and transactional batches."""

from batches import CONTROL, GZIP, LOG_APPEND_TIME, THEN, ZSTD, batch, old_message
from probe import Probe, Topic, case
from protocol import release
from steps import Producer, produce, record_log

FUTURE = 9_000_000_000_000


@case("Produce")
def routing(p):
    topic = p.topic(replicas=[[1, 2]])
    p.check("acks=all", **produce(topic, batch()))
    if p.version < 3 and release() >= (4, 0):
        return  # offered, but not served
    p.check("acks=1", **produce(topic, batch(), acks=1))
    p.check("acks=2", **produce(topic, batch(), acks=2))
    p.check("no topics", acks=1)
    p.check("follower", node=2, **produce(topic, batch()))
    p.check("no replica", node=3, **produce(topic, batch()))
    p.check("unknown topic", **produce(p.missing, batch()))
    p.check("unknown partition", **produce(topic, batch(), 7))
    p.check("negative partition", **produce(topic, batch(), -1))
    internal = p.call("Metadata", topics=[{"name": "__consumer_offsets"}])["topics"][0]
    p.check("internal topic", **produce(Topic(internal["name"], internal["topicId"]), batch()))
    for label, target in (("after acks=0", topic), ("after a refusal with acks=0", p.missing)):
        connection = p.connect()
        connection.send(p.api, p.version, produce(target, batch(), acks=0))
        p.record(label, connection.ask(p.api, p.version, produce(topic, batch())))


@case("Produce")
def old_formats(p: Probe) -> None:
    if p.version < 3:
        topic = p.topic()
        p.check("zstd", **produce(topic, batch(attributes=ZSTD)))
        p.check("magic 0", **produce(topic, old_message()))


@case("Produce", since=3)
def batches(p):
    topic, unchecked, two = p.topic(), p.topic("unchecked"), (THEN, THEN + 1)
    for label, records in {
        "gzip": batch(two, attributes=GZIP),
        "zstd": batch(attributes=ZSTD),
        "nulls": batch(key=None, value=None),
        "no timestamp": batch([-1]),
    }.items():
        p.check(label, **produce(topic, records))
    record_log(p, "log", topic)
    for label, records in {
        # Null records are left out: Kafka never answers them.
        "empty": b"",
        "cut short": batch()[:-3],
        "cut in the header": batch()[:10],
        "wrong checksum": batch()[:-2] + b"X\0",
        "two batches": batch() + batch(),
        "base offset": batch(base_offset=5),
        "magic 1": batch(magic=1),
        "magic 3": batch(magic=3),
        "unknown codec": batch(attributes=6),
        "control batch": batch(attributes=CONTROL),
        "count of zero": batch(count=0),
        "count differs from offsets": batch(two, lastOffsetDelta=5),
        "negative last offset": batch(lastOffsetDelta=-1),
        "producer without sequence": batch(producerId=5_000_000, producerEpoch=0),
        "far future": batch([THEN, FUTURE]),
        "log append time": batch(attributes=LOG_APPEND_TIME),
        "bytes after the batch": batch() + b"\0\0\0",
        "gap in the records' offsets": batch(two, offset_step=2, attributes=GZIP),
    }.items():
        p.check(label, arbitrary=["baseOffset"], **produce(unchecked, records))
    # Trial stores the batch with the gap, and its final audit would rightly fail to read it.
    p.prepare("DeleteTopics", topics=[{"name": unchecked.name}], timeoutMs=30_000)


@case("Produce", since=3)
def topic_configs(p):
    strict = {"cleanup.policy": "compact", "max.message.bytes": "200"}
    compacted, recent = (
        p.topic("compacted", configs=strict),
        p.topic("recent", configs={"message.timestamp.before.max.ms": "1000"}),
    )
    stamped = p.topic("stamped", configs={"message.timestamp.type": "LogAppendTime", "compression.type": "gzip"})
    p.check("too large", **produce(compacted, batch(value=bytes(300))))
    p.check("no key", **produce(compacted, batch([THEN, THEN], key=None)))
    p.check("too old", **produce(recent, batch()))
    p.check("stamped and compressed", **produce(stamped, batch()))
    record_log(p, "log", stamped)


@case("Produce", since=3)
def idempotence(p):
    topic = p.topic()
    producer = p.prepare("InitProducerId", transactionalId=None)["producerId"]
    for label, epoch, sequence in [
        ("first", 0, 0),
        ("second", 0, 1),
        ("duplicate", 0, 0),
        ("gap", 0, 5),
        ("new epoch, not from zero", 1, 2),
        ("new epoch", 1, 0),
        ("old epoch", 0, 2),
    ]:
        p.check(label, **produce(topic, batch(producerId=producer, producerEpoch=epoch, baseSequence=sequence)))
    stranger = p.prepare("InitProducerId", transactionalId=None)["producerId"]
    p.check("new producer, not from zero", **produce(topic, batch(producerId=stranger, producerEpoch=0, baseSequence=9)))


@case("Produce", since=3)
def transactional(p):
    topic, other, producer = p.topic(), p.topic("other"), Producer(p)

    def send(label, target=topic, name=producer.name, **header):
        p.check(label, node=1, **produce(target, producer.batch(**header), transactionalId=name))

    send("no transactional ID", name=None)
    send("unknown transactional ID", name=p.name("unknown"))
    send("fenced by the coordinator", producerEpoch=0)
    send("partition not added, not from zero", other, baseSequence=3)
    send("partition not added", other)
    producer.add(topic)
    send("added")
    send("fenced by the leader", producerEpoch=0, baseSequence=1)
    send("plain batch in a transaction", attributes=0, baseSequence=1)
    p.record("state", producer.state())
    producer.end(True)
