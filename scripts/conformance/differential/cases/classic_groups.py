"""The classic group protocol, and the APIs that list, describe and delete groups of any kind."""

from probe import GROUP, case
from steps import classic_member, commit, consumer_member, join, start_rebalance


@case("JoinGroup")
def joining(p):
    def enter(label, request):
        answer = p.check(label, **request)
        if answer["errorCode"] == 79:  # MEMBER_ID_REQUIRED
            answer = p.check(f"{label}, with the ID", **request | {"memberId": answer["memberId"]})
        return answer["memberId"]

    p.use_coordinator(GROUP)
    group = p.name("group")
    p.check("wrong broker", node=p.other_node, **join(group, memberId="stranger"))
    p.check("empty group ID", **join("", memberId="stranger"))
    p.check("short session", **join(group, sessionTimeoutMs=1))
    p.check("long session", **join(group, sessionTimeoutMs=2**30))
    p.check("no protocols", **join(group, protocols=[]))
    p.check("no protocol type", **join(group, protocolType=""))
    p.check("member of an unknown group", **join(p.missing.name, memberId="stranger"))
    member = enter("first", join(group))
    p.check("again", **join(group, memberId=member))
    p.check("unknown member", **join(group, memberId="stranger"))
    p.check("other protocol type", **join(group, protocolType="connect"))
    p.check("other protocol", **join(group, protocols=[{"name": "other"}]))
    second = start_rebalance(p, group)
    p.check("leader of two", **join(group, memberId=member))
    p.record("follower", second.receive("JoinGroup", 3))
    modern = consumer_member(p, p.missing)["groupId"]
    p.check("KIP-848 group, other protocol type", **join(modern, protocolType="connect"))
    enter("KIP-848 group", join(modern))


@case("JoinGroup", since=5)
def static(p):
    member = classic_member(p, instance="one")
    p.check("replacement", **join(member["groupId"], groupInstanceId="one"))
    p.check("fenced", **join(member["groupId"], groupInstanceId="one", memberId=member["memberId"]))
    p.check("unknown instance", **join(member["groupId"], groupInstanceId="two", memberId=member["memberId"]))


@case("SyncGroup", "Heartbeat")
def membership(p):
    member = classic_member(p, synced=False, instance="one")
    for label, changed in {
        "wrong broker": {"node": p.other_node},
        "empty group ID": {"groupId": ""},
        "unknown group": {"groupId": p.missing.name},
        "unknown member": {"memberId": "stranger"},
        "wrong generation": {"generationId": 9},
        "fenced": {"memberId": "stranger", "groupInstanceId": "one"},
        "member of a KIP-848 group": consumer_member(p, p.missing),
        "after joining": {},
        "again": {},
        "unknown instance": {"groupInstanceId": "two"},
    }.items():
        p.check(label, **with_assignment(p, member) | changed)
    if p.api == "SyncGroup":
        p.check("no protocol", **member)
        p.check("other protocol", **member, protocolType="consumer", protocolName="other")
    start_rebalance(p, member["groupId"])
    p.check("during a rebalance", **with_assignment(p, member))


def with_assignment(p, member):
    assignments = [{"memberId": member["memberId"], "assignment": b"yours"}]
    return (
        dict(member, protocolType="consumer", protocolName="range", assignments=assignments) if p.api == "SyncGroup" else member
    )


@case("LeaveGroup")
def leaving(p):
    def send(label, group, member, instance=None, **fields):
        p.check(label, groupId=group, memberId=member, members=[{"memberId": member, "groupInstanceId": instance}], **fields)

    member, fixed = classic_member(p), classic_member(p, "static", instance="one")["groupId"]
    send("wrong broker", member["groupId"], "stranger", node=p.other_node)
    send("empty group ID", "", "stranger")
    send("unknown group", p.missing.name, "stranger")
    send("unknown member", member["groupId"], "stranger")
    p.check("nobody", groupId=member["groupId"])
    send("member", member["groupId"], member["memberId"])
    send("again", member["groupId"], member["memberId"])
    send("fenced", fixed, "stranger", "one")
    send("by instance", fixed, "", "one")
    send("member of a KIP-848 group", consumer_member(p, p.missing)["groupId"], "first")
    send("instance in a KIP-848 group", consumer_member(p, p.missing, "modern", instanceId="one")["groupId"], "", "one")


def groups_of_all_kinds(p):
    topic = p.topic()
    classic_member(p, "stable", instance="one")
    classic_member(p, "joined", synced=False)
    left = classic_member(p, "empty")
    p.prepare("LeaveGroup", version=0, groupId=left["groupId"], memberId=left["memberId"])
    consumer_member(p, topic, instanceId="one", rackId="rack")
    commit(p, p.name("simple"), topic)
    return ["stable", "joined", "empty", "consumer", "simple", "missing"]


@case("DescribeGroups", "ConsumerGroupDescribe", "DeleteGroups")
def by_name(p):
    field = {"DescribeGroups": "groups", "ConsumerGroupDescribe": "groupIds", "DeleteGroups": "groupsNames"}[p.api]
    names = [p.name(word) for word in groups_of_all_kinds(p)]
    p.check("wrong broker", node=p.other_node, **{field: names[:1]})
    p.check("all kinds", **{field: names})
    p.check("empty group ID", **{field: [""]})
    p.check("twice", **{field: [p.name("simple")] * 2})
    p.check("none")
    if p.api != "DeleteGroups":
        p.check("operations", includeAuthorizedOperations=True, **{field: names[2:]})


@case("ListGroups")
def listing(p):
    groups_of_all_kinds(p)
    p.check_listing("all", "groups")
    p.check_listing("other broker", "groups", node=p.other_node)
    for state in ("Stable", " EMPTY ", "unknown"):
        p.check_listing(f"state {state}", "groups", statesFilter=[state])
    for kind in ("classic", "Consumer", "unknown"):
        p.check_listing(f"type {kind}", "groups", typesFilter=[kind])
