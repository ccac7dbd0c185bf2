import java.util.List;
import org.apache.kafka.clients.producer.ProducerRecord;

/** A leader dies while one member holds a few records, and another has accepted a large batch behind them. */
class FilledHoleStall extends Fault {
    private static final int HELD = 5;
    /** More than the default of group.share.partition.max.record.locks. A batch is acquired whole. */
    private static final int BATCH = 2100;
    /** Twice as long as a lock lasts. */
    private static final int WATCH_SECONDS = 60;

    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        Node broker = cluster.combined(ShareGroup.NODE_SETTINGS).startProcess();
        cluster.createTopic("orders", List.of(1));
        cluster.write(ORDERS, "held", HELD);
        // It never polls again, so it acknowledges nothing.
        var slow = new ShareGroup(cluster, "billing", "orders", "share.auto.offset.reset=earliest", "share.record.lock.duration.ms=60000");
        await("the slow member has the first records", () -> slow.poll() == HELD);

        try (var producer = cluster.producer("batch.size=500000", "linger.ms=10000")) {
            for (int i = 0; i < BATCH; i++) {
                producer.send(new ProducerRecord<>("orders", "batch"));
            }
        }
        var quick = new ShareGroup(cluster, "billing", "orders");
        await("the quick member has the batch", () -> quick.poll() == BATCH);
        require("its acceptance is stored", quick.member.commitSync().values().stream().allMatch(error -> error.isEmpty()));

        broker.kill();
        broker.startProcess();
        await("the first records are delivered again", () -> quick.poll() == BATCH + HELD);
        require("their acceptance is stored", quick.member.commitSync().values().stream().allMatch(error -> error.isEmpty()));

        cluster.write(ORDERS, "later", 1);
        if (within(WATCH_SECONDS, () -> quick.poll() > BATCH + HELD)) {
            return verdict(false, "a later record arrives");
        }

        broker.kill();
        broker.startProcess();
        await("the later record arrives after another restart", () -> quick.poll() > BATCH + HELD);
        return verdict(true, "every record is accepted, and a later one has not arrived in " + WATCH_SECONDS + " s; after another restart it does");
    }
}
