import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.apache.kafka.clients.admin.NewPartitionReassignment;

/** A partition is moving from broker 1 to broker 2 when the operator decides to keep it on both. */
class ReassignmentDropsKeptReplica extends Fault {
    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        Node source = cluster.combined().start();
        Node target = cluster.broker(2).start();
        cluster.createTopic("orders", List.of(1));
        cluster.write(ORDERS, "order", 5);
        // Keeps the move running, as a large partition would.
        target.stop();
        move(cluster, List.of(2));
        require("the first move is running", isMoving(cluster));
        move(cluster, List.of(1, 2));

        target.start();
        await("the move is complete", () -> source.view(ORDERS).isrNodes().contains(2) && !isMoving(cluster));
        var replicas = source.view(ORDERS).replicaNodes();
        return verdict(!replicas.contains(1), "replicas [1, 2] were requested; the partition has " + replicas);
    }

    private static void move(Cluster cluster, List<Integer> replicas) throws Exception {
        var target = Optional.of(new NewPartitionReassignment(replicas));
        cluster.admin().alterPartitionReassignments(Map.of(ORDERS, target)).all().get();
    }

    private static boolean isMoving(Cluster cluster) throws Exception {
        return cluster.admin().listPartitionReassignments().reassignments().get().containsKey(ORDERS);
    }
}
