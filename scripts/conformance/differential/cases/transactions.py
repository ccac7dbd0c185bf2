"""The transaction coordinator, and markers."""

from probe import case
from steps import LONG_MS, Producer, add_partitions, record_log


@case("InitProducerId")
def initialization(p):
    def send(label, **fields):
        return p.check(label, **{"transactionalId": p.name("new"), "transactionTimeoutMs": LONG_MS} | fields)

    producer = Producer(p)
    send("idempotent", transactionalId=None)
    send("wrong broker", node=p.other_node)
    send("no timeout", transactionTimeoutMs=0)
    send("long timeout", transactionTimeoutMs=2**30)
    send("first")
    send("second")
    send("ID without an epoch", producerId=5)
    for label, identity in producer.impostors():
        send(label, **identity)
    send("bump", **producer.fields())
    send("bump again", **producer.fields())
    busy, topic = Producer(p, "busy"), p.topic()
    busy.write(topic)
    send("during a transaction", transactionalId=busy.name)
    p.record("aborted", busy.state())
    send("after the abort", transactionalId=busy.name)
    record_log(p, "log", topic)


@case("AddPartitionsToTxn")
def partitions(p):
    topic, producer = p.topic(replicas=[[1], [1]]), Producer(p)
    first = {topic.name: [0]}
    for label, identity in producer.impostors():
        p.check(label, **add_partitions(identity, first))
    p.check("wrong broker", node=p.other_node, **add_partitions(producer.fields(), first))
    for label, wanted, verify in [
        ("unknown topic", first | {p.missing.name: [0]}, False),
        ("unknown partition", {topic.name: [0, 7]}, False),
        ("verify before", first, True),
        ("add", first, False),
        ("again", first, False),
        ("nothing", {}, False),
        ("verify", {topic.name: [0, 1]}, True),
    ]:
        p.check(label, **add_partitions(producer.fields(), wanted, verify))
    p.record("state", producer.state())
    producer.end(False)


@case("AddOffsetsToTxn")
def offsets(p):
    producer = Producer(p)
    for label, identity in producer.impostors():
        p.check(label, groupId="group", **identity)
    p.check("wrong broker", node=p.other_node, groupId="group", **producer.fields())
    p.check("add", groupId="group", **producer.fields())
    p.check("empty group ID", **producer.fields())
    p.record("state", producer.state())
    producer.end(False)


@case("EndTxn")
def ending(p):
    topic = p.topic()
    for word, committed in (("commit", True), ("abort", False)):
        idle, producer = Producer(p, f"idle-{word}"), Producer(p, word)
        p.check(f"{word} nothing", committed=committed, **idle.fields())
        p.record(f"{word} nothing, state", idle.state())
        producer.write(topic)
        for label, identity in producer.impostors():
            p.check(f"{word}, {label}", committed=committed, **identity)
        p.check(f"{word}, wrong broker", node=p.other_node, committed=committed, **producer.fields())
        p.check(word, committed=committed, **producer.fields())
        p.record(f"{word}, state", producer.state())
        p.check(f"{word} again", committed=committed, **producer.fields())
        p.check(f"{word}, then the opposite", committed=not committed, **producer.fields())
    record_log(p, "log", topic)


@case("WriteTxnMarkers")
def markers(p):
    topic, producer = p.topic(replicas=[[1, 2]]), Producer(p)

    def send(label, name=topic.name, node=1, **fields):
        marker = {"producerId": producer.id, "producerEpoch": producer.epoch, "topics": [{"name": name, "partitionIndexes": [0]}]}
        p.check(label, node=node, markers=[marker | fields])

    producer.write(topic)
    send("unknown topic", p.missing.name)
    send("follower", node=2)
    send("no replica", node=3)
    send("older epoch", producerEpoch=0)
    if p.version >= 2:
        send("same epoch in transaction version 2", transactionVersion=2)
    send("abort")
    send("older coordinator", coordinatorEpoch=-1)
    record_log(p, "log", topic)
    producer.end(False)


@case("DescribeTransactions", "ListTransactions")
def states(p):
    topic = p.topic()
    idle, busy, done = (Producer(p, word) for word in ("idle", "busy", "done"))
    busy.write(topic)
    done.write(topic)
    done.end(True)
    if p.api == "DescribeTransactions":
        p.check("all kinds", transactionalIds=[idle.name, busy.name, done.name, p.missing.name])
        p.check("empty transactional ID", transactionalIds=[""])
        p.check("wrong broker", node=p.other_node, transactionalIds=[idle.name])
    else:
        for label, fields in {
            "all": {},
            "other broker": {"node": p.other_node},
            "by state": {"stateFilters": ["Ongoing", "empty", "Dead"]},
            "by producer": {"producerIdFilters": [done.id]},
            "by duration": {"durationFilter": LONG_MS},
            "by pattern": {"transactionalIdPattern": ".*busy"},
            "by part of the name": {"transactionalIdPattern": "busy"},
            "empty pattern": {"transactionalIdPattern": ""},
            "invalid pattern": {"transactionalIdPattern": "("},
        }.items():
            p.check_listing(label, "transactionStates", **fields)
    busy.end(False)
