// This is bug 5 in docs/found-in-kafka.md. In Kafka's source: `ReplicaAlterLogDirsThread.maybePromoteFutureReplica`
// reports the new directory before the copy takes over. `LogManager.recoverAbandonedFutureLogs` and
// `findAbandonedFutureLogs` trust the directory in the metadata without comparing the two logs' end offsets.
//
// Public reports: We found no report. The recovery code came with KAFKA-16082, for failed disks.
//
// In Trial: No run can meet it, because Trial doesn't move replicas between log directories.

import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.apache.kafka.common.TopicPartitionReplica;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.protocol.ApiKeys;

/** A broker is killed after it has told the controller of a partition's new disk, but before the copy takes over. */
class DiskMoveCrash extends Fault {
    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        cluster.controller().start();
        Node broker = cluster.broker(2).twoDisks();
        Proxy toController = broker.controllerProxy();
        broker.startProcess();
        var resource = new ConfigResource(ConfigResource.Type.BROKER, "2");
        Cluster.configure(cluster.admin(), resource, "replica.alter.log.dirs.io.max.bytes.per.second", "1000");
        cluster.createTopic("orders", List.of(2));
        cluster.write(ORDERS, "order", 5);
        var assignment = Proxy.all(ApiKeys.ASSIGN_REPLICAS_TO_DIRS);
        await("the controller knows the old disk", () -> !toController.seen(assignment.and(Proxy.Exchange::answered)).isEmpty());

        // A slow response widens the window, which is otherwise a fraction of a second.
        var slowResponse = toController.holdResponses(assignment);
        Path target = broker.disk(broker.diskOf(ORDERS).equals(broker.disk("a")) ? "b" : "a");
        cluster.admin().alterReplicaLogDirs(Map.of(new TopicPartitionReplica("orders", 0, 2), target.toString())).all().get();
        require("the controller accepts the new disk", slowResponse.await("the new disk is reported").errors().isEmpty());
        // These records exceed both the throttle and one fetch, so the copy falls behind.
        cluster.write(ORDERS, "x".repeat(200_000), 15);
        broker.kill();
        slowResponse.release();
        broker.start();

        int left = cluster.read(ORDERS).size();
        return verdict(left < 20, left + " of 20 acknowledged records are left");
    }
}
