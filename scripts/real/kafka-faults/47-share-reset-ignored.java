// This is bug 47 in docs/found-in-kafka.md. In Kafka's source: The leader keeps its `SharePartition` until
// `ShareSessionCache` sees a connection end and no session left. It learns of a reset only when the share coordinator
// refuses a write with FENCED_STATE_EPOCH.
//
// Public reports: We found no report. KAFKA-20910 makes every reset raise the state epoch, but that fences only writes.
//
// In Trial: No simulated run can meet it. `reset_offsets` is for consumer groups, and a worker closes its connections
// when it leaves.

import java.util.List;
import java.util.Map;

/** The offsets of an empty share group are reset while a former member still has its connection. */
class ShareResetIgnored extends Fault {
    private static final int WATCH_SECONDS = 30;

    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        cluster.combined(ShareGroup.NODE_SETTINGS).start();
        cluster.createTopic("orders", List.of(1));
        cluster.write(ORDERS, "order", 5);
        var before = new ShareGroup(cluster, "billing", "orders", "share.auto.offset.reset=earliest");
        await("all records arrive", () -> before.poll() == 5);
        before.member.commitSync();
        before.member.unsubscribe();
        await("the group is empty",
            () -> cluster.admin().describeShareGroups(List.of("billing")).all().get().get("billing").members().isEmpty());

        cluster.admin().alterShareGroupOffsets("billing", Map.of(ORDERS, 1L)).all().get();
        require("the reset is stored", before.storedStart(ORDERS) == 1);
        var after = new ShareGroup(cluster, "billing", "orders");
        boolean isReplayed = within(WATCH_SECONDS, () -> after.poll() == 4);
        if (isReplayed) {
            return verdict(false, "the records arrive again");
        }

        cluster.write(ORDERS, "later", 1);
        await("the records arrive again after a later one", () -> after.poll() > 0 && after.received.contains("order 2"));
        return verdict(true, "nothing arrives in " + WATCH_SECONDS + " s; after one more record is written: " + after.received);
    }
}
