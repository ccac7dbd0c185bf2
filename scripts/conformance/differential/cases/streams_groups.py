"""Streams groups: topologies, assignment, static members, endpoints and commits."""

from typing import Any

from cluster import until
from probe import GROUP, Probe, Topic, case, named
from steps import GROUP_RESOURCE, LONG_MS, Producer, classic_member, commit, consumer_member, first_heartbeat, join, partition_of

Fields = dict[str, Any]
HEARTBEAT = "StreamsGroupHeartbeat"
MISSING_INTERNAL_TOPICS = 3
NO_TASKS: Fields = {"activeTasks": [], "standbyTasks": [], "warmupTasks": []}
ENDPOINT: Fields = {"userEndpoint": {"host": "app", "port": 40_000}}
TWO = ((1,), (1,))


def subtopology(*sources: Topic, number: int = 0, **fields: Any) -> Fields:
    return {"subtopologyId": str(number), "sourceTopics": [topic.name for topic in sources]} | fields


def topology(*parts: Fields, epoch: int = 0) -> Fields:
    return {"topology": {"epoch": epoch, "subtopologies": list(parts)}}


def first_streams_heartbeat(group: str, topic: Topic, member: str = "first") -> Fields:
    identity = {"groupId": group, "memberId": member, "processId": member, "rebalanceTimeoutMs": LONG_MS}
    return identity | NO_TASKS | topology(subtopology(topic))


def new_group(p: Probe, word: str = "streams", **configs: str) -> str:
    """Returns the id of a group that assigns at once, unless `configs` say otherwise."""
    p.use_coordinator(GROUP)
    settings = {"initial_rebalance_delay_ms": "0", "assignment_interval_ms": "0"} | configs
    wanted = {"streams." + name.replace("_", "."): value for name, value in settings.items()}
    resource = {"resourceType": GROUP_RESOURCE, "resourceName": p.name(word)}
    p.prepare("IncrementalAlterConfigs", resources=[resource | {"configs": named(wanted)}])

    def has_arrived(answer: Fields) -> bool:
        return wanted.items() <= {(it["name"], it["value"]) for it in answer["results"][0]["configs"]}

    until(lambda: p.call("DescribeConfigs", resources=[resource | {"configurationKeys": None}]), has_arrived)
    return p.name(word)


class Member:
    """A member that keeps track of its epoch and tasks."""

    def __init__(self, p: Probe, first: Fields) -> None:
        self.p, self.first, self.epoch = p, first, 0
        self.tasks = dict(NO_TASKS)

    def identity(self) -> Fields:
        return {name: self.first.get(name) for name in ("groupId", "memberId", "instanceId")} | {"memberEpoch": self.epoch}

    def beat(self, label: str | None = None, **fields: Any) -> Fields:
        """Joins, or acknowledges the last assignment. Records the answer if it has a label."""
        request = (self.identity() | self.tasks if self.epoch else self.first) | fields
        answer: Fields = self.p.call(HEARTBEAT, self.p.version if self.p.api == HEARTBEAT else None, **request)
        if label:
            self.p.record(label, answer)
        if not answer["errorCode"]:
            self.epoch = answer["memberEpoch"]
            self.tasks = {role: answer[role] for role in NO_TASKS} if answer["activeTasks"] is not None else self.tasks
        return answer

    def await_topics(self) -> None:
        until(self.beat, lambda answer: all(it["statusCode"] != MISSING_INTERNAL_TOPICS for it in answer["status"]))


def member(p: Probe, group: str, topic: Topic, name: str = "first", **fields: Any) -> Member:
    return Member(p, first_streams_heartbeat(group, topic, name) | fields)


def stateful(p: Probe, topic: Topic) -> Fields:
    """Returns a topology whose changelog exists."""
    return topology(subtopology(topic, stateChangelogTopics=[{"name": p.topic("changelog", TWO).name}]))


@case(HEARTBEAT)
def validation(p: Probe) -> None:
    topic = p.topic()
    p.use_coordinator(GROUP)
    internal = [{"name": p.name("internal")}]
    later = {"memberEpoch": 3, "topology": None}
    changes: dict[str, Fields] = {
        "blank group": {"groupId": " "},
        "empty member": {"memberId": ""},
        "empty instance": {"instanceId": ""},
        "empty rack": {"rackId": ""},
        "no timeout": {"rebalanceTimeoutMs": -1},
        "no active tasks": {"activeTasks": None},
        "standby tasks": {"standbyTasks": [{"subtopologyId": "0", "partitions": [0]}]},
        "no topology": {"topology": None},
        "late topology": {"memberEpoch": 3},
        "unknown group": later,
        "some lists": later | {"warmupTasks": None},
        "leave unknown group": later | {"memberEpoch": -1},
        "static leave without instance": later | {"memberEpoch": -2},
        "epoch too low": later | {"memberEpoch": -3},
        "pattern": topology(subtopology(topic, sourceTopicRegex=["a.*"])),
        "own topic of Kafka": topology(subtopology(topic, repartitionSinkTopics=["__consumer_offsets"])),
        "invalid name": topology(subtopology(topic, repartitionSinkTopics=["a b"])),
        "sized changelog": topology(subtopology(topic, stateChangelogTopics=[internal[0] | {"partitions": 2}])),
        "no source": topology(subtopology()),
        "unwritten repartition topic": topology(subtopology(repartitionSourceTopics=internal)),
        "loop": topology(subtopology(repartitionSourceTopics=internal, repartitionSinkTopics=[p.name("internal")])),
        "subtopology twice": topology(subtopology(topic), subtopology(topic)),
        "index out of range": topology(subtopology(topic, copartitionGroups=[{"sourceTopics": [5]}])),
        "negative topology epoch": topology(subtopology(topic), epoch=-1),
        "offset twice": {"taskOffsets": [{"subtopologyId": "0"}] * 2},
        "default delay": {},
    }
    for number, (label, change) in enumerate(changes.items()):
        p.check(label, **first_streams_heartbeat(p.name(f"group-{number}"), topic) | change)


@case(HEARTBEAT)
def topics_that_do_not_fit(p: Probe) -> None:
    one, two = p.topic("one"), p.topic("two", TWO)
    fixed = {"name": p.name("fixed"), "partitions": 3}
    joined = [{"sourceTopics": [0], "repartitionSourceTopics": [0]}]
    changes = {
        "missing source": topology(subtopology(one, p.missing)),
        "missing source with endpoint": topology(subtopology(p.missing)) | ENDPOINT,
        "uneven join": topology(subtopology(one, two, copartitionGroups=[{"sourceTopics": [0, 1]}])),
        "uneven merge": topology(subtopology(one, two)) | ENDPOINT,
        "narrow changelog": topology(subtopology(two, stateChangelogTopics=[{"name": one.name}])),
        "fixed repartition topic": topology(subtopology(one, repartitionSourceTopics=[fixed], copartitionGroups=joined)),
    }
    for number, (label, change) in enumerate(changes.items()):
        member(p, new_group(p, f"group-{number}"), one, **change).beat(label)


@case(HEARTBEAT)
def internal_topics(p: Probe) -> None:
    topic = p.topic(replicas=TWO)
    repartition = {"name": p.name("repartition"), "topicConfigs": [{"key": "retention.ms", "value": "-1"}]}
    parts = subtopology(topic, repartitionSinkTopics=[repartition["name"]]), subtopology(number=1, repartitionSourceTopics=[repartition])
    first = member(p, new_group(p), topic, **topology(*parts))
    first.beat("missing")
    first.await_topics()
    p.record("tasks", first.tasks)

    impossible = [{"name": p.name("changelog"), "replicationFactor": 9}]
    stuck = member(p, new_group(p, "stuck"), topic, **topology(subtopology(topic, stateChangelogTopics=impossible)))
    p.record("creation fails", until(stuck.beat, lambda answer: "failed" in answer["status"][0]["statusDetail"]))


@case(HEARTBEAT)
def handover(p: Probe) -> None:
    topic, group = p.topic(replicas=TWO), new_group(p, num_standby_replicas="1")
    first, second = (member(p, group, topic, name, **parts) for parts in [stateful(p, topic)] for name in ("first", "second"))
    first.beat("alone")
    second.beat("second joins")
    first.beat("first must revoke")
    second.beat("second waits")
    first.beat("first has revoked")
    second.beat("second is promoted")
    p.check("repeated with the old epoch", **first.identity() | first.tasks | {"memberEpoch": first.epoch - 1})
    p.check("old epoch without tasks", **first.identity() | {"memberEpoch": first.epoch - 1})
    p.check("future epoch", **first.identity() | {"memberEpoch": 99})
    p.check("unknown member", **first.identity() | {"memberId": "nobody"})
    p.check("lists no tasks", **second.identity() | NO_TASKS)
    first.beat("unknown subtopology", activeTasks=[{"subtopologyId": "7", "partitions": [0]}])
    first.beat("unknown task", activeTasks=[{"subtopologyId": "0", "partitions": [2]}])
    p.check("other topology", **first_streams_heartbeat(group, topic, "third"))
    second.beat("leaves and asks for a shutdown", memberEpoch=-1, shutdownApplication=True)
    first.beat("told to shut down")


@case(HEARTBEAT)
def statuses(p: Probe) -> None:
    topic = p.topic()
    group = new_group(p, assignment_interval_ms="15000", rack_aware_assignment_tags="zone,row")
    member(p, group, topic, clientTags=[{"key": "zone", "value": "a"}], **topology(subtopology(topic), epoch=2)).beat("no row")
    member(p, group, topic, "second").beat("stale and delayed")


@case(HEARTBEAT)
def static_members(p: Probe) -> None:
    topic, group = p.topic(replicas=TWO), new_group(p)
    first, second = (member(p, group, topic, name, instanceId="one", processId="same", **ENDPOINT) for name in ("first", "second"))
    first.beat("joins")
    first.beat("learns the endpoints", endpointInformationEpoch=-1)
    second.beat("instance is taken")
    p.check("joins again", **first.first)
    p.check("unknown instance", **first.identity() | {"instanceId": "two"})
    p.check("leaves for a while", **first.identity() | {"memberEpoch": -2})
    second.beat("takes over")
    first.beat("is fenced")


@case(HEARTBEAT)
def other_group_types(p: Probe) -> None:
    topic = p.topic()
    p.check("classic", **first_streams_heartbeat(classic_member(p)["groupId"], topic))
    p.check("consumer", **first_streams_heartbeat(consumer_member(p, topic)["groupId"], topic))

    group = new_group(p)
    commit(p, group, topic)
    first = member(p, group, topic)
    first.beat("replaces a group with only offsets")
    p.record("offsets stay", p.call("OffsetFetch", version=7, groupId=group, topics=None))
    p.record("classic member", p.call("JoinGroup", version=3, **join(group)))
    p.record("consumer member", p.call("ConsumerGroupHeartbeat", **first_heartbeat(group, topic)))
    p.record("delete offsets", p.call("OffsetDelete", groupId=group, **partition_of(topic)))
    p.record("delete", p.call("DeleteGroups", version=2, groupsNames=[group]))
    first.beat(memberEpoch=-1)
    p.record("delete when empty", p.call("DeleteGroups", version=2, groupsNames=[group]))


@case(HEARTBEAT)
def commits(p: Probe) -> None:
    topic = p.topic(replicas=TWO)
    producer = Producer(p)
    group = new_group(p)
    p.prepare("AddOffsetsToTxn", node=producer.node, groupId=group, **producer.fields())
    first = member(p, group, topic)
    old = first.beat()["memberEpoch"]
    member(p, group, topic, "second").beat()

    def record(label: str, index: int, epoch: int) -> None:
        fields = {"groupId": group, "memberId": "first", "generationId": epoch} | partition_of(topic, index)
        p.record(label, p.call("OffsetCommit", version=9, **fields))
        p.record(f"{label}, in a transaction", p.call("TxnOffsetCommit", version=4, **fields | producer.fields()))

    first.beat()
    record("while revoking", 1, old)
    first.beat()
    record("kept task with the old epoch", 0, old)
    record("lost task with the old epoch", 1, old)
    record("lost task with the new epoch", 1, first.epoch)
    record("before it had the task", 0, old - 1)
    record("future epoch", 0, first.epoch + 1)
    producer.end(committed=False)


@case("StreamsGroupDescribe")
def described(p: Probe) -> None:
    topic, group = p.topic(replicas=TWO), new_group(p)
    offsets = [{"subtopologyId": "0", "partition": 1, "offset": 7}]
    first = member(p, group, topic, rackId="r", clientTags=[{"key": "zone", "value": "a"}], **ENDPOINT, **stateful(p, topic))
    first.beat()
    first.beat(taskOffsets=offsets, taskEndOffsets=offsets)
    p.check("stable", groupIds=[group], includeAuthorizedOperations=True, includeTopologyDescription=True)
    Member(p, first.first | {"memberId": "second", "processId": "second"}).beat()
    p.check("reconciling", groupIds=[group])

    waiting = member(p, new_group(p, "waiting"), p.missing)
    waiting.beat()
    p.check("not ready", groupIds=[p.name("waiting")])
    for state in "NotReady", "not_ready":
        listed = p.call("ListGroups", statesFilter=[state], typesFilter=["streams"])["groups"]
        p.record(f"listed as {state}", {"groups": [it for it in listed if it["groupId"] == p.name("waiting")]})
    waiting.beat(memberEpoch=-1)
    p.check("empty", groupIds=[p.name("waiting")])
    p.check("others", groupIds=["", p.name("unknown"), classic_member(p)["groupId"]])
    p.check("other node", node=p.other_node, groupIds=[group])


@case("StreamsGroupTopologyDescriptionUpdate")
def without_plugin(p: Probe) -> None:
    p.check("any", groupId=p.name("group"), memberId="first", topologyDescription={"subtopologies": []})
