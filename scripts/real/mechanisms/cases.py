"""The mechanisms that are staged on Apache Kafka, each with its fix and with what its check promises to show."""

from dataclasses import dataclass, field, replace
from typing import Literal

Settings = dict[str, str]
JAVA, LIBRDKAFKA = "java", "librdkafka"

# The lines that each broker's config gets. CLOSED is a port at which nothing listens.
BROKERS = {
    "sound": ["auto.create.topics.enable=false", "transaction.state.log.num.partitions=1"],
    "default-replicas": ["transaction.state.log.replication.factor=3", "transaction.state.log.min.isr=2"],
    "misadvertised": ["advertised.listeners=PLAINTEXT://127.0.0.1:CLOSED"],
}


@dataclass(frozen=True)
class Play:
    """One run of an application. In a setting, NAME stands for the name of its own topic and group."""

    action: Literal["subscribe", "assign", "produce"]
    config: Settings = field(default_factory=dict)
    broker: str = "sound"
    # The topic's config. None leaves the topic to the broker.
    topic: Settings | None = field(default_factory=dict)
    # The records that a consumer reads, or the bytes of a producer's record.
    amount: int = 1
    key: str = "key"
    first_record_s: float = 0
    other_records_s: float = 0
    # The configs of another client, which starts before the application or while it works on its first record.
    rival_before: Settings | None = None
    rival_meanwhile: Settings | None = None

    def setting(self, name: str, value: str) -> Play:
        return replace(self, config=self.config | {name: value})


@dataclass(frozen=True)
class Check:
    """A pattern that the client's log, the broker's log or a command's output must show after the error."""

    source: str
    pattern: str


@dataclass(frozen=True)
class Case:
    mechanism: str
    client: str
    broken: Play
    fixed: Play
    check: Check | None = None

    @property
    def name(self) -> str:
        return f"{self.mechanism}.{self.client}"


def group_cases(client: str) -> list[Case]:
    timers = {"max.poll.interval.ms": "6000", "session.timeout.ms": "6000", "heartbeat.interval.ms": "1000"}
    slow = Play("subscribe", timers, amount=40, first_record_s=0.25, other_records_s=0.25)
    blocked = Play("subscribe", timers, first_record_s=9)
    assigning = Play("assign", rival_before={"group.id": "NAME", "client.id": "other"})
    assignor = "org.apache.kafka.clients.consumer.CooperativeStickyAssignor" if client == JAVA else "cooperative-sticky"
    sticky = Play("subscribe", {"partition.assignment.strategy": assignor}, rival_before={"group.id": "NAME"})
    static = {"group.id": "NAME", "group.instance.id": "app-1"}
    twin = Play("subscribe", static, first_record_s=5, rival_meanwhile=static)
    hasty = Play("subscribe", {"session.timeout.ms": "5000"})

    members = Check("kafka-consumer-groups --describe --members --group NAME", r"\sother\s")
    state = Check("kafka-consumer-groups --describe --state --group NAME", r"\srange\s")
    cases = [
        Case("blocked-between-polls", client, blocked, blocked.setting("max.poll.interval.ms", "30000")),
        Case("assign-beside-subscribe", client, assigning, assigning.setting("group.id", "NAME-2"), members),
        Case("no-common-assignor", client, sticky, replace(sticky, rival_before=None), state),
        Case("one-instance-id-twice", client, twin, twin.setting("group.instance.id", "app-2"), replace(members, pattern="app-1")),
        Case("session-below-minimum", client, hasty, hasty.setting("session.timeout.ms", "6000")),
    ]
    # librdkafka hands out one record at a time.
    if client == JAVA:
        expired = Check("client", "poll timeout has expired")
        cases.append(Case("slow-batch", client, slow, slow.setting("max.poll.records", "5"), expired))
    return cases


def transaction_cases(client: str) -> list[Case]:
    own_id = {"transactional.id": "NAME"}
    lonely = Play("produce", own_id | ({"max.block.ms": "20000"} if client == JAVA else {}), broker="default-replicas")
    twin = Play("produce", own_id, rival_meanwhile=own_id)
    # The coordinator looks for expired transactions every 10 s.
    late = Play("produce", own_id | {"transaction.timeout.ms": "5000"}, first_record_s=20)

    topics = Check("kafka-topics --list", r"(?s)\A(?!.*__transaction_state).*NAME")
    twice = Check("broker", "(?s)(Initialized transactionalId NAME .*){2}")
    rollback = Check("broker", "Completed rollback of ongoing transaction.* NAME due to timeout")
    return [
        Case("too-few-brokers-for-transactions", client, lonely, replace(lonely, broker="sound"), topics),
        Case("one-transactional-id-twice", client, twin, twin.setting("transactional.id", "NAME-2"), twice),
        Case("transaction-outlasts-timeout", client, late, late.setting("transaction.timeout.ms", "60000"), rollback),
    ]


def producer_cases(client: str) -> list[Case]:
    is_java = client == JAVA
    large = Play("produce", {"max.request.size" if is_java else "message.max.bytes": "5000000"}, amount=2_000_000)
    keyless = Play("produce", topic={"cleanup.policy": "compact"}, key="")
    missing = Play("produce", {"max.block.ms": "15000"} if is_java else {}, topic=None)
    timers = {"delivery.timeout.ms": "20000", "request.timeout.ms": "10000"}
    misled = Play("produce", timers, broker="misadvertised", topic=None)

    configs = "kafka-configs --describe --all --topic NAME"
    limit, policy = Check(configs, "max.message.bytes=1048588"), Check(configs, "cleanup.policy=compact")
    topics = Check("kafka-topics --list", r"(?s)\A(?!.*NAME)")
    node = Check("client", r"Connection to node \d+ .* could not be established") if is_java else None
    return [
        Case("record-above-broker-limit", client, large, replace(large, topic={"max.message.bytes": "5000000"}), limit),
        Case("no-key-in-compacted-topic", client, keyless, replace(keyless, key="key"), policy),
        Case("topic-does-not-exist", client, missing, replace(missing, topic={}), topics),
        Case("wrong-advertised-listener", client, misled, replace(misled, broker="sound", topic={}), node),
    ]


CASES = sorted(
    (case for cases in (group_cases, transaction_cases, producer_cases) for client in (JAVA, LIBRDKAFKA) for case in cases(client)),
    key=lambda case: case.name,
)
