// This is bug 49 in docs/found-in-kafka.md. In Kafka's source: `StreamsMembershipManager.topicPartitionsForActiveTasks`
// gives a task its partition of every source topic, without looking at the metadata.
//
// Public reports: We found no report. KAFKA-20885 fixed the same assumption in the metadata for interactive queries.
//
// In Trial: The bug is in the Java client, and no SQL query has such inputs, so no simulated run meets it.

import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.NewPartitions;
import org.apache.kafka.common.TopicPartition;

/** An application reads two topics as one stream, and one of them gains a partition. */
class UnevenInputsStall extends Fault {
    private static final int WATCH_SECONDS = 90;
    private static final List<String> TOPICS = List.of("orders", "parcels");

    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        cluster.combined().start();
        StreamsApp.needStreamsGroups(cluster);
        cluster.createTopic("orders", List.of(1));
        cluster.createTopic("parcels", List.of(1));
        cluster.write(ORDERS, "early", 1);

        var control = new StreamsApp(cluster, "control", TOPICS, "group.protocol=classic", "metadata.max.age.ms=2000");
        var app = new StreamsApp(cluster, "billing", TOPICS, "metadata.max.age.ms=2000");
        await("both applications work", () -> control.values.size() == 1 && app.values.size() == 1);

        cluster.admin().createPartitions(Map.of("orders", NewPartitions.increaseTo(2))).all().get();
        await("the coordinator has assigned a second task", () -> tasks(cluster) == 2);
        cluster.write(new TopicPartition("orders", 1), "new", 1);
        cluster.write(ORDERS, "old", 1);
        await("the application with the classic protocol reads both records", () -> control.values.size() == 3);

        boolean works = within(WATCH_SECONDS, () -> app.values.size() == 3);
        return verdict(!works, "of [early 1, new 1, old 1], the application has read " + app.values + " in state " + app.streams.state()
            + " with " + name(app.error) + ", and its group is " + StreamsApp.groupState(cluster, "billing"));
    }

    private static int tasks(Cluster cluster) throws Exception {
        var group = cluster.admin().describeStreamsGroups(List.of("billing")).all().get().get("billing");
        var tasks = group.members().stream().flatMap(member -> member.assignment().activeTasks().stream());
        return tasks.mapToInt(ids -> ids.partitions().size()).sum();
    }
}
