"""The interface that cases use to set things up, send requests and record the answers."""

import uuid
from dataclasses import dataclass

from cluster import CLOSED, Connection, errors, until
from flatten import Flattener
from protocol import release

UNKNOWN_ID = uuid.UUID(int=77)
GROUP, TRANSACTION = 0, 1
# COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR, CONCURRENT_TRANSACTIONS
TRANSIENT = {14, 15, 16, 51}
CASES: list[tuple] = []


def case(*apis, since=0, setup="plain"):
    """Registers a function that runs once for each offered version of each API, on the cluster named by `setup`."""

    def register(function):
        CASES.extend((setup, api, since, function) for api in apis)
        return function

    return register


def is_switched_off(api: str) -> bool:
    """Returns true for the APIs of share groups and streams groups, in a release that has them only as a preview."""
    return release() < (4, 2) and ("Share" in api or "Streams" in api)


@dataclass
class Topic:
    name: str
    id: uuid.UUID


class Probe:
    """One run of a case, for one version of one API. Requests go to the broker `node`."""

    def __init__(self, cluster, api, version):
        self.cluster, self.api, self.version = cluster, api, version
        self.node = 1
        self.prefix = f"x{uuid.uuid4().hex[:8]}-"
        self.flattener = Flattener(self.prefix, cluster.addresses)
        self.answers = {}
        self.missing = Topic(self.name("missing"), UNKNOWN_ID)

    def name(self, word):
        """Returns a name that no other run uses."""
        return self.prefix + word

    def record(self, label, answer, arbitrary=()):
        """Keeps an answer for comparison. Of the numbers in `arbitrary` fields, only the sign is compared."""
        assert label not in self.answers, f"two requests are called {label}"
        self.answers[label] = self.flattener.flatten(answer, arbitrary)
        return answer

    def ask(self, node=None, user=None, **fields):
        """Sends the API and version under test."""
        return self.cluster.ask(self.api, fields, self.version, node or self.node, user)

    def check(self, label, arbitrary=(), **fields):
        """Sends the API and version under test, and records the answer."""
        return self.record(label, self.ask(**fields), arbitrary)

    def check_listing(self, label, listing, **fields):
        """Like `check`, but keeps only this run's entries in the field `listing`."""
        answer = self.ask(**fields)
        if answer.get(listing):
            answer[listing] = [entry for entry in answer[listing] if self.prefix in str(entry)]
        self.record(label, answer)

    def call(self, api, version=None, node=None, **fields):
        """Sends any API."""
        return self.cluster.ask(api, fields, version, node or self.node)

    def prepare(self, api, **fields):
        """Sends a request that must succeed."""
        answer = until(lambda: self.call(api, **fields), lambda answer: not errors(answer) & TRANSIENT)
        assert answer is not CLOSED and not errors(answer), f"{api}: {answer}"
        return answer

    def connect(self, user=None):
        return Connection(self.cluster.addresses[self.node], user)

    def topic(self, word="topic", replicas=((1,),), configs=None):
        """Creates a topic. `replicas` has the brokers of each partition."""
        topic = {"name": self.name(word), "numPartitions": -1, "replicationFactor": -1, "assignments": assignments(*replicas)}
        topic["configs"] = named({"retention.ms": "-1"} | (configs or {}))
        return Topic(topic["name"], self.prepare("CreateTopics", topics=[topic])["topics"][0]["topicId"])

    def use_coordinator(self, kind):
        """Sends further requests to the coordinator. Internal topics have one partition, so there is one of each kind."""
        self.node = self.prepare("FindCoordinator", version=3, key="any", keyType=kind)["nodeId"]
        api, field = ("DescribeGroups", "groups") if kind == GROUP else ("DescribeTransactions", "transactionalIds")
        until(lambda: not errors(self.call(api, **{field: ["any"]})) & TRANSIENT)

    @property
    def other_node(self):
        return self.node % len(self.cluster.addresses) + 1


def named(configs):
    return [{"name": name, "value": value} for name, value in configs.items()]


def assignments(*replicas):
    return [{"partitionIndex": index, "brokerIds": brokers} for index, brokers in enumerate(replicas)]
