"""Creating, describing, changing and deleting topics."""

from cluster import until
from probe import UNKNOWN_ID, assignments, case, named
from steps import partition_of

TIMEOUT = {"timeoutMs": 30_000}


def partitions(p, topic):
    return p.call("DescribeTopicPartitions", topics=[{"name": topic.name}])["topics"][0]["partitions"]


@case("Metadata")
def metadata(p):
    def send(label, *topics, create=False, **fields):
        p.check(label, ["controllerId"], topics=topics, allowAutoTopicCreation=create, **fields)

    topic = p.topic(replicas=[[1, 2], [3, 1]])
    known = {"name": topic.name}
    send("by name", known)
    send("twice", known, known)
    send("operations", known, includeTopicAuthorizedOperations=True, includeClusterAuthorizedOperations=True)
    send("unknown", {"name": p.missing.name}, includeTopicAuthorizedOperations=True)
    send("invalid names", {"name": "a b"}, {"name": ""})
    send("invalid name, to create", {"name": "a b"}, create=True)
    send("to create", {"name": p.name("new")}, create=True)
    if p.version >= 1:
        send("none")
    if p.version >= 10:
        send("by ID", {"name": None, "topicId": topic.id})
        send("unknown ID", {"name": None, "topicId": UNKNOWN_ID})
        send("ID and another name", {"name": "", "topicId": topic.id}, {"name": p.missing.name})
        send("neither", {"name": None})
    everything = p.ask(topics=None if p.version else [])["topics"]
    p.record("all", {"topics": [found for found in everything if found["name"] == topic.name]})
    p.record("internal", {"names": sorted(found["name"] for found in everything if found.get("isInternal"))})


@case("DescribeTopicPartitions")
def pages(p):
    first, second = p.topic("a", [[1, 2], [2, 3]]), p.topic("b")
    both = [{"name": second.name}, {"name": first.name}]
    for limit in (2000, 2, 1, 0):
        p.check(f"limit {limit}", topics=both, responsePartitionLimit=limit)
    for index in (1, 9, -1):
        p.check(f"cursor at {index}", topics=both, cursor={"topicName": first.name, "partitionIndex": index})
    p.check("cursor in another topic", topics=both, cursor={"topicName": p.missing.name})
    p.check("unknown and invalid", topics=[{"name": p.missing.name}, {"name": "a b"}])
    p.check("all", cursor={"topicName": first.name}, responsePartitionLimit=2)


@case("CreateTopics")
def creation(p):
    def new(word="refused", **fields):
        return {"name": p.name(word), "numPartitions": -1, "replicationFactor": -1} | fields

    p.check("created", topics=[new("a.b", numPartitions=2, replicationFactor=1, configs=named({"retention.ms": "5000"}))])
    p.check("only validated", topics=[new("validated")], validateOnly=True)
    p.check("twice", topics=[new(), new()])
    p.check("none")
    for label, topic in {
        "exists": new("a.b"),
        "collides": new("a_b"),
        "empty name": new(name=""),
        "dot": new(name="."),
        "dots": new(name=".."),
        "space": new("a b"),
        "long name": new("n" * 250),
        "metadata topic": new(name="__cluster_metadata"),
        "no partitions": new(numPartitions=0),
        "too many partitions": new(numPartitions=10_001),
        "no replicas": new(replicationFactor=0),
        "too many replicas": new(replicationFactor=4),
        "assignment and count": new(numPartitions=1, assignments=assignments([1])),
        "assignment and factor": new(replicationFactor=1, assignments=assignments([1])),
        "unknown broker": new(assignments=assignments([9])),
        "broker twice": new(assignments=assignments([1, 1])),
        "empty assignment": new(assignments=assignments([])),
        "uneven assignment": new(assignments=assignments([1], [1, 2])),
        "partition twice": new(assignments=assignments([1]) * 2),
        "not from partition 0": new(assignments=assignments([1], [1])[1:]),
        "unknown config": new(configs=named({"no.such": "1"})),
        "invalid config": new(configs=named({"retention.ms": "soon"})),
        "null config": new(configs=named({"retention.ms": None})),
    }.items():
        p.check(label, topics=[topic])


@case("DeleteTopics")
def deletion(p):
    def send(label, *names):
        p.check(label, topicNames=names, topics=[{"name": name} for name in names], **TIMEOUT)

    topic = p.topic()
    send("twice", topic.name, topic.name)
    send("known and unknown", topic.name, p.missing.name)
    send("again", topic.name)
    send("invalid name", "a b")
    send("none")
    if p.version >= 6:
        topic = p.topic("second")
        for label, topics in {
            "neither name nor ID": [{}],
            "name and ID": [{"name": topic.name, "topicId": topic.id}],
            "ID twice": [{"topicId": topic.id}] * 2,
            "by name and by ID": [{"name": topic.name}, {"topicId": topic.id}],
            "unknown ID": [{"topicId": UNKNOWN_ID}],
            "by ID": [{"topicId": topic.id}],
        }.items():
            p.check(label, topics=topics, **TIMEOUT)


@case("CreatePartitions")
def growth(p):
    topic = p.topic(replicas=[[1], [2]])

    def grow(count, *replicas, name=topic.name):
        return [{"name": name, "count": count, "assignments": [{"brokerIds": brokers} for brokers in replicas] or None}]

    p.check("only validated", topics=grow(5), validateOnly=True, **TIMEOUT)
    for label, topics in {
        "same": grow(2),
        "fewer": grow(1),
        "unknown topic": grow(3, name=p.missing.name),
        "twice": grow(3) * 2,
        "too few assignments": grow(4, [1]),
        "unknown broker": grow(3, [9]),
        "other factor": grow(3, [1, 2]),
        "assigned": grow(3, [3]),
    }.items():
        p.check(label, topics=topics, **TIMEOUT)
    p.record("result", {"partitions": partitions(p, topic)})
    p.check("placed", topics=grow(4), **TIMEOUT)


@case("AlterPartitionReassignments")
def reassignment(p):
    topic = p.topic(replicas=[[1, 2]])
    for label, replicas in {"nothing to cancel": None, "empty": [], "unknown broker": [1, 9], "broker twice": [1, 1]}.items():
        p.check(label, **partition_of(topic, replicas=replicas))
    p.check("unknown topic", **partition_of(p.missing, replicas=[1]))
    p.check("unknown partition", **partition_of(topic, 7, replicas=[1]))
    p.check("moved", **partition_of(topic, replicas=[1, 3]))
    p.record("result", until(lambda: partitions(p, topic)[0], lambda found: found["replicaNodes"] == [1, 3]))
    p.check("factor must stay", allowReplicationFactorChange=False, **partition_of(topic, replicas=[1]))


@case("ListPartitionReassignments")
def reassignments(p):
    p.check("known and unknown", topics=[{"name": topic.name, "partitionIndexes": [0, 7]} for topic in (p.topic(), p.missing)])
    p.check_listing("all", "topics")


@case("ElectLeaders")
def election(p):
    topic = p.topic(replicas=[[1, 2]])
    wanted = [{"topic": topic.name, "partitions": [0, 7]}, {"topic": p.missing.name, "partitions": [0]}]
    for kind in (0, 1, 5):
        p.check(f"type {kind}", electionType=kind, topicPartitions=wanted)
    p.check("none")
    p.check_listing("all", "replicaElectionResults", topicPartitions=None)
    p.prepare("AlterPartitionReassignments", **partition_of(topic, replicas=[2, 1]))
    p.check("needed", topicPartitions=wanted)
    p.record("result", partitions(p, topic)[0])
