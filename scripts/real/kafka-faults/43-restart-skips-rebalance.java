import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.NewPartitions;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.CooperativeStickyAssignor;
import org.apache.kafka.clients.consumer.RangeAssignor;
import org.apache.kafka.common.protocol.ApiKeys;

/** Static members restart when a rebalance is due: the second round of a cooperative one, and one for a new partition. */
class RestartSkipsRebalance extends Fault {
    private static final int SESSION_SECONDS = 30;

    private Cluster cluster;

    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        this.cluster = cluster;
        Node broker = cluster.combined();
        Proxy link = broker.proxy();
        broker.start();

        int afterFirstRound = betweenRounds(link);
        int afterGrowth = whileTopicGrows();
        return verdict(afterFirstRound < 2 || afterGrowth < 2, "stable groups have " + afterFirstRound
            + " of 2 partitions after a restart between the rounds, and " + afterGrowth + " of 2 after their topic grew");
    }

    private int betweenRounds(Proxy link) throws Exception {
        cluster.createTopic("orders", 2, List.of(1));
        var first = member("orders", "first", CooperativeStickyAssignor.class);
        await("the first member has both partitions", () -> poll(first) == 2);

        // A member asks for the second round in the poll in which it learns the result of the first.
        var result = link.holdResponses(Proxy.all(ApiKeys.SYNC_GROUP).and(Proxy.from("first")));
        var second = member("orders", "second", CooperativeStickyAssignor.class);
        await("the first round is over", () -> {
            poll(first, second);
            return second.groupMetadata().generationId() > 0 && isStableWithOnePartition("orders");
        });
        first.close(Duration.ZERO);
        result.release();

        return owned("orders", member("orders", "first", CooperativeStickyAssignor.class), second);
    }

    private int whileTopicGrows() throws Exception {
        cluster.createTopic("parcels", 1, List.of(1));
        var leader = member("parcels", "leader", RangeAssignor.class);
        await("the leader has the only partition", () -> poll(leader) == 1);
        leader.close();

        cluster.admin().createPartitions(Map.of("parcels", NewPartitions.increaseTo(2))).all().get();
        await("the broker knows the new partition",
            () -> cluster.admin().describeTopics(List.of("parcels")).allTopicNames().get().get("parcels").partitions().size() == 2);

        return owned("parcels", member("parcels", "leader", RangeAssignor.class));
    }

    /** Waits for two sessions, and for many refreshes of the metadata, that the members get both partitions. */
    private int owned(String group, Consumer<?, ?>... members) throws Exception {
        await("the restarted member has a partition", () -> poll(members) > 0);
        if (!within(2 * SESSION_SECONDS, () -> poll(members) == 2)) {
            require("the group is stable", isStableWithOnePartition(group));
        }
        return poll(members);
    }

    /** The group is named after its topic. */
    private Consumer<?, ?> member(String topic, String name, Class<?> assignor) {
        var consumer = cluster.consumer("group.id=" + topic, "client.id=" + name, "group.instance.id=" + name,
            "session.timeout.ms=" + SESSION_SECONDS * 1000, "metadata.max.age.ms=2000",
            "partition.assignment.strategy=" + assignor.getName());
        consumer.subscribe(List.of(topic));
        return consumer;
    }

    /** Returns the number of assigned partitions. */
    private static int poll(Consumer<?, ?>... members) {
        int partitions = 0;
        for (var member : members) {
            member.poll(Duration.ofMillis(50));
            partitions += member.assignment().size();
        }
        return partitions;
    }

    private boolean isStableWithOnePartition(String name) throws Exception {
        var group = cluster.admin().describeConsumerGroups(List.of(name)).all().get().get(name);
        int partitions = group.members().stream().mapToInt(member -> member.assignment().topicPartitions().size()).sum();
        return group.state().toString().equals("Stable") && partitions == 1;
    }
}
