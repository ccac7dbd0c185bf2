package trial.swap;

import com.github.dockerjava.api.command.InspectContainerResponse;
import com.github.dockerjava.api.model.PortBinding;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.testcontainers.containers.GenericContainer;
import org.testcontainers.images.RemoteDockerImage;
import org.testcontainers.lifecycle.Startables;
import org.testcontainers.utility.DockerImageName;

/** Starts and stops a cluster in place of a Kafka container, and calls the methods that its subclasses override for that. */
final class ContainerBroker {
    /** Releases before 1.17 lack this field. */
    private static final String COPIES = "copyToTransferableContainerPathMap";

    private final GenericContainer<?> container;
    private final Members members;
    private final Class<?> kafkaClass;
    private final int clientPort;

    ContainerBroker(Object container) throws ClassNotFoundException {
        this.container = (GenericContainer<?>) container;
        members = new Members(ContainerPatches.GENERIC, container);
        kafkaClass = ContainerPatches.kafkaClass(container.getClass());
        clientPort = ContainerPatches.CLIENT_PORTS.get(kafkaClass.getName());
    }

    /** Throws if another kind of container would look for Kafka in a Docker network. Sharing the network alone does no harm. */
    static void refuseClientContainer(Object starting) throws Exception {
        GenericContainer<?> client = (GenericContainer<?>) starting;
        if (client.getNetwork() == null) {
            return;
        }

        boolean dependsOnKafka = client.getDependencies().stream().anyMatch(other -> isKafkaBeside(other, client));
        boolean namesKafka = Cluster.running().keySet().stream()
                .anyMatch(other -> isKafkaBeside(other, client) && mentions(client, (GenericContainer<?>) other));
        if (dependsOnKafka || namesKafka) {
            throw Swap.refusal("The container " + imageOf(client), "it needs Kafka in a Docker network, and Trial listens only on this host");
        }
    }

    void start() throws Exception {
        synchronized (container) {
            if (Cluster.of(container) != null) {
                return;
            }
            Startables.deepStart(container.getDependencies()).get();
            members.call("configure");
            warnOfIdleSettings();

            Map<String, String> env = new TreeMap<>();
            container.getEnvMap().forEach((name, value) -> env.put(name, value == null ? "" : value));
            Map<String, Object> description = new LinkedHashMap<>();
            description.put("original", "Testcontainers' " + kafkaClass.getSimpleName());
            description.put("image", image());
            description.put("ports", List.of(hostPort()));
            description.put("env", env);
            Cluster cluster = Cluster.start(container, description);

            // Before 1.16, the address has the port from this field.
            Members own = new Members(kafkaClass.getName(), container);
            if (own.has("port")) {
                own.set("port", cluster.port(0));
            }
        }

        try {
            // Some releases before 1.19 run a command in the container there.
            if (declares(kafkaClass, "containerIsStarted")) {
                warnOfOverride("containerIsStarted");
            } else {
                members.call("containerIsStarted", new InspectContainerResponse(), false);
            }
        } catch (Exception error) {
            Cluster.stop(container);
            throw error;
        }
    }

    void stop() throws Exception {
        if (Cluster.of(container) == null) {
            return;
        }

        try {
            members.call("containerIsStopping", new InspectContainerResponse());
        } finally {
            Cluster.stop(container);
        }
        members.call("containerIsStopped", new InspectContainerResponse());
    }

    int mappedPort(int port) {
        Cluster cluster = Cluster.of(container);
        if (cluster == null) {
            throw new IllegalStateException("Mapped port can only be obtained after the container is started");
        }
        if (port != clientPort) {
            throw Swap.refusal("getMappedPort(" + port + ")", "Trial serves only Kafka's port " + clientPort);
        }
        return cluster.port(0);
    }

    String image() throws Exception {
        return imageOf(container);
    }

    /** Returns the fixed port that the test asked for, or 0. */
    private int hostPort() throws ReflectiveOperationException {
        int hostPort = 0;
        for (PortBinding binding : PortBindings.of(container, members.get("createContainerCmdModifiers"))) {
            int inside = binding.getExposedPort().getPort();
            String outside = binding.getBinding().getHostPortSpec();
            if (inside != clientPort) {
                Console.sayOnce("warning: the binding of the container's port " + inside + " has no effect; Trial serves only port " + clientPort);
            } else if (outside != null && !outside.isEmpty()) {
                hostPort = Integer.parseInt(outside.split("-")[0]);
            }
        }
        return hostPort;
    }

    @SuppressWarnings("deprecation")
    private void warnOfIdleSettings() throws ReflectiveOperationException {
        // Testcontainers gives this prefix to the listeners that withListener adds.
        boolean hasOwnListener = container.getEnvMap().getOrDefault("KAFKA_LISTENERS", "").contains("TC-");
        if (container.getNetwork() != null || hasOwnListener) {
            Console.sayOnce("warning: withNetwork and withListener have no effect; other containers cannot reach Trial");
        }

        boolean hasFiles = !container.getBinds().isEmpty() || !container.getCopyToFileContainerPathMap().isEmpty()
                || (members.has(COPIES) && !members.<Map<?, ?>>get(COPIES).isEmpty());
        if (hasFiles) {
            Console.sayOnce("warning: files that are copied or mounted into the Kafka container have no effect");
        }

        warnOfOverride("containerIsStarting");
    }

    private void warnOfOverride(String method) {
        for (Class<?> type = container.getClass(); type != kafkaClass; type = type.getSuperclass()) {
            if (declares(type, method)) {
                Console.sayOnce("warning: " + type.getName() + "." + method + " is not called, since there is no container");
            }
        }
    }

    private static boolean declares(Class<?> type, String name) {
        return Arrays.stream(type.getDeclaredMethods()).anyMatch(method -> method.getName().equals(name));
    }

    private static String imageOf(GenericContainer<?> container) throws Exception {
        Object name = new Members(RemoteDockerImage.class.getName(), container.getImage()).call("getImageName");
        return ((DockerImageName) name).toString();
    }

    private static boolean isKafkaBeside(Object other, GenericContainer<?> client) {
        return ContainerPatches.kafkaClass(other.getClass()) != null && ((GenericContainer<?>) other).getNetwork() == client.getNetwork();
    }

    private static boolean mentions(GenericContainer<?> client, GenericContainer<?> kafka) {
        String[] command = client.getCommandParts();
        String settings = client.getEnvMap().values() + " " + (command == null ? "" : String.join(" ", command));
        return kafka.getNetworkAliases().stream()
                .anyMatch(alias -> Pattern.compile("(?<![\\w.-])" + Pattern.quote(alias) + ":\\d").matcher(settings).find());
    }
}
