import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.kafka.clients.admin.TransactionState;
import org.apache.kafka.clients.consumer.CommitFailedException;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.Errors;

/** A consumer of "orders" in the group "billing", without a rebalance listener. It polls only when told to. */
final class Member {
    /** Broker settings that shorten the new group protocol's session from 45 s to 6 s. */
    static final String[] SHORT_SESSIONS = {
        "group.consumer.min.session.timeout.ms=6000",
        "group.consumer.session.timeout.ms=6000",
        "group.consumer.min.heartbeat.interval.ms=500",
        "group.consumer.heartbeat.interval.ms=500",
    };
    static final String NEW_PROTOCOL = "group.protocol=consumer";
    static final String CLASSIC_PROTOCOL = "group.protocol=classic";

    final KafkaConsumer<String, String> consumer;
    private final Cluster cluster;
    private final String name;
    private final List<ConsumerRecord<String, String>> records = new ArrayList<>();

    /** The name is also the client ID. */
    Member(Cluster cluster, String name, String... settings) throws Exception {
        var all = new ArrayList<>(List.of(settings));
        if (all.contains(NEW_PROTOCOL)) {
            Steps.needs("KIP-848 by default", cluster.featureLevel("group.version") >= 1);
        }
        all.addAll(List.of("group.id=billing", "client.id=" + name, "isolation.level=read_committed"));
        this.cluster = cluster;
        this.name = name;
        consumer = cluster.consumer(all.toArray(String[]::new));
        consumer.subscribe(List.of("orders"));
    }

    Member poll() {
        consumer.poll(Duration.ofMillis(100)).forEach(records::add);
        return this;
    }

    /** Returns all values read so far. */
    List<String> values() {
        return records.stream().map(ConsumerRecord::value).toList();
    }

    void readUntil(String value) throws Exception {
        Steps.await(name + " reads " + value, () -> poll().values().contains(value));
    }

    int partitions() {
        return consumer.assignment().size();
    }

    int epoch() {
        return consumer.groupMetadata().generationId();
    }

    /** Returns the offsets that follow the records read so far. */
    Map<TopicPartition, OffsetAndMetadata> offsets() {
        var offsets = new HashMap<TopicPartition, OffsetAndMetadata>();
        for (var record : records) {
            offsets.put(new TopicPartition(record.topic(), record.partition()), new OffsetAndMetadata(record.offset() + 1));
        }
        return offsets;
    }

    /** Copies the records read so far in one transaction, following KIP-447. Aborts if the group rejects the offsets. */
    void copyExactlyOnce(TopicPartition output) throws Exception {
        try (var producer = cluster.transactionalProducer(name)) {
            producer.beginTransaction();
            values().forEach(value -> producer.send(new ProducerRecord<>(output.topic(), output.partition(), null, value)));
            producer.flush();
            Throwable error = Steps.errorOf(() -> producer.sendOffsetsToTransaction(offsets(), consumer.groupMetadata()));
            if (error == null) {
                producer.commitTransaction();
            } else {
                Steps.require("the group rejected the offsets", error instanceof CommitFailedException);
                producer.abortTransaction();
            }
        }
        var complete = Set.of(TransactionState.COMPLETE_COMMIT, TransactionState.COMPLETE_ABORT);
        Steps.await("the transaction of " + name + " is complete", () -> complete.contains(cluster.transaction(name).state()));
    }

    /** Ends a network cut that outlasted the session, and leaves the consumer time to rejoin without a poll. */
    void reconnect(Proxy link, Proxy.Hold cut) throws Exception {
        int oldEpoch = epoch();
        cut.release();
        Steps.await(name + " is fenced", () -> link.countErrors(ApiKeys.CONSUMER_GROUP_HEARTBEAT, Errors.UNKNOWN_MEMBER_ID) > 0);
        Steps.note(name + " rejoined in the background: " + Steps.within(15, () -> epoch() > oldEpoch));
    }
}
