"""The KIP-848 group protocol."""

from probe import GROUP, Probe, case
from steps import assign_every, classic_member, first_heartbeat


@case("ConsumerGroupHeartbeat")
def validation(p):
    p.use_coordinator(GROUP)
    for label, changed in {
        "wrong broker": {"node": p.other_node},
        "empty group ID": {"groupId": ""},
        "blank group ID": {"groupId": " "},
        "no member ID": {"memberId": ""},
        "no member ID later": {"memberId": "", "memberEpoch": 1},
        "empty instance": {"instanceId": ""},
        "empty rack": {"rackId": ""},
        "no rebalance timeout": {"rebalanceTimeoutMs": -1},
        "no owned partitions": {"topicPartitions": None},
        "no subscription": {"subscribedTopicNames": None},
        "empty subscription": {"subscribedTopicNames": []},
        "unknown assignor": {"serverAssignor": "other"},
        "invalid pattern": {"subscribedTopicRegex": "("},
        "unknown group": {"memberEpoch": 1},
        "leave an unknown group": {"memberEpoch": -1},
        "pause without an instance": {"memberEpoch": -2},
        "invalid epoch": {"memberEpoch": -3},
        "classic group": {"groupId": classic_member(p)["groupId"]},
        "classic group, not joining": {"groupId": classic_member(p, "old")["groupId"], "memberEpoch": 1},
        "Connect group": {"groupId": classic_member(p, "connect", protocolType="connect")["groupId"]},
    }.items():
        p.check(label, **first_heartbeat(p.name(label), p.missing) | changed)


@case("ConsumerGroupHeartbeat")
def reconciliation(p):
    topic, group = p.topic(replicas=[[1], [1]]), p.name("group")
    p.use_coordinator(GROUP)

    def beat(label, member, epoch, owned=None):
        partitions = None if owned is None else [{"topicId": topic.id, "partitions": owned}]
        return p.check(label, groupId=group, memberId=member, memberEpoch=epoch, topicPartitions=partitions)

    assign_every(p, group, 0)
    first = p.check("join", **first_heartbeat(group, topic, serverAssignor="range"))["memberEpoch"]
    beat("acknowledge", "first", first, [0, 1])
    beat("idle", "first", first)
    beat("unknown member", "stranger", first)
    beat("newer epoch", "first", 9)
    p.check("second joins", **first_heartbeat(group, topic, memberId="second", serverAssignor="range"))
    beat("told to revoke", "first", first)
    p.record("while revoking", p.call("ConsumerGroupDescribe", groupIds=[group]))
    beat("revoked", "first", first, [0])
    beat("answer was lost", "first", first, [0])
    beat("older epoch", "first", first, [0, 1])
    beat("second gets its share", "second", first + 1)
    beat("leave", "second", -1)
    beat("leave again", "second", -1)
    beat("first gets all", "first", first + 1)
    p.check("join again", **first_heartbeat(group, topic, serverAssignor="range"))


@case("ConsumerGroupHeartbeat")
def assignment_interval(p: Probe) -> None:
    topic, group = p.topic(), p.name("group")
    p.use_coordinator(GROUP)
    assign_every(p, group, 15_000)
    epoch = p.check("join", **first_heartbeat(group, topic, serverAssignor="range"))["memberEpoch"]
    first = {"groupId": group, "memberId": "first", "memberEpoch": epoch}
    p.check("second joins", **first_heartbeat(group, topic, memberId="second", serverAssignor="range"))
    p.check("first drops the topic", subscribedTopicNames=[], **first)
    p.record("meanwhile", p.call("ConsumerGroupDescribe", groupIds=[group]))
    p.check("first has revoked", topicPartitions=[], **first)

    for member in "first", "second":
        p.prepare("ConsumerGroupHeartbeat", groupId=group, memberId=member, memberEpoch=-1)
    p.record("empty", p.call("ConsumerGroupDescribe", groupIds=[group]))
    p.check("third joins", **first_heartbeat(group, topic, memberId="third"))


@case("ConsumerGroupHeartbeat")
def static(p):
    topic = p.topic()
    p.use_coordinator(GROUP)
    for label, member, instance, epoch in [
        ("join", "first", "one", 0),
        ("instance in use", "second", "one", 0),
        ("fenced", "second", "one", 1),
        ("unknown instance", "first", "two", 1),
        ("pause", "first", "one", -2),
        ("replacement", "second", "one", 0),
        ("first heartbeat again", "second", "one", 0),
        ("leave", "second", "one", -1),
    ]:
        p.check(label, **first_heartbeat(p.name("group"), topic, memberId=member, instanceId=instance, memberEpoch=epoch))
