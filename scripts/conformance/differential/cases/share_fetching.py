"""Share groups: sessions, acquisitions and acknowledgements at a partition's leader."""

import base64
import uuid
from typing import Any

from batches import THEN, batch
from cases.share_groups import Fields, configure, share_group
from cluster import until
from probe import Probe, Topic, case
from steps import fill

ACCEPT, RELEASE, REJECT, RENEW = range(1, 5)
OPEN, CLOSE = 0, -1
RECORD_LIMIT = 1
# The first offset, the last, and one type for all of them or one for each.
Acknowledgement = tuple[int, int, list[int]]


def member_id(number: int) -> str:
    return base64.urlsafe_b64encode(uuid.UUID(int=number).bytes).decode().rstrip("=")


def in_session(group: str, topic: Topic, epoch: int, *acknowledged: Acknowledgement, index: int = 0, member: int = 10) -> Fields:
    """Returns the fields that ShareFetch and ShareAcknowledge have in common."""
    batches = [{"firstOffset": first, "lastOffset": last, "acknowledgeTypes": types} for first, last, types in acknowledged]
    topics = [{"topicId": topic.id, "partitions": [{"partitionIndex": index, "acknowledgementBatches": batches}]}]
    return {"groupId": group, "memberId": member_id(member), "shareSessionEpoch": epoch, "topics": topics}


def queue(p: Probe, configs: dict[str, str] | None = None) -> tuple[str, Topic]:
    """Returns a group that starts at the earliest offset, and its topic, with three batches of three records."""
    topic = p.topic(replicas=[[1, 2]])
    fill(p, topic, *[batch([THEN] * 3)] * 3)
    configure(p, p.name("share"), {"share.auto.offset.reset": "earliest", "share.record.lock.duration.ms": "60000"} | (configs or {}))
    return share_group(p, topic), topic


class Session:
    """A member's share session with the leader. It keeps track of the epoch."""

    def __init__(self, p: Probe, group: str, topic: Topic, member: int = 10) -> None:
        self.p, self.group, self.topic, self.member, self.epoch = p, group, topic, member, OPEN

    def send(self, api: str, label: str | None, *acknowledged: Acknowledgement, index: int = 0, **fields: Any) -> Fields:
        request = in_session(self.group, self.topic, self.epoch, *acknowledged, index=index, member=self.member)
        # A fetch that gets nothing waits this long, which is enough for the leader to store an acknowledgement.
        limits = {"maxWaitMs": 500, "minBytes": 1, "maxRecords": 3, "batchSize": 3} if api == "ShareFetch" else {}
        answer: Fields = self.p.call(api, self.p.version, node=1, **request | limits | fields)
        self.epoch += not answer.get("errorCode", 1)
        if label:
            self.p.record(label, answer)
        return answer

    def fetch(self, label: str, **fields: Any) -> None:
        """Fetches until it gets records, because a leader first loads the partition's state."""
        def has_records(answer: Fields) -> bool:
            return any(partition["acquiredRecords"] for topic in answer["responses"] for partition in topic["partitions"])

        self.p.record(label, until(lambda: self.send("ShareFetch", None, **fields), has_records))

    def acknowledge(self, label: str, *acknowledged: Acknowledgement, **fields: Any) -> None:
        """Acknowledges with the API under test, and acquires nothing."""
        nothing = {"maxRecords": 0, "maxWaitMs": 0, "minBytes": 0, "maxBytes": 0} if self.p.api == "ShareFetch" else {}
        self.send(self.p.api, label, *acknowledged, **nothing | fields)


@case("ShareFetch", "ShareAcknowledge")
def sessions(p: Probe) -> None:
    group, topic = queue(p)
    changes: dict[str, Fields] = {
        "no session": {},
        "close no session": {"shareSessionEpoch": CLOSE},
        "no group": {"groupId": None},
        "no member": {"memberId": None},
        "empty member": {"memberId": ""},
        "long member": {"memberId": "m" * 37},
        "open with acknowledgements": in_session(group, topic, OPEN, (0, 0, [ACCEPT])),
    }
    for label, changed in changes.items():
        p.check(label, node=1, **in_session(group, topic, 1) | changed)

    session = Session(p, group, topic)
    session.fetch("open")
    session.acknowledge("future epoch", shareSessionEpoch=99)
    session.acknowledge("close", (0, 0, [ACCEPT]), shareSessionEpoch=CLOSE)
    session.acknowledge("after the close")


@case("ShareFetch")
def routing(p: Probe) -> None:
    group, topic = queue(p)
    for member, (label, node, wanted, index) in enumerate(
        [("follower", 2, topic, 0), ("no replica", 3, topic, 0), ("unknown topic", 1, p.missing, 0), ("unknown partition", 1, topic, 7)]
    ):
        request = in_session(group, wanted, OPEN, index=index, member=20 + member)
        p.check(label, node=node, maxWaitMs=5000, minBytes=1, maxRecords=3, batchSize=3, **request)
    p.check("no topics", node=1, **in_session(group, topic, OPEN) | {"topics": []})


@case("ShareFetch")
def acquiring(p: Probe) -> None:
    group, topic = queue(p)
    first, second = Session(p, group, topic), Session(p, group, topic, 11)
    first.fetch("a whole batch", maxRecords=2)
    second.fetch("part of a batch", maxRecords=2, shareAcquireMode=RECORD_LIMIT)
    first.fetch("the rest", maxRecords=100, batchSize=2)
    second.send("ShareFetch", "nothing left")
    forgotten = [{"topicId": topic.id, "partitions": [0]}]
    second.send("ShareFetch", "forget", topics=[], forgottenTopicsData=forgotten)

    first.send("ShareAcknowledge", None, shareSessionEpoch=CLOSE)
    second.fetch("released by the close", maxRecords=3)


@case("ShareFetch", "ShareAcknowledge")
def acknowledging(p: Probe) -> None:
    group, topic = queue(p)
    session, other = Session(p, group, topic), Session(p, group, topic, 11)
    session.fetch("two batches", maxRecords=6, batchSize=6)
    other.fetch("the third")
    refused: dict[str, list[Acknowledgement]] = {
        "backwards": [(2, 1, [ACCEPT])],
        "overlapping": [(0, 2, [ACCEPT]), (1, 3, [ACCEPT])],
        "no type": [(0, 0, [])],
        "too few types": [(0, 2, [ACCEPT, ACCEPT])],
        "unknown type": [(0, 0, [9])],
        "renewal without the flag": [(0, 0, [RENEW])],
        "another member's": [(6, 8, [ACCEPT])],
        "beyond the log": [(20, 21, [ACCEPT])],
    }
    for label, acknowledged in refused.items():
        session.acknowledge(label, *acknowledged)
    if p.version >= 2:
        session.acknowledge("renewal", (0, 1, [RENEW]), isRenewAck=True)

    session.acknowledge("several types", (0, 4, [ACCEPT, RELEASE, REJECT, ACCEPT, ACCEPT]))
    session.acknowledge("twice", (4, 4, [ACCEPT]))
    session.acknowledge("before the start", (0, 0, [ACCEPT]))
    other.fetch("the released record")


@case("ShareFetch")
def delivery_limit(p: Probe) -> None:
    group, topic = queue(p, {"share.delivery.count.limit": "2"})
    session = Session(p, group, topic)
    for attempt in "first delivery", "last delivery":
        session.fetch(attempt)
        session.send("ShareAcknowledge", None, (0, 0, [RELEASE]))
    session.fetch("the next records")
