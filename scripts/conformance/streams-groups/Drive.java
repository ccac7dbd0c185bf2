import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.Callable;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.LongDeserializer;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Produced;
import org.apache.kafka.streams.state.Stores;

/**
 * Counts words exactly once on two instances while brokers lose power, then manages their group with kafka-streams-groups.
 * Arguments: a folder for state, and the classpath of Kafka's tools. Without CONTROL (`trial serve --control`), there are no faults.
 */
final class Drive {
    private static final String BOOTSTRAP = System.getenv("BOOTSTRAP");
    private static final String CONTROL = System.getenv().getOrDefault("CONTROL", "");
    private static final String GROUP = "counter";
    private static final int PARTITIONS = 3;
    /** The power stays off for longer than a broker's session, so that another broker takes over. */
    private static final int OFF_SECONDS = 15;
    private static final int PATIENCE_SECONDS = 150;

    private final String stateFolder;
    private final String toolJars;
    private final Admin admin = Admin.create(config());
    private final KafkaProducer<String, String> producer = new KafkaProducer<>(config(), new StringSerializer(), new StringSerializer());
    private final KafkaConsumer<String, Long> reader = new KafkaConsumer<>(
        config("isolation.level=read_committed", "auto.offset.reset=earliest"), new StringDeserializer(), new LongDeserializer());
    private final Map<String, Long> sent = new HashMap<>();
    private final Map<String, Long> counted = new HashMap<>();
    private volatile Throwable failure;

    private Drive(String stateFolder, String toolJars) {
        this.stateFolder = stateFolder;
        this.toolJars = toolJars;
    }

    public static void main(String[] arguments) {
        try {
            new Drive(arguments[0], arguments[1]).run();
            Runtime.getRuntime().halt(0);
        } catch (Exception | AssertionError e) {
            e.printStackTrace();
            Runtime.getRuntime().halt(1);
        }
    }

    private void run() throws Exception {
        prepare();
        var instances = List.of(instance(1), instance(2));
        count("at the start", 2);
        until("both instances have active and standby tasks, and know each other's", () -> instances.stream().allMatch(Drive::isSettled));

        if (!CONTROL.isEmpty()) {
            losePower("leader", "words-0");
            losePower("group coordinator", "__consumer_offsets-0");
            losePower("transaction coordinator", "__transaction_state-0");
        }
        until("kafka-streams-groups shows a stable group", () -> tool("--describe", "--state", "--group", GROUP).contains("Stable"));
        String members = tool("--describe", "--members", "--group", GROUP);
        require(members.contains("ACTIVE") && members.contains("STANDBY"), members);
        require(tool("--describe", "--group", GROUP).contains("words"), "the offsets are not described");

        instances.get(0).close();
        count("after an instance has left", 2);
        instances.get(1).close();
        manage();
    }

    private void prepare() throws Exception {
        admin.createTopics(List.of(new NewTopic("words", PARTITIONS, (short) 3), new NewTopic("counts", 1, (short) 3))).all().get();
        var standbys = new AlterConfigOp(new ConfigEntry("streams.num.standby.replicas", "1"), AlterConfigOp.OpType.SET);
        admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, GROUP), List.of(standbys))).all().get();
        reader.assign(List.of(new TopicPartition("counts", 0)));
    }

    /** Starts an instance. Without a cache, each word gives one count. */
    private KafkaStreams instance(int number) {
        var builder = new StreamsBuilder();
        builder.stream("words", Consumed.with(Serdes.String(), Serdes.String()))
            .groupBy((key, word) -> word, Grouped.with(Serdes.String(), Serdes.String()))
            .count(Materialized.as(Stores.inMemoryKeyValueStore("counts")))
            .toStream()
            .to("counts", Produced.with(Serdes.String(), Serdes.Long()));

        var streams = new KafkaStreams(builder.build(), config("application.id=" + GROUP, "group.protocol=streams",
            "processing.guarantee=exactly_once_v2", "statestore.cache.max.bytes=0", "commit.interval.ms=500",
            "application.server=instance-" + number + ":8080", "state.dir=" + stateFolder + "/" + number));
        streams.setUncaughtExceptionHandler(error -> {
            failure = error;
            return StreamThreadExceptionResponse.SHUTDOWN_CLIENT;
        });
        streams.start();
        return streams;
    }

    private static boolean isSettled(KafkaStreams streams) {
        var all = streams.state() == KafkaStreams.State.RUNNING ? streams.metadataForAllStreamsClients() : null;
        return all != null && all.size() == 2
            && all.stream().allMatch(it -> !it.topicPartitions().isEmpty() && !it.standbyTopicPartitions().isEmpty());
    }

    private void losePower(String role, String partition) throws Exception {
        send(2);
        String fault = "{\"power_off\": {\"leader_of\": \"" + partition + "\"}, \"for\": \"" + OFF_SECONDS + "s\"}";
        var request = HttpRequest.newBuilder(URI.create(CONTROL + "/fault")).POST(HttpRequest.BodyPublishers.ofString(fault));
        var answer = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build()
            .send(request.build(), HttpResponse.BodyHandlers.ofString());
        require(answer.statusCode() == 200, answer.body());
        System.out.println("the " + role + " loses power: " + answer.body().strip());
        count("after the loss of the " + role, OFF_SECONDS + 5);
    }

    private void send(int seconds) throws Exception {
        for (int i = 0; i < seconds * 10; i++) {
            String word = "word-" + i % 7;
            producer.send(new ProducerRecord<>("words", i % PARTITIONS, null, word), (where, error) -> {
                if (error != null) {
                    failure = error;
                }
            });
            sent.merge(word, 1L, Long::sum);
            Thread.sleep(100);
        }
    }

    /** Sends words, and waits until their counts have risen to the right numbers, one at a time. */
    private void count(String step, int seconds) throws Exception {
        send(seconds);
        until("all " + sent.values().stream().mapToLong(Long::longValue).sum() + " words are counted once " + step, () -> {
            for (var record : reader.poll(Duration.ofMillis(500))) {
                long due = counted.merge(record.key(), 1L, Long::sum);
                require(record.value() == due, record.key() + " has the count " + record.value() + " where " + due + " is due");
            }
            return counted.equals(sent);
        });
    }

    /** Takes the empty group through each command of kafka-streams-groups that changes it. */
    private void manage() throws Exception {
        until("kafka-streams-groups lists an empty group", () -> tool("--list", "--state").matches("(?s).*" + GROUP + " +Empty.*"));
        require(committed() > 0, "the group has no offsets");

        String reset = tool("--reset-offsets", "--to-earliest", "--input-topic", "words", "--execute", "--group", GROUP);
        require(committed() == 0, reset);
        String deleted = tool("--delete-offsets", "--input-topic", "words", "--group", GROUP);
        require(deleted.contains("Successful"), deleted);
        String gone = tool("--delete", "--delete-all-internal-topics", "--group", GROUP);
        require(!tool("--list").contains(GROUP), gone);
        until("kafka-streams-groups has reset and deleted the offsets, and deleted the group with its internal topics",
            () -> admin.listTopics().names().get().stream().noneMatch(name -> name.startsWith(GROUP)));
    }

    private long committed() throws Exception {
        var offsets = admin.listConsumerGroupOffsets(GROUP).partitionsToOffsetAndMetadata().get().entrySet().stream();
        return offsets.filter(it -> it.getKey().topic().equals("words")).mapToLong(it -> it.getValue().offset()).sum();
    }

    private String tool(String... options) throws Exception {
        var command = new ArrayList<>(List.of("java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", toolJars,
            "org.apache.kafka.tools.streams.StreamsGroupCommand", "--bootstrap-server", BOOTSTRAP));
        command.addAll(List.of(options));
        return new String(new ProcessBuilder(command).redirectErrorStream(true).start().getInputStream().readAllBytes());
    }

    private void until(String goal, Callable<Boolean> isReached) throws Exception {
        long deadline = System.nanoTime() + Duration.ofSeconds(PATIENCE_SECONDS).toNanos();
        while (!isReached.call()) {
            if (failure != null) {
                throw new AssertionError("a client failed before " + goal, failure);
            }
            require(System.nanoTime() < deadline, "gave up waiting until " + goal);
            Thread.sleep(500);
        }
        System.out.println(goal);
    }

    private static void require(boolean holds, String otherwise) {
        if (!holds) {
            throw new AssertionError(otherwise);
        }
    }

    private static Properties config(String... settings) {
        var config = new Properties();
        config.put("bootstrap.servers", BOOTSTRAP);
        for (String setting : settings) {
            config.put(setting.split("=")[0], setting.split("=", 2)[1]);
        }
        return config;
    }
}
