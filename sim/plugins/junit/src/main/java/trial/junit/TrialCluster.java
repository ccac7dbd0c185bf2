package trial.junit;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.opentest4j.TestAbortedException;
import trial.internal.Json;

/**
 * A Kafka cluster on free ports. In an instance field, each test gets a new one; in a static field, the class shares it.
 * Its recording stays only if a test fails.
 *
 * <pre>{@code @RegisterExtension TrialCluster kafka = new TrialCluster().topic("orders", 3);}</pre>
 */
public final class TrialCluster implements BeforeAllCallback, BeforeEachCallback, AfterEachCallback, AfterAllCallback {
    private final Map<String, Integer> topics = new LinkedHashMap<>();
    private final Map<String, Object> config = new LinkedHashMap<>();
    private final List<String> options = new ArrayList<>();
    private Integer brokers;
    private String scenario;

    private volatile Server server;
    /** The id of the class or test with which the server ends. */
    private volatile String owner;
    private volatile boolean keepsFolder;

    /** Creates a topic at the start. Other topics are created when a client first uses them. */
    public TrialCluster topic(String name, int partitions) {
        topics.put(name, partitions);
        return this;
    }

    /** Sets the number of brokers; the default is 3. */
    public TrialCluster brokers(int count) {
        brokers = count;
        return this;
    }

    /** Sets a broker config. */
    public TrialCluster config(String name, Object value) {
        config.put(name, value);
        return this;
    }

    /** Takes the topics, brokers and configs from a built-in scenario or a file, with its load and faults. */
    public TrialCluster scenario(String nameOrPath) {
        scenario = nameOrPath;
        return this;
    }

    /** Adds a flag of {@code trial serve}, such as {@code --seed} and 7. */
    public TrialCluster option(String flag, Object value) {
        options.add(Binary.flag(flag, value));
        return this;
    }

    public String bootstrapServers() {
        return running().bootstrapServers;
    }

    /** The address of the live page, which is also that of the control API. */
    public String livePage() {
        return running().control;
    }

    public Path recording() {
        return running().recording;
    }

    /** Returns the hosts, partitions, faults and violations, as {@code GET /state} does. */
    public Map<String, Object> state() {
        return running().ask("GET", "/state", null);
    }

    /** Returns each topic's number of partitions. */
    public Map<String, Integer> topics() {
        Map<String, Integer> counts = new LinkedHashMap<>();
        for (Map<String, Object> partition : Json.objects(state(), "partitions")) {
            counts.merge((String) partition.get("topic"), 1, Integer::sum);
        }
        return counts;
    }

    /** Injects a fault now, or aims it with {@code when}. The text is a {@code [[fault]]} in JSON, without {@code at}. */
    public Fault fault(String json) {
        return new Fault(running(), json);
    }

    /** Heals all active faults, and disarms the aimed ones. */
    public void heal() {
        running().ask("POST", "/heal", null);
    }

    @Override
    public void beforeAll(ExtensionContext context) throws IOException, InterruptedException {
        startUnlessRunning(context);
    }

    @Override
    public void beforeEach(ExtensionContext context) throws IOException, InterruptedException {
        startUnlessRunning(context);
    }

    @Override
    public void afterEach(ExtensionContext context) throws InterruptedException {
        leave(context);
    }

    @Override
    public void afterAll(ExtensionContext context) throws InterruptedException {
        leave(context);
    }

    private Server running() {
        if (server == null) {
            throw new TrialException("the cluster is not running; mark its field with @RegisterExtension, and use it inside a test");
        }
        return server;
    }

    private void startUnlessRunning(ExtensionContext context) throws IOException, InterruptedException {
        if (server != null) {
            return;
        }
        if (scenario != null && (!topics.isEmpty() || brokers != null || !config.isEmpty())) {
            throw new TrialException("a scenario has its own topics, brokers and config; move them into it");
        }

        // A test may have several clusters.
        ExtensionContext.Store store = context.getStore(ExtensionContext.Namespace.create(TrialCluster.class, context.getUniqueId()));
        Path folder = Folder.of(context, "cluster-" + store.computeIfAbsent(AtomicInteger.class).incrementAndGet());
        Folder.createEmpty(folder);

        server = new Server(folder, scenario != null ? List.of(scenario) : clusterFlags(), options);
        owner = context.getUniqueId();
        keepsFolder = false;
    }

    private void leave(ExtensionContext context) throws InterruptedException {
        if (server == null) {
            return;
        }
        context.getExecutionException().filter(TrialCluster::isFailure).ifPresent(failure -> {
            keepsFolder = true;
            TrialException note = new TrialException("The cluster's recording is kept: " + replay(server));
            note.setStackTrace(new StackTraceElement[0]);
            failure.addSuppressed(note);
        });

        if (context.getUniqueId().equals(owner)) {
            stop();
        }
    }

    private void stop() throws InterruptedException {
        Server stopping = server;
        server = null;

        // A test may destroy data on purpose, so the brokers' verdict is not the test's.
        Optional<String> verdict = stopping.stop();
        if (verdict.isPresent()) {
            System.err.println("warning: a test's cluster ended with " + verdict.get() + "; see " + replay(stopping));
        } else if (!keepsFolder) {
            Folder.delete(stopping.folder);
        }
    }

    private static boolean isFailure(Throwable thrown) {
        return !(thrown instanceof TestAbortedException);
    }

    private static String replay(Server server) {
        return "trial replay '" + server.recording.toString().replace("'", "'\\''") + "'";
    }

    private List<String> clusterFlags() {
        List<String> flags = new ArrayList<>();
        if (brokers != null) {
            flags.add("--brokers=" + brokers);
        }
        topics.forEach((name, partitions) -> flags.add("--topic=" + name + ":" + partitions));
        config.forEach((name, value) -> flags.add("--set=cluster.config." + name + "=" + toml(value)));
        return flags;
    }

    private static String toml(Object value) {
        return value instanceof Number || value instanceof Boolean ? value.toString() : Json.quote(value.toString());
    }
}
