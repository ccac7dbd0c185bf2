import java.util.List;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;

/** A share group with read_committed meets an aborted transaction that has more records than the partition has locks. */
class AbortedRecordsStall extends Fault {
    /** The default of group.share.partition.max.record.locks. */
    private static final int LOCKS = 2000;
    /** Twice as long as a lock lasts. */
    private static final int WATCH_SECONDS = 60;

    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        cluster.combined(ShareGroup.NODE_SETTINGS).start();
        ShareGroup control = afterAbort(cluster, PARCELS, LOCKS / 2);
        await("a smaller aborted transaction is passed", () -> control.poll() == 1);
        control.member.close();

        ShareGroup group = afterAbort(cluster, ORDERS, LOCKS * 2);
        boolean arrives = within(WATCH_SECONDS, () -> group.poll() > 0);
        require("the member is in its group",
            !cluster.admin().describeShareGroups(List.of("orders")).all().get().get("orders").members().isEmpty());
        return verdict(!arrives, "after " + LOCKS * 2 + " aborted records, the committed one "
            + (arrives ? "arrives" : "has not arrived in " + WATCH_SECONDS + " s") + "; after " + LOCKS / 2 + " it does");
    }

    private ShareGroup afterAbort(Cluster cluster, TopicPartition partition, int aborted) throws Exception {
        String topic = partition.topic();
        cluster.createTopic(topic, List.of(1));
        try (var producer = cluster.transactionalProducer(topic)) {
            producer.beginTransaction();
            for (int i = 0; i < aborted; i++) {
                producer.send(new ProducerRecord<>(topic, "aborted, and long enough to fill several batches"));
            }
            producer.flush();
            producer.abortTransaction();
        }
        cluster.write(partition, "committed", 1);
        await("a plain consumer gets the committed record",
            () -> cluster.read(partition, "isolation.level=read_committed").size() == 1);
        return new ShareGroup(cluster, topic, topic, "share.auto.offset.reset=earliest", "share.isolation.level=read_committed");
    }
}
