import java.io.FileInputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.lang.reflect.InvocationTargetException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.UUID;
import java.util.concurrent.FutureTask;

import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.server.metrics.KafkaYammerMetrics;

/**
 * Runs a cluster of its own inside this JVM, shuts it down, and then lets Trial fork the JVM. Each fork runs one command.
 *
 * <p>It must compile with every release from 3.6 on, into a single class.
 */
public class Template {
    static final String CLUSTER_ID = "TrialWarmUpClusterAAAA";
    static final List<Integer> NODES = List.of(1, 2);
    static final String TOPIC = "warm-up";
    /** The JVM compiles a method after 200 calls. */
    static final int ROUNDS = 250;

    public static void main(String[] words) throws Throwable {
        try {
            warmUp();
        } catch (Throwable error) {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
        }

        // Under Trial's scheduler, this call returns once in each fork.
        new FileInputStream("turns/fork").close();
        leaveCommonRandomness();

        List<String> command = Files.readAllLines(Path.of("command"));
        Object arguments = command.subList(1, command.size()).toArray(new String[0]);
        try {
            Class.forName(command.get(0)).getMethod("main", String[].class).invoke(null, arguments);
        } catch (InvocationTargetException error) {
            throw error.getCause();
        }
    }

    static void warmUp() throws Exception {
        var servers = new ArrayList<FutureTask<Object>>();
        for (int node : NODES) {
            format(node);
            servers.add(new FutureTask<>(() -> start(node)));
        }
        // A server's start waits for the quorum.
        servers.forEach(server -> new Thread(server).start());
        for (var server : servers) server.get();

        try (Admin admin = Admin.create(clientConfig())) {
            admin.createTopics(List.of(new NewTopic(TOPIC, NODES.size(), (short) NODES.size()))).all().get();
            load(admin);
        }

        // The first node is the only voter, and the others need it to shut down.
        for (int index = servers.size() - 1; index >= 0; index--) {
            call(servers.get(index).get(), "shutdown");
            call(servers.get(index).get(), "awaitShutdown");
        }

        // This registry is static. Its gauges would keep the servers in memory, and its meters would tick in each fork.
        var metrics = KafkaYammerMetrics.defaultRegistry();
        new ArrayList<>(metrics.allMetrics().keySet()).forEach(metrics::removeMetric);
        System.gc();
    }

    static Properties serverConfig(int node) {
        var config = new Properties();
        String clients = "PLAINTEXT://127.0.0.1:" + (9090 + node);
        config.put("node.id", "" + node);
        config.put("process.roles", node == 1 ? "broker,controller" : "broker");
        config.put("listeners", node == 1 ? clients + ",CONTROLLER://127.0.0.1:9090" : clients);
        config.put("controller.listener.names", "CONTROLLER");
        config.put("controller.quorum.voters", "1@127.0.0.1:9090");
        config.put("log.dirs", "logs-" + node);
        config.put("log.cleaner.dedupe.buffer.size", "8388608");
        config.put("group.initial.rebalance.delay.ms", "0");
        // An idle cluster does little else, and this is too short a life to compile that code at the usual pace.
        config.put("metadata.max.idle.interval.ms", "30");
        config.put("broker.heartbeat.interval.ms", "50");
        for (String topic : List.of("offsets.topic", "transaction.state.log")) {
            config.put(topic + ".num.partitions", "1");
            config.put(topic + ".replication.factor", "" + NODES.size());
        }
        return config;
    }

    static void format(int node) throws Exception {
        try (var file = Files.newOutputStream(Path.of("format.properties"))) {
            serverConfig(node).store(file, null);
        }

        String[] words = {"format", "-t", CLUSTER_ID, "-c", "format.properties"};
        try {
            var execute = Class.forName("kafka.tools.StorageTool").getMethod("execute", String[].class, PrintStream.class);
            execute.invoke(null, words, new PrintStream(OutputStream.nullOutputStream()));
        } catch (NoSuchMethodException error) {
            // Older releases have only a `main`, which ends the JVM.
            Path folder = Files.createDirectory(Path.of("logs-" + node));
            Files.writeString(folder.resolve("meta.properties"), "version=1\ncluster.id=" + CLUSTER_ID + "\nnode.id=" + node);
        }
    }

    static Object start(int node) throws Exception {
        Class<?> kafka = Class.forName("kafka.Kafka$");
        var build = kafka.getDeclaredMethod("buildServer", Properties.class);
        build.setAccessible(true);

        Object server = build.invoke(kafka.getField("MODULE$").get(null), serverConfig(node));
        call(server, "startup");
        return server;
    }

    static void call(Object server, String method) throws Exception {
        server.getClass().getMethod(method).invoke(server);
    }

    static Map<String, Object> clientConfig() {
        String codec = "org.apache.kafka.common.serialization.ByteArray";
        var config = new HashMap<String, Object>();
        config.put("bootstrap.servers", "127.0.0.1:9091");
        config.put("enable.metrics.push", false);
        config.put("key.serializer", codec + "Serializer");
        config.put("value.serializer", codec + "Serializer");
        config.put("key.deserializer", codec + "Deserializer");
        config.put("value.deserializer", codec + "Deserializer");
        config.put("group.id", TOPIC);
        config.put("auto.offset.reset", "earliest");
        config.put("transactional.id", TOPIC);
        return config;
    }

    /** Sends the requests of Trial's workloads and surveys. */
    static void load(Admin admin) throws Exception {
        try (var producer = new KafkaProducer<byte[], byte[]>(clientConfig());
                var consumer = new KafkaConsumer<byte[], byte[]>(clientConfig())) {
            producer.initTransactions();
            consumer.subscribe(List.of(TOPIC));
            while (consumer.assignment().isEmpty()) consumer.poll(Duration.ofMillis(100));

            for (int round = 0; round < ROUNDS; round++) {
                var partition = new TopicPartition(TOPIC, round % NODES.size());
                var offsets = Map.of(partition, new OffsetAndMetadata(round));
                producer.beginTransaction();
                producer.send(new ProducerRecord<>(TOPIC, partition.partition(), null, new byte[100])).get();
                if (round % 10 == 0) producer.sendOffsetsToTransaction(offsets, consumer.groupMetadata());
                producer.commitTransaction();

                consumer.poll(Duration.ofMillis(100));
                consumer.commitSync(offsets);
                admin.listOffsets(Map.of(partition, OffsetSpec.latest())).all().get();
                consumer.committed(offsets.keySet());
            }
        }
    }

    /** All forks have the template's generators, which would draw the same ids and timeouts in each. */
    static void leaveCommonRandomness() {
        // This uses up the bytes that were read from /dev/urandom before the fork.
        for (int count = 0; count < 64; count++) UUID.randomUUID();

        for (long count = UUID.randomUUID().getLeastSignificantBits() & 1023; count > 0; count--) {
            Math.random();
            new java.util.Random();
            // A thread's own generator depends on its id.
            new Thread("unused");
        }
    }
}
