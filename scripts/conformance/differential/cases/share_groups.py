"""Share groups: the group coordinator and the share coordinator."""

import base64
from typing import Any

from batches import batch
from cluster import errors, until
from probe import GROUP, TRANSIENT, Probe, Topic, case, named
from steps import GROUP_RESOURCE, classic_member, consumer_member, fill, first_heartbeat, join, partition_of

Fields = dict[str, Any]
SHARE = 2
AVAILABLE, ACKNOWLEDGED, ARCHIVED = 0, 2, 4


def share_key(group: str, topic: Topic, index: int = 0) -> str:
    return f"{group}:{base64.urlsafe_b64encode(topic.id.bytes).decode().rstrip('=')}:{index}"


def state(group: str, topic: Topic, index: int = 0, **fields: Any) -> Fields:
    """Returns a request for the share coordinator about one partition."""
    return {"groupId": group, "topics": [{"topicId": topic.id, "partitions": [dict(fields, partition=index)]}]}


def ranges(*batches: tuple[int, int, int, int]) -> list[Fields]:
    return [dict(zip(("firstOffset", "lastOffset", "deliveryState", "deliveryCount"), it, strict=True)) for it in batches]


def share_coordinator(p: Probe) -> int:
    """Waits for the share coordinator, and returns its node. Its topic has one partition."""
    found = p.prepare("FindCoordinator", keyType=SHARE, coordinatorKeys=[share_key("any", p.missing)])
    node: int = found["coordinators"][0]["nodeId"]
    until(lambda: not errors(p.call("ReadShareGroupStateSummary", node=node, **state("any", p.missing))) & TRANSIENT)
    return node


def configure(p: Probe, group: str, configs: dict[str, str]) -> Fields:
    resource = {"resourceType": GROUP_RESOURCE, "resourceName": group, "configs": named(configs)}
    answer: Fields = p.call("IncrementalAlterConfigs", resources=[resource])
    return answer


def joining(group: str, topic: Topic, member: str = "first") -> Fields:
    return {"groupId": group, "memberId": member, "subscribedTopicNames": [topic.name]}


def described(p: Probe, group: str) -> Fields:
    answer: Fields = p.call("DescribeShareGroupOffsets", groups=[{"groupId": group, "topics": None}])
    return answer


def await_state(p: Probe, group: str) -> None:
    until(lambda: described(p, group)["groups"][0]["topics"])


def share_group(p: Probe, topic: Topic, word: str = "share", empty: bool = False) -> str:
    """Starts a group whose member `first` has all partitions in epoch 3, or has had them."""
    group = p.name(word)
    share_coordinator(p)
    p.use_coordinator(GROUP)
    configure(p, group, {"share.assignment.interval.ms": "0"})
    epoch = p.prepare("ShareGroupHeartbeat", **joining(group, topic))["memberEpoch"]
    await_state(p, group)
    p.prepare("ShareGroupHeartbeat", groupId=group, memberId="first", memberEpoch=epoch)
    if empty:
        p.prepare("ShareGroupHeartbeat", groupId=group, memberId="first", memberEpoch=-1)
    return group


@case("ShareGroupHeartbeat")
def validation(p: Probe) -> None:
    topic = p.topic()
    p.use_coordinator(GROUP)
    changes: dict[str, Fields] = {
        "missing topic": {},
        "wrong broker": {"node": p.other_node},
        "empty group ID": {"groupId": ""},
        "blank group ID": {"groupId": " "},
        "no member ID": {"memberId": ""},
        "blank member ID": {"memberId": " "},
        "long member ID": {"memberId": "m" * 37},
        "empty rack": {"rackId": ""},
        "no subscription": {"subscribedTopicNames": None},
        "empty subscription": {"subscribedTopicNames": []},
        "unknown group": {"memberEpoch": 1},
        "leave an unknown group": {"memberEpoch": -1},
        "invalid epoch": {"memberEpoch": -2},
        "classic group": {"groupId": classic_member(p)["groupId"]},
        "consumer group": {"groupId": consumer_member(p, topic)["groupId"]},
    }
    for label, changed in changes.items():
        p.check(label, **joining(p.name(label), p.missing) | changed)


@case("ShareGroupHeartbeat")
def membership(p: Probe) -> None:
    topic, other, group = p.topic(), p.topic("other", replicas=[[1], [1]]), p.name("a:b")
    share_coordinator(p)
    p.use_coordinator(GROUP)
    configure(p, group, {"share.assignment.interval.ms": "0", "share.heartbeat.interval.ms": "6000"})

    def beat(label: str, member: str, epoch: int, **fields: Any) -> None:
        p.check(label, groupId=group, memberId=member, memberEpoch=epoch, **fields)

    p.check("join", **joining(group, topic))
    await_state(p, group)
    beat("initialized", "first", 2)
    beat("idle", "first", 3)
    beat("answer was lost", "first", 2)
    beat("older epoch", "first", 1)
    beat("newer epoch", "first", 9)
    beat("unknown member", "stranger", 3)
    p.check("second shares the partition", **joining(group, topic, "second"))
    beat("first keeps it", "first", 3)
    p.check("join again", **joining(group, topic))
    beat("other topic", "second", 4, subscribedTopicNames=[other.name])
    until(lambda: len(described(p, group)["groups"][0]["topics"]) == 2)
    beat("other topic is initialized", "second", 5)
    beat("leave", "second", -1)
    beat("leave again", "second", -1)
    p.prepare("DeleteTopics", topics=[{"name": topic.name}], timeoutMs=30_000)
    beat("topic is deleted", "first", 4)


@case("ShareGroupHeartbeat")
def assignment_interval(p: Probe) -> None:
    topic = p.topic()
    group = share_group(p, topic)
    configure(p, group, {"share.assignment.interval.ms": "15000"})
    p.check("second waits", **joining(group, topic, "second"))
    p.record("while waiting", p.call("ShareGroupDescribe", groupIds=[group]))


@case("ShareGroupHeartbeat")
def other_apis(p: Probe) -> None:
    topic = p.topic()
    full, empty = share_group(p, topic), share_group(p, topic, "empty", empty=True)
    for word, group in ("full", full), ("empty", empty):
        member = {"groupId": group, "memberId": "first"}
        requests: dict[str, Fields] = {
            "ConsumerGroupDescribe": {"groupIds": [group]},
            "ConsumerGroupHeartbeat": first_heartbeat(group, topic),
            "DescribeGroups": {"groups": [group]},
            "Heartbeat": member,
            "JoinGroup": join(group),
            "LeaveGroup": {"groupId": group, "members": [{"memberId": "first"}]},
            "OffsetCommit": {"groupId": group} | partition_of(topic),
            "OffsetDelete": {"groupId": group} | partition_of(topic),
            "OffsetFetch": {"groups": [{"groupId": group, "topics": None}]},
            "SyncGroup": member | {"protocolType": "consumer", "protocolName": "range"},
        }
        for api, request in requests.items():
            p.record(f"{api}, {word}", p.call(api, **request))

    listed = p.call("ListGroups", typesFilter=["Share"])["groups"]
    p.record("ListGroups", {"groups": [entry for entry in listed if entry["groupId"] in (full, empty)]})
    p.record("DeleteGroups", p.call("DeleteGroups", groupsNames=[full, empty]))
    p.record("deleted", p.call("ShareGroupDescribe", groupIds=[empty]))
    p.record("deleted state", p.call("ReadShareGroupState", node=share_coordinator(p), **state(empty, topic)))


@case("ShareGroupHeartbeat")
def group_configs(p: Probe) -> None:
    for name, values in {
        "share.auto.offset.reset": ["earliest", "none", "by_duration:PT1H", "by_duration:1h", "by_duration:-PT1H"],
        "share.delivery.count.limit": ["1", "10", "11"],
        "share.heartbeat.interval.ms": ["4999", "15001"],
        "share.isolation.level": ["read_committed", "other"],
        "share.partition.max.record.locks": ["100", "4001"],
        "share.record.lock.duration.ms": ["999", "14999", "15000"],
        "streams.num.standby.replicas": ["2", "3"],
        "errors.deadletterqueue.topic.name": ["dlq.jobs", "jobs", "__jobs"],
    }.items():
        for value in values:
            p.record(f"{name}={value}", configure(p, p.name("group"), {name: value}))


@case("ShareGroupDescribe")
def description(p: Probe) -> None:
    topic = p.topic(replicas=[[1], [1]])
    groups = [share_group(p, topic), share_group(p, topic, "empty", empty=True)]
    p.check("groups", groupIds=groups, includeAuthorizedOperations=True)
    p.check("no share groups", groupIds=["", p.name("unknown"), classic_member(p)["groupId"]])
    p.check("wrong broker", groupIds=groups, node=p.other_node)
    p.check("nothing", groupIds=[])


@case("DescribeShareGroupOffsets")
def lag(p: Probe) -> None:
    topic = p.topic(replicas=[[1], [1]])
    fill(p, topic, *[batch()] * 9)
    group = share_group(p, topic)
    p.check("not started", groups=[{"groupId": group, "topics": None}])

    done: Fields = {"stateEpoch": 2, "startOffset": 2, "deliveryCompleteCount": 3, "stateBatches": ranges((4, 6, ACKNOWLEDGED, 1))}
    p.prepare("WriteShareGroupState", node=share_coordinator(p), **state(group, topic, **done))
    named_topics = [{"topicName": topic.name, "partitions": [0, 1, 5]}, {"topicName": p.missing.name, "partitions": [0]}]
    for word, name in ("group", group), ("unknown group", p.name("unknown")), ("classic", classic_member(p)["groupId"]):
        for label, topics in ("all", None), ("none", []), ("some", named_topics):
            p.check(f"{word}, {label}", groups=[{"groupId": name, "topics": topics}])
    p.check("negative partition", groups=[{"groupId": group, "topics": [{"topicName": topic.name, "partitions": [-1]}]}])
    p.check("wrong broker", groups=[{"groupId": group, "topics": None}], node=p.other_node)


def reset(topic: Topic, *indexes: int) -> Fields:
    return {"topicName": topic.name, "partitions": [{"partitionIndex": index, "startOffset": 3} for index in indexes]}


@case("AlterShareGroupOffsets", "DeleteShareGroupOffsets")
def refusals(p: Probe) -> None:
    topic = p.topic()
    topics = [reset(topic, 0) if p.api == "AlterShareGroupOffsets" else {"topicName": topic.name}]
    p.check("members", groupId=share_group(p, topic), topics=topics)
    p.check("classic group", groupId=classic_member(p)["groupId"], topics=topics)
    p.check("empty group ID", groupId="", topics=topics)
    p.check("wrong broker", groupId=p.name("any"), topics=topics, node=p.other_node)
    p.check("unknown group", groupId=p.name("unknown"), topics=topics)
    p.record("unknown group afterwards", p.call("ShareGroupDescribe", groupIds=[p.name("unknown")]))


@case("AlterShareGroupOffsets")
def altering(p: Probe) -> None:
    topic = p.topic(replicas=[[1], [1]])
    group = share_group(p, topic, empty=True)
    p.check("some", groupId=group, topics=[reset(topic, 0, 5), reset(p.missing, 0)])
    p.check("nothing", groupId=group, topics=[])
    p.record("afterwards", described(p, group))

    new = p.name("new")
    p.check("one partition of a new group", groupId=new, topics=[reset(topic, 0)])
    await_state(p, new)
    p.prepare("ShareGroupHeartbeat", **joining(new, topic))
    both = until(lambda: described(p, new), lambda answer: len(answer["groups"][0]["topics"][0]["partitions"]) == 2)
    p.record("the other partition after a join", both)


@case("DeleteShareGroupOffsets")
def deleting(p: Probe) -> None:
    topic, unread = p.topic(replicas=[[1], [1]]), p.topic("unread")
    group = share_group(p, topic, empty=True)
    p.check("some", groupId=group, topics=[{"topicName": it.name} for it in (topic, unread, p.missing)])
    p.check("again", groupId=group, topics=[{"topicName": topic.name}])
    p.record("afterwards", described(p, group))


# The APIs of the share coordinator, with their fields.
STATE_APIS = {
    "InitializeShareGroupState": ["stateEpoch", "startOffset"],
    "ReadShareGroupState": ["leaderEpoch"],
    "WriteShareGroupState": ["stateEpoch", "leaderEpoch", "startOffset"],
    "DeleteShareGroupState": [],
    "ReadShareGroupStateSummary": ["leaderEpoch"],
}


@case(*STATE_APIS)
def state_validation(p: Probe) -> None:
    topic, group = p.topic(replicas=[[1], [1]]), p.name("group")
    p.node = share_coordinator(p)
    p.check("not initialized", **state(p.name("other"), topic))
    p.check("unknown topic", **state(group, p.missing))
    p.check("unknown partition", **state(group, topic, 2))
    p.check("negative partition", **state(group, topic, -1))
    p.check("empty group ID", **state("", topic))
    p.check("no topics", groupId=group, topics=[])
    p.check("no partitions", groupId=group, topics=[{"topicId": topic.id, "partitions": []}])
    p.check("wrong broker", node=p.other_node, **state(group, topic))

    for label, state_epoch, leader_epoch in ("negative", -1, -1), ("older state", 4, 7), ("older leader", 5, 6), ("same", 5, 7):
        name = p.name(label)
        p.prepare("InitializeShareGroupState", **state(name, topic, stateEpoch=5, startOffset=10))
        p.prepare("ReadShareGroupState", **state(name, topic, leaderEpoch=7))
        fields = {"stateEpoch": state_epoch, "leaderEpoch": leader_epoch, "startOffset": 12}
        p.check(label, **state(name, topic, **{field: fields[field] for field in STATE_APIS[p.api]}))
        p.record(f"after {label}", p.call("ReadShareGroupStateSummary", **state(name, topic)))


@case("WriteShareGroupState")
def merging(p: Probe) -> None:
    topic, group = p.topic(), p.name("group")
    p.node = share_coordinator(p)
    p.prepare("InitializeShareGroupState", **state(group, topic, startOffset=-1))
    for label, start, count, batches in [
        ("first", 0, 0, [(0, 9, AVAILABLE, 1)]),
        ("inside", 0, 3, [(3, 5, ACKNOWLEDGED, 2)]),
        ("lower count", 0, 1, [(4, 12, ARCHIVED, 1)]),
        ("adjacent", 0, 4, [(13, 14, ARCHIVED, 1), (20, 20, AVAILABLE, 3)]),
        ("start within a batch", 4, 2, []),
        ("earlier start", 1, 9, [(1, 6, AVAILABLE, 4)]),
        ("no start", -1, -1, [(30, 31, ACKNOWLEDGED, 1)]),
    ]:
        p.check(label, **state(group, topic, startOffset=start, deliveryCompleteCount=count, stateBatches=ranges(*batches)))
        for api in "ReadShareGroupState", "ReadShareGroupStateSummary":
            p.record(f"{api} after {label}", p.call(api, **state(group, topic)))


@case("ReadShareGroupState")
def finding(p: Probe) -> None:
    node = share_coordinator(p)
    keys = [share_key(group, p.missing) for group in ("g", "a:b", "", " ")] + ["g", "g:topic:0", share_key("g", p.missing) + "x"]
    for version in 5, 6:
        found = p.call("FindCoordinator", version=version, keyType=SHARE, coordinatorKeys=keys)["coordinators"]
        answers = [{"key": it["key"], "errorCode": it["errorCode"], "found": it["nodeId"] == node} for it in found]
        p.record(f"v{version}", {"coordinators": answers})
