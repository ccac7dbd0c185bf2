import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.apache.kafka.common.protocol.ApiKeys;

/** In a cluster without eligible leader replicas, the last in-sync replica restarts with an empty mount point. */
class UnmountedDisk extends Fault {
    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        // Stands for a cluster that was created before 4.1. Kafka 3 doesn't know this feature.
        if (!Cluster.VERSION.startsWith("3.")) {
            cluster.formatOptions.addAll(List.of("--feature", Cluster.ELR + "=0"));
        }
        Node observer = cluster.combined().start();
        Node leader = cluster.broker(2).twoDisks();
        Proxy toController = leader.controllerProxy();
        leader.start();
        Node follower = cluster.broker(3).start();
        require("eligible leader replicas are off", cluster.featureLevel(Cluster.ELR) == 0);
        cluster.createTopic("orders", List.of(2, 3));
        cluster.write(ORDERS, "order", 5);
        require("both replicas have the records", observer.view(ORDERS).isrNodes().size() == 2);
        var assignment = Proxy.all(ApiKeys.ASSIGN_REPLICAS_TO_DIRS).and(Proxy.Exchange::answered);
        await("the controller knows the disk", () -> !toController.seen(assignment).isEmpty());

        follower.stop();
        leader.stop();
        Path mountPoint = leader.diskOf(ORDERS);
        Files.move(mountPoint, leader.disk("unmounted"));
        Files.createDirectory(mountPoint);
        leader.start();
        follower.start();
        if (!within(20, () -> observer.view(ORDERS).leaderId() >= 0)) {
            return verdict(false, "the empty replica is not elected; the partition has no leader");
        }
        await("both replicas are in sync again", () -> observer.view(ORDERS).isrNodes().size() == 2);

        int left = cluster.read(ORDERS).size();
        return verdict(left < 5, left + " of 5 records are left, with both replicas in sync");
    }
}
