"""Committed offsets."""

from cluster import until
from probe import GROUP, Probe, case
from steps import Producer, classic_member, commit, consumer_member, partition_of, record_offsets


def committers(p, topic):
    """Maps labels to group IDs, member IDs and generations, valid or not."""
    classic, modern = classic_member(p, instance="one"), consumer_member(p, topic)
    return {
        "no member": {"groupId": p.name("simple")},
        "wrong broker": {"groupId": p.name("simple"), "node": p.other_node},
        "member of an unknown group": classic | {"groupId": p.missing.name},
        "classic": classic,
        "classic, no member": {"groupId": classic["groupId"]},
        "classic, unknown member": classic | {"memberId": "stranger"},
        "classic, wrong generation": classic | {"generationId": 9},
        "classic, fenced": classic | {"memberId": "stranger", "groupInstanceId": "one"},
        "classic, before SyncGroup": classic_member(p, "joined", synced=False),
        "KIP-848": modern,
        "KIP-848, no member": {"groupId": modern["groupId"]},
        "KIP-848, unknown member": modern | {"memberId": "stranger"},
        "KIP-848, older epoch": modern | {"generationId": 0},
        "KIP-848, newer epoch": modern | {"generationId": 9},
    }


def unusual_offsets(p, topic):
    return {
        "unknown topic": partition_of(p.missing),
        "unknown partition": partition_of(topic, 7),
        "long metadata": partition_of(topic, committedMetadata="m" * 5000),
        "negative offset": partition_of(topic, committedOffset=-5),
        "no topics": {},
        "no partitions": {"topics": [{"name": topic.name, "topicId": topic.id}]},
        "null metadata": partition_of(topic, committedOffset=3, committedLeaderEpoch=2, committedMetadata=None),
    }


@case("OffsetCommit")
def committing(p):
    topic = p.topic()
    for label, member in committers(p, topic).items():
        p.check(label, **member, **partition_of(topic))
    for label, offsets in unusual_offsets(p, topic).items():
        p.check(label, groupId=p.name("simple"), **offsets)
    record_offsets(p, "result", p.name("simple"))
    p.check("empty group ID", **partition_of(topic))
    p.record("delete that group", p.call("DeleteGroups", groupsNames=[""]))


@case("TxnOffsetCommit")
def in_a_transaction(p):
    topic, producer, group = p.topic(), Producer(p), p.name("simple")
    p.use_coordinator(GROUP)
    for label, identity in producer.impostors():
        p.check(label, groupId=group, **identity, **partition_of(topic))
    p.check("group not added", groupId=group, **producer.fields(), **partition_of(topic))
    p.prepare("AddOffsetsToTxn", node=producer.node, groupId=group, **producer.fields())
    for label, member in committers(p, topic).items():
        p.check(label, **member, **producer.fields(), **partition_of(topic))
    for label, offsets in unusual_offsets(p, topic).items():
        p.check(label, groupId=group, **producer.fields(), **offsets)
    p.check("empty group ID", **producer.fields(), **partition_of(topic))
    record_offsets(p, "pending", group)
    producer.end(True)
    record_offsets(p, "result", group)


@case("OffsetCommit", "TxnOffsetCommit", since=3)
def old_epoch(p: Probe) -> None:
    topic, producer = p.topic(), Producer(p)
    member = consumer_member(p, topic)
    p.prepare("AddOffsetsToTxn", node=producer.node, groupId=member["groupId"], **producer.fields())
    p.prepare("CreatePartitions", topics=[{"name": topic.name, "count": 2, "assignments": None}], timeoutMs=30_000)
    old = member["generationId"]
    beat = {"groupId": member["groupId"], "memberId": member["memberId"], "memberEpoch": old}
    until(lambda: p.call("ConsumerGroupHeartbeat", **beat)["memberEpoch"] > old)

    sender = member | (producer.fields() if p.api == "TxnOffsetCommit" else {})
    both = [{"name": topic.name, "topicId": topic.id, "partitions": [{"partitionIndex": 0}, {"partitionIndex": 1}]}]
    p.check("kept partition", **sender, **partition_of(topic, 0))
    p.check("new partition", **sender, **partition_of(topic, 1))
    p.check("both", **sender, topics=both)
    p.check("before it had any", **sender | {"generationId": old - 1}, **partition_of(topic, 0))
    producer.end(False)


@case("OffsetFetch")
def fetching(p):
    topic, producer, group = p.topic(replicas=[[1], [1]]), Producer(p), p.name("simple")
    some = [{"name": it.name, "topicId": it.id, "partitionIndexes": indexes} for it, indexes in ((topic, [0, 1, 7]), (p.missing, [0]))]

    def send(label, group, topics=some, member=None, epoch=-1, **fields):
        wanted = {"groupId": group, "topics": topics}
        p.check(label, groups=[dict(wanted, memberId=member, memberEpoch=epoch)], **wanted, **fields)

    modern = consumer_member(p, topic)["groupId"]
    commit(p, group, topic)
    send("some", group)
    send("none", group, [])
    send("unknown group", p.missing.name)
    send("empty group ID", "")
    send("wrong broker", group, node=p.other_node)
    if p.version >= 2:
        send("all", group, None)
    if p.version >= 8:
        p.check("group twice", groups=[{"groupId": group, "topics": None}] * 2)
    for member, epoch in (("first", 1), ("first", 2), ("first", 9), ("stranger", 1), ("", -1)):
        send(f"member {member} at epoch {epoch}", modern, member=member, epoch=epoch)
    p.prepare("AddOffsetsToTxn", node=producer.node, groupId=group, **producer.fields())
    p.prepare("TxnOffsetCommit", version=3, groupId=group, **producer.fields(), **partition_of(topic))
    send("pending", group)
    send("pending, must be stable", group, requireStable=True)
    producer.end(False)


@case("OffsetDelete")
def deleting(p):
    topic, group = p.topic(), p.name("simple")
    p.use_coordinator(GROUP)
    commit(p, group, topic)
    p.check("wrong broker", node=p.other_node, groupId=group, **partition_of(topic))
    p.check("unknown topic", groupId=group, **partition_of(p.missing))
    p.check("unknown partition", groupId=group, **partition_of(topic, 7))
    for label, name in {
        "no members": group,
        "unknown group": p.missing.name,
        "empty group ID": "",
        "subscribed": classic_member(p, topics=[topic.name])["groupId"],
        "not subscribed": classic_member(p, "idle")["groupId"],
        "Connect group": classic_member(p, "connect", protocolType="connect")["groupId"],
        "KIP-848, subscribed": consumer_member(p, topic)["groupId"],
    }.items():
        p.check(label, groupId=name, **partition_of(topic))
    record_offsets(p, "result", group)
