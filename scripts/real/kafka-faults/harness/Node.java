import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import java.util.function.Predicate;
import kafka.server.KafkaConfig;
import kafka.server.KafkaRaftServer;
import kafka.tools.StorageTool;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.message.DescribeConfigsRequestData;
import org.apache.kafka.common.message.DescribeConfigsResponseData;
import org.apache.kafka.common.message.ListOffsetsRequestData;
import org.apache.kafka.common.message.ListOffsetsResponseData;
import org.apache.kafka.common.message.MetadataRequestData;
import org.apache.kafka.common.message.MetadataResponseData.MetadataResponsePartition;
import org.apache.kafka.common.message.MetadataResponseData;
import org.apache.kafka.common.protocol.ApiMessage;

/** A Kafka server. It runs inside this JVM, which is much cheaper, unless it was started with `startProcess`. */
final class Node {
    final int id;
    final int port = Loopback.reservePort();
    /** Applies only while the node runs inside this JVM. */
    final ShiftedClock clock = new ShiftedClock();

    private final Cluster cluster;
    private final Path home;
    private final Properties config = new Properties();
    private KafkaRaftServer server;
    private Process process;
    private volatile boolean running;

    Node(Cluster cluster, int id) throws IOException {
        this.cluster = cluster;
        this.id = id;
        this.home = Files.createDirectories(cluster.data.resolve("node-" + id));
        set("node.id=" + id, "log.dirs=" + disk("a"));
    }

    /** Entry point of a node's own process. */
    public static void main(String[] args) {
        Main.exitWithParent();
        kafka.Kafka.main(args);
    }

    /** Changes the config file for the next start. Settings have the form "key=value". */
    Node set(String... settings) {
        config.putAll(Cluster.parse(settings));
        return this;
    }

    /** Uses disks "a" and "b" instead of "a" alone, and a third for the metadata log. */
    Node twoDisks() {
        return set("log.dirs=" + disk("a") + "," + disk("b"), "metadata.log.dir=" + disk("metadata"));
    }

    Path disk(String name) {
        return home.resolve("disk-" + name);
    }

    Path diskOf(TopicPartition partition) throws Exception {
        Predicate<String> holds = name -> Files.exists(disk(name).resolve(partition.toString()));
        Steps.await("node " + id + " stores " + partition, () -> holds.test("a") || holds.test("b"));
        return disk(holds.test("a") ? "a" : "b");
    }

    /** Routes clients and brokers to this broker through a proxy. Call it before the start. */
    Proxy proxy() throws IOException {
        var proxy = new Proxy(port);
        set("advertised.listeners=PLAINTEXT://" + proxy.address());
        return proxy;
    }

    /**
     * Routes this broker to the controller through a proxy. Call it before the start.
     * Metadata fetches can find a way around it after a timeout; hold those with `Cluster.sharedControllerProxy`.
     */
    Proxy controllerProxy() throws IOException {
        var proxy = new Proxy(cluster.controllerPort);
        set("controller.quorum.voters=" + Cluster.CONTROLLER_ID + "@" + proxy.address());
        return proxy;
    }

    Node start() throws Exception {
        format();
        server = new KafkaRaftServer(KafkaConfig.fromProps(config, false), clock);
        server.startup();
        return started();
    }

    /** Starts the node in its own JVM, so that it can be killed or paused. */
    Node startProcess() throws Exception {
        int earlier = log().length();
        spawn();
        Steps.await("node " + id + " starts", () -> !process.isAlive() || log().indexOf("Kafka Server started", earlier) >= 0);
        Steps.require("node " + id + " is alive", process.isAlive());
        return started();
    }

    /** Like `startProcess`, but doesn't wait. */
    void spawn() throws Exception {
        var command = new ArrayList<>(List.of(Path.of(System.getProperty("java.home"), "bin", "java").toString()));
        command.addAll(ManagementFactory.getRuntimeMXBean().getInputArguments());
        command.addAll(List.of("-cp", System.getProperty("java.class.path"), "Node", format().toString()));
        var output = ProcessBuilder.Redirect.appendTo(logFile().toFile());
        process = new ProcessBuilder(command).redirectErrorStream(true).redirectOutput(output).start();
        server = null;
    }

    /** Shuts down cleanly, as on SIGTERM. */
    void stop() throws Exception {
        running = false;
        if (server != null) {
            server.shutdown();
            server.awaitShutdown();
        } else {
            signal("TERM");
            process.waitFor();
        }
        Steps.note("node " + id + " has stopped");
    }

    void kill() throws Exception {
        running = false;
        signal("KILL");
        process.waitFor();
    }

    /** Sends a signal such as STOP or CONT to the node's own process. */
    void signal(String name) throws Exception {
        Steps.require("node " + id + " has its own process", process != null && process.isAlive());
        int status = new ProcessBuilder("sh", "-c", "kill -" + name + " " + process.pid()).start().waitFor();
        Steps.require("node " + id + " got SIG" + name, status == 0);
    }

    /** Returns the log of the node's own processes. See also `Cluster.log`. */
    String log() throws IOException {
        return Files.exists(logFile()) ? new String(Files.readAllBytes(logFile())) : "";
    }

    boolean isRunningBroker() {
        return running && config.getProperty("process.roles").contains("broker");
    }

    String address() {
        return config.getProperty("advertised.listeners", Loopback.address(port)).split(",")[0].replace("PLAINTEXT://", "");
    }

    /** Sends one request straight to this broker, past any proxy. */
    <T extends ApiMessage> T call(ApiMessage request, int version) throws IOException {
        try (var wire = new Wire(port)) {
            return wire.call(request, version);
        }
    }

    /** Returns this broker's view of the cluster. */
    MetadataResponseData metadata() throws IOException {
        return call(new MetadataRequestData().setTopics(null), 11);
    }

    boolean sees(Node broker) throws IOException {
        return metadata().brokers().find(broker.id) != null;
    }

    boolean knows(String topic) throws IOException {
        return metadata().topics().find(topic) != null;
    }

    MetadataResponsePartition view(TopicPartition partition) throws IOException {
        var partitions = metadata().topics().find(partition.topic()).partitions();
        return partitions.stream().filter(each -> each.partitionIndex() == partition.partition()).findAny().orElseThrow();
    }

    String topicConfig(String topic, String key) throws IOException {
        var resource = new DescribeConfigsRequestData.DescribeConfigsResource()
            .setResourceType(ConfigResource.Type.TOPIC.id()).setResourceName(topic).setConfigurationKeys(List.of(key));
        DescribeConfigsResponseData response = call(new DescribeConfigsRequestData().setResources(List.of(resource)), 4);
        return response.results().get(0).configs().get(0).value();
    }

    /** Returns the high watermark, or -1 if this broker doesn't serve the partition as its leader. */
    long highWatermark(TopicPartition partition) throws IOException {
        var latest = new ListOffsetsRequestData.ListOffsetsPartition().setPartitionIndex(partition.partition()).setTimestamp(-1);
        var topic = new ListOffsetsRequestData.ListOffsetsTopic().setName(partition.topic()).setPartitions(List.of(latest));
        ListOffsetsResponseData response = call(new ListOffsetsRequestData().setReplicaId(-1).setTopics(List.of(topic)), 6);
        return response.topics().get(0).partitions().get(0).offset();
    }

    private Node started() throws Exception {
        running = true;
        Steps.await("node " + id + " is up", () -> !isRunningBroker() || sees(this));
        return this;
    }

    private Path logFile() {
        return cluster.logs.resolve("node-" + id + ".log");
    }

    /** Formats empty disks, as container images do at each start. Returns the config file. */
    private Path format() throws IOException {
        Path file = home.resolve("server.properties");
        try (var out = Files.newOutputStream(file)) {
            config.store(out, null);
        }
        var args = new ArrayList<>(List.of("format", "--ignore-formatted", "-t", cluster.id, "-c", file.toString()));
        args.addAll(cluster.formatOptions);
        Steps.require("node " + id + " is formatted", StorageTool.execute(args.toArray(String[]::new), System.out) == 0);
        return file;
    }
}
