"""Configs and client quotas."""

from probe import case, named

TOPIC, BROKER, LOGGER, METRICS, GROUP = 2, 4, 8, 16, 32
SET, DELETE, APPEND, SUBTRACT = range(4)


def resource(kind, name, **fields):
    return dict(fields, resourceType=kind, resourceName=name)


@case("DescribeConfigs")
def description(p):
    def send(label, kind, name, keys=None, **fields):
        p.check(label, resources=[resource(kind, name, configurationKeys=keys)], **fields)

    topic = p.topic()
    send("topic", TOPIC, topic.name, includeSynonyms=True)
    send("some keys", TOPIC, topic.name, ["retention.ms", "no.such"])
    send("documentation", TOPIC, topic.name, ["retention.ms"], includeDocumentation=True)
    send("unknown topic", TOPIC, p.missing.name)
    send("invalid topic", TOPIC, "a b")
    send("broker", BROKER, "1")
    send("broker synonyms", BROKER, "1", ["log.retention.ms", "min.insync.replicas", "message.max.bytes"], includeSynonyms=True)
    send("all brokers", BROKER, "")
    send("other broker", BROKER, "2")
    send("broker that is no number", BROKER, "one")
    send("logger", LOGGER, "1", ["root"])
    send("logger of another broker", LOGGER, "2")
    send("group", GROUP, p.name("group"), [], includeSynonyms=True)
    send("metrics", METRICS, p.name("metrics"))
    for kind in (LOGGER, GROUP, METRICS, 0):
        send(f"type {kind} without a name", kind, "")


@case("AlterConfigs", "IncrementalAlterConfigs")
def change(p):
    def send(label, kind, name, configs, validate=True):
        p.check(label, resources=[resource(kind, name, configs=named(configs))], validateOnly=validate)

    topic = p.topic()
    send("set", TOPIC, topic.name, {"segment.ms": "600000"}, validate=False)
    for name, value in [
        ("segment.ms", "700000"),
        ("segment.ms", "0"),
        ("segment.ms", None),
        ("segment.bytes", "1000"),
        ("segment.bytes", "99999999999"),
        ("retention.ms", "soon"),
        ("retention.ms", " 5 "),
        ("cleanup.policy", "shred"),
        ("cleanup.policy", ""),
        ("compression.type", "rar"),
        ("min.cleanable.dirty.ratio", "2"),
        ("min.insync.replicas", "0"),
        ("unclean.leader.election.enable", "maybe"),
        ("leader.replication.throttled.replicas", "some"),
        ("flush.ms", "1000"),
        ("no.such", "1"),
    ]:
        send(f"{name}={value}", TOPIC, topic.name, {name: value})
    send("lags contradict", TOPIC, topic.name, {"min.compaction.lag.ms": "9", "max.compaction.lag.ms": "5"})
    keys = ["segment.ms", "retention.ms"]
    p.record("result", p.call("DescribeConfigs", resources=[resource(TOPIC, topic.name, configurationKeys=keys)]))
    send("unknown topic", TOPIC, p.missing.name, {"segment.ms": "600000"})
    for name, value in [("log.retention.ms", "5000"), ("log.retention.ms", "soon"), ("node.id", "5"), ("no.such", "1")]:
        send(f"broker {name}={value}", BROKER, "1", {name: value})
    send("minimum ISR of one broker", BROKER, "1", {"min.insync.replicas": "1"})
    send("other broker", BROKER, "2", {"log.retention.ms": "5000"})
    send("broker that is no number", BROKER, "one", {})
    for name, value in [("consumer.session.timeout.ms", "50000"), ("consumer.session.timeout.ms", "5"), ("no.such", "1")]:
        send(f"group {name}={value}", GROUP, p.name("group"), {name: value})
    for name, value in [("interval.ms", "5000"), ("interval.ms", "5"), ("no.such", "1")]:
        send(f"metrics {name}={value}", METRICS, p.name("metrics"), {name: value})
    for kind in (TOPIC, GROUP, METRICS, 0):
        send(f"type {kind} without a name", kind, "", {})
    configs = named({"segment.ms": "600000"})
    if p.api != "AlterConfigs":  # which Kafka never answers
        p.check("resource twice", resources=[resource(TOPIC, topic.name, configs=configs)] * 2)
    p.check("key twice", resources=[resource(TOPIC, topic.name, configs=configs * 2)])


@case("IncrementalAlterConfigs")
def operations(p):
    topic = p.topic()
    for label, operation, name, value in [
        ("append", APPEND, "cleanup.policy", "compact"),
        ("append again", APPEND, "cleanup.policy", "compact"),
        ("subtract", SUBTRACT, "cleanup.policy", "delete"),
        ("delete", DELETE, "cleanup.policy", None),
        ("delete an unknown key", DELETE, "no.such", None),
        ("append to a number", APPEND, "retention.ms", "1"),
        ("unknown operation", 9, "retention.ms", "1"),
    ]:
        p.check(
            label, resources=[resource(TOPIC, topic.name, configs=[{"name": name, "configOperation": operation, "value": value}])]
        )
        p.record(f"after {label}", p.call("DescribeConfigs", resources=[resource(TOPIC, topic.name, configurationKeys=[name])]))


@case("ListConfigResources")
def resources(p):
    p.topic()
    for kind, configs in ((METRICS, {"interval.ms": "5000"}), (GROUP, {"consumer.session.timeout.ms": "50000"})):
        p.prepare("IncrementalAlterConfigs", resources=[resource(kind, p.name("configured"), configs=named(configs))])
    for kinds in ([], [TOPIC], [GROUP, METRICS], [3]):
        p.check_listing(f"types {kinds}", "configResources", resourceTypes=kinds)
    if p.version >= 1:
        p.check("brokers", resourceTypes=[BROKER, LOGGER])


def quota(*entity, key="producer_byte_rate", value=1e6, remove=False):
    parts = [{"entityType": kind, "entityName": name} for kind, name in entity]
    return {"entity": parts, "ops": [{"key": key, "value": value, "remove": remove}]}


@case("AlterClientQuotas")
def quotas(p):
    user, client = ("user", p.name("user")), ("client-id", p.name("client"))
    for label, entry in {
        "user": quota(user),
        "user and client": quota(user, client),
        "remove": quota(user, remove=True),
        "no entity": quota(),
        "unknown entity": quota(("team", "a")),
        "type twice": quota(client, client),
        "empty name": quota(("user", "")),
        "user and address": quota(user, ("ip", "127.0.0.1")),
        "unknown key": quota(user, key="no_such"),
        "zero": quota(user, value=0),
        "fraction": quota(user, value=1.5),
        "huge": quota(user, value=1e30),
        "key twice": quota(client) | {"ops": quota()["ops"] * 2},
    }.items():
        p.check(label, entries=[entry])
    p.check("entity twice", entries=[quota(client)] * 2, validateOnly=True)
    p.check("address", entries=[quota(("ip", "127.0.0.1"), key="connection_creation_rate")], validateOnly=True)
    p.record("result", p.call("DescribeClientQuotas", components=[{"entityType": "user", "match": user[1]}]))


@case("DescribeClientQuotas")
def filters(p):
    name = p.name("user")
    p.prepare("AlterClientQuotas", entries=[quota(("user", name)), quota(("user", name), ("client-id", None))])
    for label, parts in {
        "all": [],
        "exact": [("user", 0, name)],
        "default": [("client-id", 1, None)],
        "any": [("user", 2, None), ("client-id", 2, None)],
        "exact without a name": [("user", 0, None)],
        "default with a name": [("user", 1, name)],
        "any with a name": [("user", 2, name)],
        "unknown match": [("user", 7, None)],
        "unknown entity": [("team", 2, None)],
        "empty entity": [("", 2, None)],
        "type twice": [("user", 2, None)] * 2,
        "user and address": [("user", 2, None), ("ip", 2, None)],
    }.items():
        components = [dict(zip(("entityType", "matchType", "match"), part)) for part in parts]
        p.check_listing(label, "entries", components=components)
    p.check_listing("strict", "entries", components=[{"entityType": "user", "match": name}], strict=True)
