import java.time.Duration;
import java.util.List;
import org.apache.kafka.clients.consumer.Consumer;

/** A group's last KIP-848 member leaves, and the coordinator restarts before the classic member's next heartbeat. */
class DowngradeForgetsPartitions extends Fault {
    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        Node broker = cluster.combined().start();
        needs("KIP-848 by default", cluster.featureLevel("group.version") > 0);
        cluster.createTopic("orders", 2, List.of(1));
        // The long interval leaves a slow machine time to stop the broker between two heartbeats.
        var classic = cluster.consumer("group.id=billing", "heartbeat.interval.ms=10000");
        var upgraded = cluster.consumer("group.id=billing", "group.protocol=consumer");
        upgraded.subscribe(List.of("orders"));
        await("the upgraded member has both partitions", () -> poll(upgraded) == 2);
        classic.subscribe(List.of("orders"));
        await("each member has one partition", () -> poll(upgraded) == 1 & poll(classic) == 1);

        double before = heartbeats(classic);
        upgraded.close();
        await("the group is classic and rebalancing", () -> state(cluster).equals("Classic PreparingRebalance"));
        broker.stop();
        require("the classic member has not heard of the rebalance", heartbeats(classic) == before);
        broker.start();

        // Seven heartbeats outlast the 45 s session of the member that left.
        await("the member takes over or sends seven heartbeats", () -> poll(classic) == 2 || heartbeats(classic) >= before + 7);
        int owned = poll(classic);
        require("the group is stable", state(cluster).equals("Classic Stable"));
        return verdict(owned < 2, "the only member of a stable group has " + owned + " of 2 partitions");
    }

    /** Returns the number of assigned partitions. */
    private static int poll(Consumer<?, ?> consumer) {
        consumer.poll(Duration.ofMillis(50));
        return consumer.assignment().size();
    }

    /** Counts answered heartbeats. */
    private static double heartbeats(Consumer<?, ?> consumer) {
        var total = consumer.metrics().values().stream().filter(metric -> metric.metricName().name().equals("heartbeat-total"));
        return (double) total.findAny().orElseThrow().metricValue();
    }

    private static String state(Cluster cluster) throws Exception {
        var group = cluster.admin().describeConsumerGroups(List.of("billing")).all().get().get("billing");
        return group.type() + " " + group.groupState();
    }
}
