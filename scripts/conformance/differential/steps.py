"""Requests and set-up that several cases share."""

import struct

from batches import TRANSACTIONAL, batch
from cluster import until
from probe import GROUP, TRANSACTION, Probe, named
from protocol import Codec, release

# Long enough that no session or transaction ends by itself during a case.
LONG_MS = 60_000
GROUP_RESOURCE = 32


def produce(topic, records, partition=0, **fields):
    data = {"name": topic.name, "topicId": topic.id, "partitionData": [{"index": partition, "records": records}]}
    return {"acks": -1, "timeoutMs": 30_000, "topicData": [data]} | fields


def fetch(topic, *indexes, **partition):
    partitions = [{"partition": index, "partitionMaxBytes": 100_000} | partition for index in indexes or [0]]
    return {"topics": [{"topic": topic.name, "topicId": topic.id, "partitions": partitions}]}


def partition_of(topic, index=0, **fields):
    return {"topics": [{"name": topic.name, "topicId": topic.id, "partitions": [dict(fields, partitionIndex=index)]}]}


def fill(p, topic, *batches, partition=0):
    for records in batches:
        p.prepare("Produce", node=1, **produce(topic, records, partition))


def record_log(p, label, topic):
    p.record(label, p.call("Fetch", node=1, isolationLevel=1, **fetch(topic)))


def record_offsets(p, label, group):
    p.record(label, p.call("OffsetFetch", version=7, groupId=group, topics=None, requireStable=True))


def commit(p, group, topic, index=0, **member):
    offset = partition_of(topic, index, committedOffset=5, committedLeaderEpoch=0, committedMetadata="note")
    p.prepare("OffsetCommit", version=9, groupId=group, **offset, **member)


def embedded(name, **fields):
    return struct.pack(">h", 1) + Codec(name, 1).encode(dict(fields, userData=None))


def join(group, topics=(), **fields):
    protocols = [{"name": "range", "metadata": embedded("ConsumerProtocolSubscription", topics=topics)}]
    timeouts = {"sessionTimeoutMs": LONG_MS, "rebalanceTimeoutMs": LONG_MS}
    return {"groupId": group, "protocolType": "consumer", "protocols": protocols} | timeouts | fields


def classic_member(p, word="classic", synced=True, instance=None, **fields):
    """Starts a classic group with one member. Returns the fields that identify the member."""
    p.use_coordinator(GROUP)
    joined = p.prepare("JoinGroup", version=5 if instance else 3, **join(p.name(word), groupInstanceId=instance, **fields))
    member = {"groupId": p.name(word), "memberId": joined["memberId"], "generationId": joined["generationId"]}
    p.flattener.text(member["memberId"])
    if synced:
        assignment = {"memberId": member["memberId"], "assignment": embedded("ConsumerProtocolAssignment")}
        p.prepare("SyncGroup", version=3, assignments=[assignment], **member)
    return member


def start_rebalance(p, group):
    """Lets another member join. Returns the connection on which it waits for the answer."""
    connection = p.connect()
    connection.send("JoinGroup", 3, join(group))
    until(lambda: p.call("DescribeGroups", groups=[group])["groups"][0]["groupState"] == "PreparingRebalance")
    return connection


def first_heartbeat(group, topic, **fields):
    subscription = {"rebalanceTimeoutMs": LONG_MS, "subscribedTopicNames": [topic.name], "topicPartitions": []}
    return {"groupId": group, "memberId": "first"} | subscription | fields


def assign_every(p: Probe, group: str, interval_ms: int) -> None:
    """Sets a KIP-848 group's assignment interval, so that no answer depends on the speed of the machine."""
    if release() >= (4, 3):
        configs = named({"consumer.assignment.interval.ms": str(interval_ms)})
        p.prepare("IncrementalAlterConfigs", resources=[{"resourceType": GROUP_RESOURCE, "resourceName": group, "configs": configs}])


def consumer_member(p, topic, word="consumer", **fields):
    """Starts a KIP-848 group with one member. Returns the same fields as `classic_member`."""
    p.use_coordinator(GROUP)
    if release() < (4, 0):
        return classic_member(p, word)  # the protocol is off
    assign_every(p, p.name(word), 0)
    joined = p.prepare("ConsumerGroupHeartbeat", **first_heartbeat(p.name(word), topic, **fields))
    return {"groupId": p.name(word), "memberId": joined["memberId"], "generationId": joined["memberEpoch"]}


class Producer:
    """A transactional producer at epoch 1, so that there is an older epoch."""

    def __init__(self, p, word="producer"):
        p.use_coordinator(TRANSACTION)
        self.p, self.name, self.node = p, p.name(word), p.node
        for _ in range(2):
            answer = p.prepare("InitProducerId", transactionalId=self.name, transactionTimeoutMs=LONG_MS)
        self.id, self.epoch = answer["producerId"], answer["producerEpoch"]
        p.flattener.stand_in("producer", self.id)

    def fields(self, **changed):
        return {"transactionalId": self.name, "producerId": self.id, "producerEpoch": self.epoch} | changed

    def impostors(self):
        """Yields (label, fields) for identities that the coordinator must refuse."""
        yield "older epoch", self.fields(producerEpoch=self.epoch - 1)
        yield "newer epoch", self.fields(producerEpoch=self.epoch + 5)
        yield "other producer ID", self.fields(producerId=self.id + 1_000_000)
        yield "unknown transactional ID", self.fields(transactionalId=self.p.name("unknown"))
        yield "empty transactional ID", self.fields(transactionalId="")

    def batch(self, **header):
        return batch(
            **{"attributes": TRANSACTIONAL, "producerId": self.id, "producerEpoch": self.epoch, "baseSequence": 0} | header
        )

    def add(self, topic):
        self.p.prepare("AddPartitionsToTxn", version=3, node=self.node, **add_partitions(self.fields(), {topic.name: [0]}))

    def write(self, topic, sequence=0):
        self.add(topic)
        request = produce(topic, self.batch(baseSequence=sequence), transactionalId=self.name)
        self.p.prepare("Produce", version=11, node=1, **request)

    def end(self, committed):
        self.p.prepare("EndTxn", version=4, node=self.node, committed=committed, **self.fields())
        self.state()

    def state(self):
        """Waits until no markers are on their way, and describes the transaction."""
        return until(
            lambda: self.p.call("DescribeTransactions", node=self.node, transactionalIds=[self.name]),
            lambda answer: not answer["transactionStates"][0]["transactionState"].startswith("Prepare"),
        )


def add_partitions(identity, partitions, verify_only=False):
    """Returns an AddPartitionsToTxn request in both of its layouts."""
    fields = dict(identity, topics=[{"name": name, "partitions": indexes} for name, indexes in partitions.items()])
    old = {"v3AndBelow" + name[0].upper() + name[1:]: value for name, value in fields.items()}
    return dict(old, transactions=[dict(fields, verifyOnly=verify_only)])
