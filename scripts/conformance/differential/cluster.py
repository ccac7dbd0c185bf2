"""Connections to the cluster under test, and ways to wait for it."""

import socket
import struct
import time

import protocol

CLOSED = {"connection": "closed"}
PATIENCE_SECONDS = 60
BARRIER_TOPIC = "barrier"
CHANGE_METADATA = {
    "AlterClientQuotas", "AlterConfigs", "AlterPartitionReassignments", "AlterUserScramCredentials", "CreateAcls",
    "CreatePartitions", "CreateTopics", "DeleteAcls", "DeleteTopics", "ElectLeaders", "IncrementalAlterConfigs", "UpdateFeatures",
}  # fmt: skip


def until(ask, right=bool):
    """Repeats a question until the answer is right, and returns that answer."""
    deadline = time.monotonic() + PATIENCE_SECONDS
    while not right(answer := ask()):
        if time.monotonic() > deadline:
            raise TimeoutError(f"still {answer}")
        time.sleep(0.02)
    return answer


def errors(answer):
    """Returns the error codes anywhere in an answer."""
    if isinstance(answer, dict):
        return {answer.get("errorCode", 0), answer.get("partitionErrorCode", 0), *errors(list(answer.values()))} - {0}
    return {code for item in answer for code in errors(item)} if isinstance(answer, list) else set()


class Connection:
    def __init__(self, address, user=None):
        self.socket = socket.create_connection(address, timeout=PATIENCE_SECONDS)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.incoming = self.socket.makefile("rb")
        self.correlation_id = 0
        if user:
            self.ask("SaslHandshake", 1, {"mechanism": "PLAIN"})
            answer = self.ask("SaslAuthenticate", 2, {"authBytes": f"\0{user}\0{user}-secret".encode()})
            assert answer["errorCode"] == 0, answer

    def send(self, api, version, fields):
        self.correlation_id += 1
        request = protocol.encode_request(api, version, self.correlation_id, fields)
        self.socket.sendall(struct.pack(">i", len(request)) + request)

    def receive(self, api, version):
        """Returns the answer to the last request, or CLOSED."""
        size = self.incoming.read(4)
        if not size:
            return CLOSED
        return protocol.decode_response(api, version, self.correlation_id, self.incoming.read(int.from_bytes(size, "big")))

    def ask(self, api, version, fields):
        try:
            self.send(api, version, fields)
            return self.receive(api, version)
        except ConnectionError:
            return CLOSED


class Cluster:
    def __init__(self, bootstrap, admin):
        host, port = bootstrap.split(",")[0].rsplit(":", 1)
        first = Connection((host, int(port)), admin)
        self.admin, self.connections, self.changed = admin, {}, False
        self.offered = {
            protocol.api_names()[api["apiKey"]]: list(range(api["minVersion"], api["maxVersion"] + 1))
            for api in first.ask("ApiVersions", 0, {})["apiKeys"]
        }
        brokers = until(lambda: first.ask("Metadata", 1, {})["brokers"], lambda found: len(found) > bootstrap.count(","))
        self.addresses = {broker["nodeId"]: (broker["host"], broker["port"]) for broker in brokers}
        self.ask("CreateTopics", {"topics": [{"name": BARRIER_TOPIC, "numPartitions": 1, "replicationFactor": 1}]})

    def ask(self, api, fields, version=None, node=1, user=None):
        """Sends a request, by default in the latest version. Brokers first get time to learn of earlier changes."""
        if api in CHANGE_METADATA:
            self.changed = True
        elif self.changed:
            self.settle()
        return self.exchange(api, fields, version, node, user)

    def exchange(self, api, fields, version=None, node=1, user=None):
        if (node, user) not in self.connections:
            self.connections[node, user] = Connection(self.addresses[node], user or self.admin)
        connection = self.connections.pop((node, user))
        answer = connection.ask(api, self.offered[api][-1] if version is None else version, fields)
        if answer is not CLOSED:
            self.connections[node, user] = connection
        return answer

    def settle(self):
        """Waits until every broker has acted on all metadata so far.

        Kafka shows a change before it acts on it, but acts on it before it shows the next. Hence two rounds.
        """
        resource = {"resourceType": 2, "resourceName": BARRIER_TOPIC}
        describe = {"resources": [dict(resource, configurationKeys=["retention.ms"])]}
        for _ in range(2):
            mark = str(time.time_ns())
            self.exchange("AlterConfigs", {"resources": [dict(resource, configs=[{"name": "retention.ms", "value": mark}])]})
            for node in self.addresses:
                until(lambda: mark in str(self.exchange("DescribeConfigs", describe, node=node)))
        self.changed = False
