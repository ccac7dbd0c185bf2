import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.apache.kafka.clients.admin.NewPartitionReassignment;
import org.apache.kafka.common.protocol.ApiKeys;

/** A slow move from broker 1 to broker 2 is redirected to broker 3, and then cancelled. */
class CancelledMove extends Fault {
    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        Node leader = cluster.combined();
        Proxy link = leader.proxy();
        leader.start();
        cluster.broker(2).start();
        cluster.broker(3).start();
        cluster.createTopic("orders", List.of(1));

        link.holdRequests(Proxy.all(ApiKeys.FETCH));
        for (int target : List.of(2, 3)) {
            var move = Optional.of(new NewPartitionReassignment(List.of(target)));
            cluster.admin().alterPartitionReassignments(Map.of(ORDERS, move)).all().get();
            await("the move to " + target + " is under way", () -> leader.view(ORDERS).replicaNodes().contains(target));
        }
        cluster.admin().alterPartitionReassignments(Map.of(ORDERS, Optional.empty())).all().get();
        await("the move is cancelled", () -> !leader.view(ORDERS).replicaNodes().contains(3));
        require("no move is left", cluster.admin().listPartitionReassignments().reassignments().get().isEmpty());

        var replicas = leader.view(ORDERS).replicaNodes();
        return verdict(!replicas.equals(List.of(1)), "the replicas were [1] and are " + replicas);
    }
}
