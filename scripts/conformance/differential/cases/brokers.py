"""APIs about the cluster as a whole."""

from probe import Probe, case

SOFTWARE = {"clientSoftwareName": "differential", "clientSoftwareVersion": "1"}


@case("ApiVersions")
def versions(p):
    p.check("offer", ["finalizedFeaturesEpoch"], **SOFTWARE)
    if p.version >= 3:
        p.check("invalid software name", **SOFTWARE | {"clientSoftwareName": "a b"})
        p.record("from the future", p.call(p.api, version=99, **SOFTWARE))
        p.record("another API from the future", p.call("Metadata", version=99))


@case("ApiVersions", since=5)
def intended_broker(p: Probe) -> None:
    own = p.call("DescribeCluster")["clusterId"]
    for label, cluster, node in [("right", own, 1), ("other node", own, 2), ("other cluster", "other", 1), ("no node", own, -1), ("no cluster", None, 1)]:
        answer = p.ask(clusterId=cluster, nodeId=node, **SOFTWARE)
        p.record(label, {"errorCode": answer["errorCode"], "lists APIs": bool(answer["apiKeys"])})


@case("DescribeCluster")
def description(p):
    p.check("brokers", ["controllerId"])
    p.check("operations and fenced brokers", ["controllerId"], includeClusterAuthorizedOperations=True, includeFencedBrokers=True)
    for kind in (2, 9):
        p.check(f"endpoint type {kind}", ["controllerId"], endpointType=kind)


@case("DescribeQuorum")
def quorum(p):
    def request(name, *indexes):
        return [{"topicName": name, "partitions": [{"partitionIndex": index} for index in indexes]}]

    answer = p.ask(topics=request("__cluster_metadata", 0))
    answer["topics"][0]["partitions"][0]["currentVoters"].sort(key=lambda voter: voter["replicaId"])
    p.record("metadata log", answer, ["leaderId", "leaderEpoch", "highWatermark", "logEndOffset", "port"])
    p.check("other topic", topics=request("other", 0))
    p.check("other partition", topics=request("__cluster_metadata", 1))
    p.check("two partitions", topics=request("__cluster_metadata", 0, 1))
    p.check("none")


@case("FindCoordinator")
def coordinators(p):
    def send(label, kind, *keys):
        p.check(label, ["nodeId", "port"], keyType=kind, key=keys[0], coordinatorKeys=keys)

    send("groups", 0, "a", "b")
    send("transaction", 1, "a")
    send("empty key", 0, "")
    send("key twice", 0, "a", "a")
    send("invalid share key", 2, "a")
    send("unknown type", 9, "a")


@case("UpdateFeatures")
def features(p):
    def update(feature, level, kind=1):
        return [{"feature": feature, "maxVersionLevel": level, "upgradeType": kind, "allowDowngrade": kind > 1}]

    for label, updates in {
        "same level": update("group.version", 1),
        "too high": update("group.version", 9),
        "negative": update("group.version", -1, 2),
        "lower, as an upgrade": update("transaction.version", 1),
        "unknown feature": update("no.such", 1),
        "unknown type": update("group.version", 1, 9),
        "twice": update("group.version", 1) * 2,
        "one of two refused": update("group.version", 1) + update("transaction.version", 9),
        "none": [],
    }.items():
        p.check(label, featureUpdates=updates)
    if p.version >= 1:
        p.check("downgrade", featureUpdates=update("transaction.version", 1, 2), validateOnly=True)


@case("UnregisterBroker")
def unregistration(p):
    p.check("unknown broker", brokerId=9)
