import java.util.List;
import org.apache.kafka.common.TopicPartition;

/** A second member joins an exactly-once pipeline while the first is processing records. Nothing fails. */
class BackgroundRevocation extends Fault {
    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        cluster.combined(Member.SHORT_SESSIONS).set("group.consumer.session.timeout.ms=45000").start();
        cluster.createTopic("orders", 2, List.of(1));
        cluster.createTopic("parcels", List.of(1));
        cluster.write(ORDERS, "left", 5);
        cluster.write(new TopicPartition("orders", 1), "right", 5);
        var first = new Member(cluster, "first", Member.NEW_PROTOCOL);
        await("the first member reads all records", () -> first.poll().values().size() == 10);

        var second = new Member(cluster, "second", Member.NEW_PROTOCOL);
        await("the second member joins", () -> second.poll().epoch() > 0);
        boolean movedEarly = within(20, () -> second.poll().values().size() == 5);
        first.copyExactlyOnce(PARCELS);
        if (movedEarly) {
            second.copyExactlyOnce(PARCELS);
        }
        await("each member has a partition", () -> first.poll().partitions() == 1 && second.poll().partitions() == 1);

        int outputs = cluster.read(PARCELS, "isolation.level=read_committed").size();
        return verdict(outputs > 10, outputs + " committed outputs for 10 inputs; a partition moved between polls: " + movedEarly);
    }
}
