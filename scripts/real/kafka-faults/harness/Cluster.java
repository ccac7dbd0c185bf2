import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.TransactionDescription;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.common.utils.Utils;

/** Creates nodes, topics and clients. Node 1 is the only controller. Settings have the form "key=value". */
final class Cluster {
    static final String VERSION = System.getProperty("harness.kafka.version");
    static final int CONTROLLER_ID = 1;
    static final int BROKER_SESSION_SECONDS = 6;
    static final String ELR = "eligible.leader.replicas.version";
    /** Departures from Kafka's defaults that make a node small and quick. */
    private static final String[] NODE_SETTINGS = {
        "controller.listener.names=CONTROLLER",
        "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
        "auto.create.topics.enable=false",
        "broker.heartbeat.interval.ms=500",
        "broker.session.timeout.ms=" + BROKER_SESSION_SECONDS * 1000,
        "group.initial.rebalance.delay.ms=0",
        "offsets.topic.num.partitions=1",
        "offsets.topic.replication.factor=1",
        "transaction.state.log.num.partitions=1",
        "transaction.state.log.replication.factor=1",
        "transaction.state.log.min.isr=1",
        "log.cleaner.dedupe.buffer.size=2097152",
        "background.threads=2",
        "num.io.threads=2",
        "num.network.threads=1",
    };

    final String id = Uuid.randomUuid().toString();
    final int controllerPort = Loopback.reservePort();
    final Path data;
    final Path logs;
    /** Further arguments for `kafka-storage format`. */
    final List<String> formatOptions = new ArrayList<>();

    private final List<Node> nodes = new CopyOnWriteArrayList<>();
    private String controllerAddress = Loopback.address(controllerPort);
    private Admin admin;
    private String adminBootstrap;

    Cluster(Path data, Path logs) throws IOException {
        this.data = data;
        this.logs = logs;
    }

    /** Makes a proxy the controller's only known address. Call it right after `combined`. */
    Proxy sharedControllerProxy() throws IOException {
        var proxy = new Proxy(controllerPort);
        controllerAddress = proxy.address();
        Node node = node(CONTROLLER_ID);
        node.set("controller.quorum.voters=" + CONTROLLER_ID + "@" + controllerAddress);
        node.set("advertised.listeners=PLAINTEXT://" + node.address() + ",CONTROLLER://" + controllerAddress);
        return proxy;
    }

    /** Defines node 1 as both broker and controller. */
    Node combined(String... settings) throws IOException {
        Node node = broker(CONTROLLER_ID, settings);
        String listeners = "PLAINTEXT://" + node.address() + ",CONTROLLER://" + Loopback.address(controllerPort);
        return node.set("process.roles=broker,controller", "listeners=" + listeners);
    }

    /** Defines node 1 as a dedicated controller. */
    Node controller(String... settings) throws IOException {
        Node node = broker(CONTROLLER_ID, settings);
        return node.set("process.roles=controller", "listeners=CONTROLLER://" + Loopback.address(controllerPort));
    }

    Node broker(int id, String... settings) throws IOException {
        Node node = new Node(this, id).set(NODE_SETTINGS);
        node.set("process.roles=broker", "listeners=PLAINTEXT://" + node.address());
        node.set("controller.quorum.voters=" + CONTROLLER_ID + "@" + controllerAddress);
        nodes.add(node);
        return node.set(settings);
    }

    /** Returns a shared admin client for the running brokers. */
    Admin admin() {
        if (!bootstrap().equals(adminBootstrap)) {
            if (admin != null) {
                admin.close(Duration.ZERO);
            }
            adminBootstrap = bootstrap();
            admin = newAdmin();
        }
        return admin;
    }

    Admin newAdmin(String... settings) {
        return Admin.create(clientConfig(settings));
    }

    Admin controllerAdmin() {
        return Admin.create(parse("bootstrap.controllers=" + Loopback.address(controllerPort)));
    }

    KafkaProducer<String, String> producer(String... settings) {
        return new KafkaProducer<>(clientConfig(settings, "linger.ms=0"), new StringSerializer(), new StringSerializer());
    }

    KafkaProducer<String, String> transactionalProducer(String id, String... settings) {
        var producer = producer(Stream.concat(Stream.of("transactional.id=" + id), Stream.of(settings)).toArray(String[]::new));
        producer.initTransactions();
        return producer;
    }

    KafkaConsumer<String, String> consumer(String... settings) {
        var config = clientConfig(settings, "auto.offset.reset=earliest", "enable.auto.commit=false");
        return new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
    }

    /** Creates a topic with one partition, led by the first replica. */
    void createTopic(String name, List<Integer> replicas, String... settings) throws Exception {
        createTopic(name, 1, replicas, settings);
    }

    void createTopic(String name, int partitions, List<Integer> replicas, String... settings) throws Exception {
        var assignment = IntStream.range(0, partitions).boxed().collect(Collectors.toMap(index -> index, index -> replicas));
        admin().createTopics(List.of(new NewTopic(name, assignment).configs(Utils.propsToStringMap(parse(settings))))).all().get();
        for (Node broker : brokers()) {
            Steps.await("node " + broker.id + " knows " + name, () -> broker.knows(name));
        }
        for (int index : assignment.keySet()) {
            var partition = new TopicPartition(name, index);
            Steps.await(partition + " is served", () -> node(replicas.get(0)).highWatermark(partition) >= 0);
        }
    }

    /** Changes a topic's config, and waits until all running brokers know. */
    void configureTopic(String topic, String key, String value) throws Exception {
        configure(admin(), new ConfigResource(ConfigResource.Type.TOPIC, topic), key, value);
        for (Node broker : brokers()) {
            Steps.await("node " + broker.id + " has " + key + "=" + value, () -> value.equals(broker.topicConfig(topic, key)));
        }
    }

    static void configure(Admin admin, ConfigResource resource, String key, String value) throws Exception {
        var change = new AlterConfigOp(new ConfigEntry(key, value), AlterConfigOp.OpType.SET);
        admin.incrementalAlterConfigs(Map.of(resource, List.of(change))).all().get();
    }

    int featureLevel(String feature) throws Exception {
        var range = admin().describeFeatures().featureMetadata().get().finalizedFeatures().get(feature);
        return range == null ? 0 : range.maxVersionLevel();
    }

    /** Writes "PREFIX 1" to "PREFIX COUNT" with acks=all, a batch each. */
    void write(TopicPartition partition, String prefix, int count) throws Exception {
        try (var producer = producer()) {
            for (int i = 1; i <= count; i++) {
                producer.send(new ProducerRecord<>(partition.topic(), partition.partition(), null, prefix + " " + i)).get();
            }
        }
        Steps.note(count + " records are acknowledged in " + partition);
    }

    /** Returns all values that a new consumer finds in the partition. */
    List<String> read(TopicPartition partition, String... settings) throws Exception {
        try (var consumer = consumer(settings)) {
            consumer.assign(List.of(partition));
            long end = consumer.endOffsets(List.of(partition)).get(partition);
            var values = new ArrayList<String>();
            Steps.await(partition + " is read to its end", () -> {
                consumer.poll(Duration.ofMillis(100)).forEach(record -> values.add(record.value()));
                return consumer.position(partition) >= end;
            });
            return values;
        }
    }

    TransactionDescription transaction(String id) throws Exception {
        return admin().describeTransactions(List.of(id)).description(id).get();
    }

    /** Returns the log of this JVM's nodes and clients. */
    String log() throws IOException {
        return new String(Files.readAllBytes(logs.resolve("run.log")));
    }

    Node node(int id) {
        return nodes.stream().filter(node -> node.id == id).findAny().orElseThrow();
    }

    static Properties parse(String... settings) {
        var properties = new Properties();
        for (String setting : settings) {
            String[] keyAndValue = setting.split("=", 2);
            properties.put(keyAndValue[0], keyAndValue[1]);
        }
        return properties;
    }

    private List<Node> brokers() {
        return nodes.stream().filter(Node::isRunningBroker).toList();
    }

    private String bootstrap() {
        return brokers().stream().map(Node::address).collect(Collectors.joining(","));
    }

    Properties clientConfig(String[] settings, String... defaults) {
        var config = parse("bootstrap.servers=" + bootstrap(), "enable.metrics.push=false");
        config.putAll(parse(defaults));
        config.putAll(parse(settings));
        return config;
    }
}
