// Gives a mirror from cluster A to cluster B its input, and prints what it has made of it.
// Usage: java Drive.java BOOTSTRAP_OF_A BOOTSTRAP_OF_B
// It waits for the mirror after each small step, so the output does not depend on timing.
import java.time.Duration;
import java.util.*;
import java.util.concurrent.Callable;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.connect.mirror.*;

class Drive {
    static final List<String> COPIED = List.of("orders", "payments");
    static final TopicPartition LONG = new TopicPartition("orders", 0);
    static final TopicPartition SHORT = new TopicPartition("orders", 1);
    static final TopicPartition WITH_MARKERS = new TopicPartition("payments", 0);

    static String source, target;
    static Admin a, b;
    static int written;

    public static void main(String[] servers) throws Exception {
        source = servers[0];
        target = servers[1];
        a = Admin.create(Map.of("bootstrap.servers", source));
        b = Admin.create(Map.of("bootstrap.servers", target));

        createTopics();
        produce();
        commit("at-start", 0, 0, 0);
        commit("far-behind", 700, 50, 9);
        commit("behind", 2500, 101, 40);
        commit("near", 3950, 102, 64);
        commit("at-end", 4000, 250, 78);
        commit("connect-excluded", 100, 100, 10);
        printGroups("at-start", "far-behind", "behind", "near", "at-end");

        commit("behind", 3300, 240, 50);
        commit("near", 1200, 102, 64);
        await("the second checkpoints", () -> translated("behind").get(copy(LONG)).offset() > 2500
            && translated("near").get(copy(LONG)).offset() <= 1200);
        printGroups("behind", "near");

        var retention = new AlterConfigOp(new ConfigEntry("retention.ms", "7200000"), AlterConfigOp.OpType.SET);
        a.incrementalAlterConfigs(Map.of(resource("payments"), List.of(retention))).all().get();
        a.createPartitions(Map.of("payments", NewPartitions.increaseTo(3))).all().get();
        await("the change to payments", () -> configs("A.payments").containsKey("retention.ms")
            && describe("A.payments").partitions().size() == 3);
        // The new partitions restart the task. It commits as it stops, which syncs its last records.
        await("the last syncs", () -> synced("at-end").equals(Map.of(
            copy(LONG), new OffsetAndMetadata(4000, "of at-end"),
            copy(SHORT), new OffsetAndMetadata(250),
            copy(WITH_MARKERS), new OffsetAndMetadata(72))));
        printTopics();
        printOwnRecords();
        System.exit(0);
    }

    static void createTopics() throws Exception {
        var configs = Map.of("retention.ms", "3600000", "min.insync.replicas", "2", "max.message.bytes", "2000000");
        a.createTopics(List.of(
            new NewTopic("orders", 2, (short) 3).configs(configs),
            new NewTopic("payments", 1, (short) 3),
            new NewTopic("orders.replica", 1, (short) 3),
            new NewTopic("B.orders", 1, (short) 3))).all().get();
        await("the copies", () -> b.listTopics().names().get().containsAll(List.of("A.orders", "A.payments")));
        // A task that restarts writes other syncs, so the tasks must have settled.
        Thread.sleep(8000);
    }

    static void produce() throws Exception {
        try (var producer = producer(Map.of())) {
            for (int round = 0; round < 10; round++) send(producer, LONG, 400);
            send(producer, SHORT, 250);
        }
        try (var producer = producer(Map.of("transactional.id", "payer"))) {
            producer.initTransactions();
            for (int round = 0; round < 6; round++) {
                producer.beginTransaction();
                send(producer, WITH_MARKERS, 12);
                if (round % 3 == 1) producer.abortTransaction();
                else producer.commitTransaction();
            }
        }
        Thread.sleep(1000);
    }

    // Writes too few records to reach the limit of ten outstanding syncs, and waits for their copies.
    static void send(KafkaProducer<byte[], byte[]> producer, TopicPartition to, int count) throws Exception {
        long before = end(b, copy(to));
        for (int i = 0; i < count; i++, written++) {
            byte[] key = written % 5 == 0 ? null : ("k" + written % 17).getBytes();
            byte[] value = written % 11 == 0 ? null : ("v" + written).getBytes();
            var record = new ProducerRecord<>(to.topic(), to.partition(), key, value);
            record.headers().add("n", ("" + written).getBytes());
            producer.send(record);
        }
        producer.flush();
        await("copies in " + to, () -> end(b, copy(to)) == before + count);
        Thread.sleep(200);
    }

    static void commit(String group, long inLong, long inShort, long withMarkers) throws Exception {
        a.alterConsumerGroupOffsets(group, Map.of(
            LONG, new OffsetAndMetadata(inLong, "of " + group),
            SHORT, new OffsetAndMetadata(inShort),
            WITH_MARKERS, new OffsetAndMetadata(withMarkers))).all().get();
    }

    static void printGroups(String... groups) throws Exception {
        for (String group : groups) await("the offsets of " + group, () -> synced(group).size() == 3);
        Thread.sleep(4000);
        for (String group : groups) {
            System.out.println("translated " + group + " " + sorted(translated(group)));
            System.out.println("synced " + group + " " + sorted(synced(group)));
        }
    }

    static void printTopics() throws Exception {
        for (String topic : new TreeSet<>(b.listTopics().names().get())) {
            var partitions = describe(topic).partitions();
            System.out.printf("topic %s: %d partitions, %d replicas, %s%n",
                topic, partitions.size(), partitions.get(0).replicas().size(), configs(topic));
        }
        for (var partition : List.of(LONG, SHORT, WITH_MARKERS)) {
            var originals = read(source, partition);
            var copies = read(target, copy(partition));
            boolean isEqual = originals.stream().map(Drive::content).toList().equals(copies.stream().map(Drive::content).toList());
            System.out.printf("records %s: %d, equal to the source's: %b%n", copy(partition), copies.size(), isEqual);
        }
    }

    static void printOwnRecords() {
        var lines = new TreeMap<String, List<String>>();
        for (var record : read(source, new TopicPartition("mm2-offset-syncs.B.internal", 0))) {
            var sync = OffsetSync.deserializeRecord(record);
            if (!COPIED.contains(sync.topicPartition().topic())) continue;
            lines.computeIfAbsent("syncs " + sync.topicPartition(), it -> new ArrayList<>())
                .add(sync.upstreamOffset() + ":" + sync.downstreamOffset());
        }
        for (var record : read(target, new TopicPartition("A.checkpoints.internal", 0))) {
            var checkpoint = Checkpoint.deserializeRecord(record);
            lines.computeIfAbsent("checkpoints " + checkpoint.consumerGroupId() + " " + checkpoint.topicPartition(), it -> new ArrayList<>())
                .add(checkpoint.upstreamOffset() + ":" + checkpoint.downstreamOffset() + " " + HexFormat.of().formatHex(record.value()));
        }
        lines.forEach((name, values) -> System.out.println(name + " " + values));

        var heartbeat = Heartbeat.deserializeRecord(read(target, new TopicPartition("heartbeats", 0)).get(0));
        System.out.println("heartbeat " + heartbeat.sourceClusterAlias() + "->" + heartbeat.targetClusterAlias());
    }

    static String content(ConsumerRecord<byte[], byte[]> record) {
        return record.timestamp() + Arrays.toString(record.key()) + Arrays.toString(record.value())
            + Arrays.toString(record.headers().toArray());
    }

    static List<ConsumerRecord<byte[], byte[]>> read(String cluster, TopicPartition partition) {
        var records = new ArrayList<ConsumerRecord<byte[], byte[]>>();
        Map<String, Object> config = Map.of("bootstrap.servers", cluster, "auto.offset.reset", "earliest", "fetch.max.wait.ms", 20);
        try (var consumer = new KafkaConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.assign(List.of(partition));
            long end = consumer.endOffsets(List.of(partition)).get(partition);
            while (consumer.position(partition) < end) consumer.poll(Duration.ofMillis(100)).forEach(records::add);
        }
        return records;
    }

    static KafkaProducer<byte[], byte[]> producer(Map<String, Object> own) {
        var config = new HashMap<>(own);
        config.put("bootstrap.servers", source);
        return new KafkaProducer<>(config, new ByteArraySerializer(), new ByteArraySerializer());
    }

    static Map<TopicPartition, OffsetAndMetadata> translated(String group) throws Exception {
        return RemoteClusterUtils.translateOffsets(Map.of("bootstrap.servers", target), "A", group, Duration.ofSeconds(30));
    }

    static Map<TopicPartition, OffsetAndMetadata> synced(String group) throws Exception {
        return b.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata().get();
    }

    static Map<String, String> sorted(Map<TopicPartition, OffsetAndMetadata> offsets) {
        var sorted = new TreeMap<String, String>();
        offsets.forEach((partition, it) -> sorted.put(partition.toString(), (it.offset() + " " + it.metadata()).trim()));
        return sorted;
    }

    static Map<String, String> configs(String topic) throws Exception {
        var set = new TreeMap<String, String>();
        for (var entry : b.describeConfigs(List.of(resource(topic))).all().get().get(resource(topic)).entries()) {
            if (entry.source() == ConfigEntry.ConfigSource.DYNAMIC_TOPIC_CONFIG) set.put(entry.name(), entry.value());
        }
        return set;
    }

    static TopicDescription describe(String topic) throws Exception {
        return b.describeTopics(List.of(topic)).allTopicNames().get().get(topic);
    }

    static long end(Admin cluster, TopicPartition partition) throws Exception {
        return cluster.listOffsets(Map.of(partition, OffsetSpec.latest())).all().get().get(partition).offset();
    }

    static ConfigResource resource(String topic) {
        return new ConfigResource(ConfigResource.Type.TOPIC, topic);
    }

    static TopicPartition copy(TopicPartition partition) {
        return new TopicPartition("A." + partition.topic(), partition.partition());
    }

    static void await(String what, Callable<Boolean> condition) throws Exception {
        for (long deadline = System.currentTimeMillis() + 180_000; !condition.call(); Thread.sleep(250)) {
            if (System.currentTimeMillis() > deadline) throw new IllegalStateException("waited three minutes for " + what);
        }
    }
}
