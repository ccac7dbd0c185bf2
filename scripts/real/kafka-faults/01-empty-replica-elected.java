import java.util.List;
import org.apache.kafka.common.utils.Utils;

/** Both replicas stop cleanly. The last one to stop gets a new disk and starts first. */
class EmptyReplicaElected extends Fault {
    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        Node observer = cluster.combined().start();
        Node replaced = cluster.broker(2).start();
        Node intact = cluster.broker(3).start();
        cluster.createTopic("orders", List.of(2, 3));
        cluster.write(ORDERS, "order", 5);
        require("both replicas have the records", observer.view(ORDERS).isrNodes().size() == 2);

        intact.stop();
        replaced.stop();
        Utils.delete(replaced.disk("a").toFile());
        replaced.start();
        intact.start();
        if (!within(20, () -> observer.view(ORDERS).leaderId() >= 0)) {
            return verdict(false, "the empty replica is not elected; the partition has no leader");
        }
        await("both replicas are in sync again", () -> observer.view(ORDERS).isrNodes().size() == 2);

        int left = cluster.read(ORDERS).size();
        return verdict(left < 5, left + " of 5 records are left, with both replicas in sync");
    }
}
