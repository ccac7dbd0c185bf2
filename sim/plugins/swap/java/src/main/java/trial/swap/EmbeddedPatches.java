package trial.swap;

import static trial.swap.Hooks.PROCEED;

import java.util.List;

/** Patches the brokers of spring-kafka-test. Their helpers use only the broker's address, and so stay as they are. */
final class EmbeddedPatches {
    /** Up to 3.0 this is the broker with ZooKeeper. Later it is the interface of the other two. */
    private static final String BROKER = "org.springframework.kafka.test.EmbeddedKafkaBroker";
    private static final String ZOOKEEPER = "org.springframework.kafka.test.EmbeddedKafkaZKBroker";
    private static final String KRAFT = "org.springframework.kafka.test.EmbeddedKafkaKraftBroker";

    private EmbeddedPatches() {}

    static boolean hasLibrary() {
        return Patch.exists(BROKER);
    }

    /** Returns false if the library is absent. */
    static boolean install() {
        if (!hasLibrary()) {
            return false;
        }

        if (!new Patch(BROKER).isInterface()) {
            zooKeeper(BROKER).defineBeside("EmbeddedKafkaBroker$EmbeddedZookeeper");
            return true;
        }
        kraft().defineBeside("EmbeddedKafkaBroker");
        if (Patch.exists(ZOOKEEPER)) {
            zooKeeper(ZOOKEEPER).defineBeside("EmbeddedKafkaBroker");
        }
        return true;
    }

    private static Patch kraft() {
        Patch patch = common(KRAFT);
        // Spring has added its defaults to the broker's properties by then.
        patch.intercept("start", (broker, arguments) -> {
            new EmbeddedBroker(KRAFT, broker).startForKraft();
            return null;
        });
        patch.intercept("getBrokersAsString", (broker, arguments) -> EmbeddedBroker.cluster(broker).bootstrapServers());
        refuse(patch, "there is no Kafka server in this JVM, so use an admin client", "getCluster");
        return patch;
    }

    private static Patch zooKeeper(String name) {
        Patch patch = common(name);
        boolean startsOnce = patch.hasField("initialized");
        patch.intercept("afterPropertiesSet", (broker, arguments) -> {
            new EmbeddedBroker(name, broker).startForZooKeeper(startsOnce);
            return null;
        });
        patch.intercept("getBrokerAddress", (broker, arguments) -> new EmbeddedBroker(name, broker).address((Integer) arguments[0]));

        refuse(patch, "there is no Kafka server in this JVM, so use an admin client", "getKafkaServer", "getKafkaServers");
        refuse(patch, "to stop and start brokers, use the TrialCluster of trial-junit", "bounce", "restart");
        refuse(patch, "Trial has no ZooKeeper", "getZookeeper", "getZooKeeperClient", "getZookeeperConnectionString");
        return patch;
    }

    private static Patch common(String name) {
        Patch patch = new Patch(name);
        patch.requireFields("count", "topics", "partitionsPerTopic", "brokerProperties", "kafkaPorts", "brokerListProperty");
        patch.intercept("destroy", (broker, arguments) -> {
            Cluster.stop(broker);
            return PROCEED;
        });

        // Spring takes a field that only the original sets as proof that the broker runs.
        for (String method : List.of("addTopics", "addTopicsWithResults")) {
            if (patch.hasMethod(method)) {
                patch.removeNullChecks(method);
                patch.intercept(method, (broker, arguments) -> {
                    EmbeddedBroker.cluster(broker);
                    return PROCEED;
                });
            }
        }
        return patch;
    }

    private static void refuse(Patch patch, String reason, String... methods) {
        for (String method : methods) {
            if (patch.hasMethod(method)) {
                patch.intercept(method, (broker, arguments) -> {
                    throw Swap.refusal(method + "()", reason);
                });
            }
        }
    }
}
