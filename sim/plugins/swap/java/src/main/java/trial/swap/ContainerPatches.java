package trial.swap;

import static trial.swap.Hooks.PROCEED;

import java.util.Map;
import trial.swap.Hooks.Hook;

/** Patches the base types of Testcontainers. The hooks act on Kafka's containers and their subclasses, and let all others proceed. */
final class ContainerPatches {
    static final String GENERIC = "org.testcontainers.containers.GenericContainer";
    /** Kafka's container classes, each with the port inside the container to which the host's clients connect. */
    static final Map<String, Integer> CLIENT_PORTS = Map.of(
            "org.testcontainers.containers.KafkaContainer", 9093,
            "org.testcontainers.kafka.KafkaContainer", 9092,
            "org.testcontainers.kafka.ConfluentKafkaContainer", 9092);

    private static final String NO_CONTAINER = "there is no container, so use a Kafka client with getBootstrapServers()";

    private ContainerPatches() {}

    static boolean hasLibrary() {
        return CLIENT_PORTS.keySet().stream().anyMatch(Patch::exists);
    }

    /** Returns false if the library is absent. */
    static boolean install() {
        if (!hasLibrary()) {
            return false;
        }

        // Defining a class loads its interfaces, so they come first.
        state().defineBeside("BindMode");
        container().defineBeside("BindMode");
        generic().defineBeside("BindMode");
        condition("TestcontainersExtension");
        condition("EnabledIfDockerAvailableCondition");
        return true;
    }

    /** Returns the class of {@link #CLIENT_PORTS} that the type is or extends, or null. */
    static Class<?> kafkaClass(Class<?> type) {
        Class<?> candidate = type;
        while (candidate != null && !CLIENT_PORTS.containsKey(candidate.getName())) {
            candidate = candidate.getSuperclass();
        }
        return candidate;
    }

    private static Patch state() {
        Patch patch = new Patch("org.testcontainers.containers.ContainerState");
        Hook isRunning = (container, arguments) -> Cluster.of(container) != null && Cluster.of(container).isAlive();
        forKafka(patch, "isRunning", isRunning);
        forKafka(patch, "isCreated", isRunning);
        forKafka(patch, "isHealthy", isRunning);
        forKafka(patch, "getHost", (container, arguments) -> "localhost");
        forKafka(patch, "getMappedPort", (container, arguments) -> new ContainerBroker(container).mappedPort((Integer) arguments[0]));
        forKafka(patch, "getLogs", (container, arguments) -> Cluster.of(container) == null ? "" : Cluster.of(container).output());
        refuse(patch, "execInContainer", "execInContainerWithUser", "copyFileToContainer", "copyFileFromContainer", "getCurrentContainerInfo");
        return patch;
    }

    private static Patch container() {
        Patch patch = new Patch("org.testcontainers.containers.Container");
        // Trial's lines go to stderr anyway.
        forKafka(patch, "followOutput", (container, arguments) -> null);
        return patch;
    }

    private static Patch generic() {
        Patch patch = new Patch(GENERIC);
        patch.requireFields("image", "createContainerCmdModifiers");
        patch.intercept("start", (container, arguments) -> {
            if (kafkaClass(container.getClass()) == null) {
                ContainerBroker.refuseClientContainer(container);
                return PROCEED;
            }
            new ContainerBroker(container).start();
            return null;
        });
        forKafka(patch, "stop", (container, arguments) -> {
            new ContainerBroker(container).stop();
            return null;
        });

        // The original pulls the image to answer this.
        forKafka(patch, "getDockerImageName", (container, arguments) -> new ContainerBroker(container).image());
        forKafka(patch, "toString", (container, arguments) -> "Trial in place of " + new ContainerBroker(container).image());
        Hook name = (container, arguments) -> Cluster.of(container) == null ? null : "trial-swap-" + Cluster.of(container).port(0);
        forKafka(patch, "getContainerId", name);
        forKafka(patch, "getContainerName", name);
        refuse(patch, "getDockerClient", "getContainerInfo");
        return patch;
    }

    /** Patches a JUnit condition that skips tests without Docker. */
    private static void condition(String simpleName) {
        String name = "org.testcontainers.junit.jupiter." + simpleName;
        if (Patch.exists(name)) {
            Patch patch = new Patch(name);
            patch.intercept("evaluateExecutionCondition", (condition, arguments) -> DockerCondition.enableForKafka(arguments[0]));
            patch.filterResult("evaluateExecutionCondition", (result, arguments) -> DockerCondition.explainSkip(result, arguments[0]));
            patch.defineBeside("Testcontainers");
        }
    }

    private static void forKafka(Patch patch, String method, Hook hook) {
        patch.intercept(method, (container, arguments) -> kafkaClass(container.getClass()) == null ? PROCEED : hook.call(container, arguments));
    }

    private static void refuse(Patch patch, String... methods) {
        for (String method : methods) {
            if (patch.hasMethod(method)) {
                forKafka(patch, method, (container, arguments) -> {
                    throw Swap.refusal(method + "()", NO_CONTAINER);
                });
            }
        }
    }
}
