import java.util.List;
import org.apache.kafka.clients.consumer.CommitFailedException;

/** A member is cut off past its session. Another reads on, commits and leaves. Then the first commits its old offsets. */
class FencedCommit extends Fault {
    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        Node broker = cluster.combined(Member.SHORT_SESSIONS);
        Proxy link = broker.proxy();
        broker.start();
        cluster.createTopic("orders", List.of(1));
        cluster.write(ORDERS, "early", 5);
        var zombie = new Member(cluster, "zombie", Member.NEW_PROTOCOL);
        zombie.readUntil("early 5");

        var cut = link.holdRequests(Proxy.from("zombie"));
        cluster.write(ORDERS, "late", 5);
        var successor = new Member(cluster, "successor", Member.NEW_PROTOCOL);
        successor.readUntil("late 5");
        successor.consumer.commitSync(successor.offsets());
        successor.consumer.close();
        require("the successor has committed", committed(cluster) == 10);
        zombie.reconnect(link, cut);
        Throwable error = errorOf(() -> zombie.consumer.commitSync(zombie.offsets()));
        require("the stale commit is accepted or rejected", error == null || error instanceof CommitFailedException);

        long offset = committed(cluster);
        return verdict(offset < 10, "the stale commit got " + name(error) + "; the group is at " + offset + " of 10");
    }

    private long committed(Cluster cluster) throws Exception {
        return cluster.admin().listConsumerGroupOffsets("billing").partitionsToOffsetAndMetadata().get().get(ORDERS).offset();
    }
}
