"""One request of each API from users who lack some rights.

`nobody` has none. `viewer` may describe topics, groups and transactional IDs. `member` may do anything with groups and
transactional IDs, but nothing with topics.
"""

import functools

from batches import batch
from cases.configs import quota, resource
from cases.security import ALL, DESCRIBE, GROUP, TOPIC, TRANSACTIONAL_ID, acl, acl_filter, credential
from cases.share_fetching import in_session
from cases.share_groups import STATE_APIS, joining, reset, state
from cases.streams_groups import first_streams_heartbeat
from cluster import CLOSED, errors
from probe import UNKNOWN_ID, Probe, Topic, case, is_switched_off
from protocol import definitions
from steps import add_partitions, fetch, first_heartbeat, join, partition_of, produce

UNSUPPORTED_VERSION = 35


def requests(topic, name):
    """Maps each API to a request about this topic, and the group or transactional ID `name`."""
    group, producer = {"groupId": name}, {"transactionalId": name, "producerId": 1}
    indexes = {"topics": [{"name": topic.name, "topicId": topic.id, "partitionIndexes": [0]}]}
    resources = {"resources": [resource(2, topic.name), resource(4, "1"), resource(16, name)]}
    operations = {"includeTopicAuthorizedOperations": True, "includeClusterAuthorizedOperations": True}
    return {
        "AddOffsetsToTxn": producer | group,
        "AddPartitionsToTxn": add_partitions(producer, {topic.name: [0]}),
        "AlterClientQuotas": {"entries": [quota(("user", name))]},
        "AlterConfigs": resources,
        "AlterPartitionReassignments": partition_of(topic),
        "AlterShareGroupOffsets": group | {"topics": [reset(topic, 0)]},
        "AlterUserScramCredentials": {"upsertions": [credential(name)]},
        "ConsumerGroupDescribe": {"groupIds": [name]},
        "ConsumerGroupHeartbeat": first_heartbeat(name, topic),
        "CreateAcls": {"creations": [acl(name)]},
        "CreatePartitions": {"topics": [{"name": topic.name, "count": 2}], "timeoutMs": 30_000},
        "CreateTopics": {"topics": [{"name": topic.name}]},
        "DeleteAcls": {"filters": [acl_filter(name)]},
        "DeleteGroups": {"groupsNames": [name]},
        "DeleteRecords": partition_of(topic),
        "DeleteShareGroupOffsets": group | {"topics": [{"topicName": topic.name}]},
        "DeleteTopics": {"topicNames": [topic.name], "topics": [{"topicId": topic.id}], "timeoutMs": 30_000},
        "DescribeAcls": acl_filter(name),
        "DescribeClientQuotas": {},
        "DescribeCluster": {"includeClusterAuthorizedOperations": True},
        "DescribeConfigs": resources,
        "DescribeGroups": {"groups": [name], "includeAuthorizedOperations": True},
        "DescribeLogDirs": {"topics": None},
        "DescribeProducers": indexes,
        "DescribeQuorum": {"topics": [{"topicName": "__cluster_metadata", "partitions": [{}]}]},
        "DescribeShareGroupOffsets": {"groups": [group | {"topics": [{"topicName": topic.name, "partitions": [0]}]}]},
        "DescribeTopicPartitions": {"topics": [{"name": topic.name}]},
        "DescribeTransactions": {"transactionalIds": [name]},
        "DescribeUserScramCredentials": {"users": [{"name": name}]},
        "ElectLeaders": {"topicPartitions": [{"topic": topic.name, "partitions": [0]}]},
        "EndTxn": producer,
        "Fetch": fetch(topic),
        "FindCoordinator": {"key": name, "coordinatorKeys": [name]},
        "Heartbeat": group,
        "IncrementalAlterConfigs": resources,
        "InitProducerId": {"transactionalId": name},
        "JoinGroup": join(name, memberId="stranger"),
        "LeaveGroup": group | {"members": [{"memberId": "stranger"}]},
        "ListConfigResources": {},
        "ListGroups": {},
        "ListOffsets": partition_of(topic, timestamp=-1) | {"replicaId": -1},
        "ListPartitionReassignments": indexes,
        "ListTransactions": {},
        "Metadata": {"topics": [{"name": topic.name}]} | operations,
        "OffsetCommit": group | partition_of(topic),
        "OffsetDelete": group | partition_of(topic),
        "OffsetFetch": group | indexes | {"groups": [group | indexes]},
        "OffsetForLeaderEpoch": {"topics": [{"topic": topic.name, "partitions": [{}]}]},
        "Produce": produce(topic, batch()),
        "ShareAcknowledge": in_session(name, topic, 1, (0, 0, [1])),
        "ShareFetch": in_session(name, topic, 0),
        "ShareGroupDescribe": {"groupIds": [name]},
        "ShareGroupHeartbeat": joining(name, topic),
        "StreamsGroupDescribe": {"groupIds": [name]},
        "StreamsGroupHeartbeat": first_streams_heartbeat(name, topic),
        "StreamsGroupTopologyDescriptionUpdate": group | {"memberId": "first", "topologyDescription": {"subtopologies": []}},
        "SyncGroup": group | {"protocolType": "consumer", "protocolName": "range"},
        "TxnOffsetCommit": producer | group | partition_of(topic),
        "UnregisterBroker": {"brokerId": 9},
        "UpdateFeatures": {"featureUpdates": [{"feature": "group.version", "maxVersionLevel": 1}]},
        "WriteTxnMarkers": {"markers": [indexes]},
    } | dict.fromkeys(STATE_APIS, state(name, topic))


@functools.cache
def guarded_topic(cluster):
    """Grants the users' rights and creates a topic, once: nobody may change them."""
    rights = [("viewer", DESCRIBE, kind) for kind in (TOPIC, GROUP, TRANSACTIONAL_ID)]
    rights += [("member", ALL, kind) for kind in (GROUP, TRANSACTIONAL_ID)]
    acls = [acl("*", principal=f"User:{user}", operation=operation, resourceType=kind) for user, operation, kind in rights]
    cluster.ask("CreateAcls", {"creations": acls})
    created = cluster.ask("CreateTopics", {"topics": [{"name": "guarded", "numPartitions": 1, "replicationFactor": 1}]})
    cluster.settle()
    return Topic("guarded", created["topics"][0]["topicId"])


@case(*requests(Topic("", UNKNOWN_ID), ""), setup="secure")
def rights(p):
    known, unknown = (requests(topic, p.name("name"))[p.api] for topic in (guarded_topic(p.cluster), p.missing))
    for user in ("nobody", "viewer", "member"):
        p.check(user, user=user, **known)
        if unknown != known:
            p.check(f"{user}, unknown topic", user=user, **unknown)


@case("ApiVersions", since=4)
def previews(p: Probe) -> None:
    """Checks that both refuse share groups and streams groups before 4.2: with UNSUPPORTED_VERSION, or by disconnecting."""
    for api, request in requests(p.topic(), p.name("group")).items():
        if is_switched_off(api) and api not in STATE_APIS and f"{api}Request" in definitions():
            answer = p.call(api, version=int(definitions()[f"{api}Request"]["validVersions"][-1]), **request)
            assert answer is CLOSED or errors(answer) == {UNSUPPORTED_VERSION}, f"{api} is served: {answer}"
            p.record(api, {"refused": True})
