import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.apache.kafka.clients.admin.NewPartitionReassignment;
import org.apache.kafka.common.ElectionType;

/** A partition with one replica moves to broker 2, which later crashes. `parcels` was always there, for comparison. */
class MovedReplicaStaysEligible extends Fault {
    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        Node source = cluster.combined("min.insync.replicas=2").start();
        needs("eligible leader replicas by default", cluster.featureLevel(Cluster.ELR) > 0);
        Node target = cluster.broker(2, "min.insync.replicas=2").startProcess();
        cluster.createTopic("orders", List.of(1));
        cluster.createTopic("parcels", List.of(2));
        var move = Optional.of(new NewPartitionReassignment(List.of(2)));
        cluster.admin().alterPartitionReassignments(Map.of(ORDERS, move)).all().get();
        await("the move is complete", () -> source.view(ORDERS).replicaNodes().equals(List.of(2)));
        cluster.write(ORDERS, "order", 5);

        target.kill();
        await("broker 2 is fenced", () -> !source.sees(target));
        target.start();
        await("the partition that never moved has its leader back", () -> source.view(PARCELS).leaderId() == 2);
        if (within(15, () -> source.view(ORDERS).leaderId() == 2)) {
            return verdict(false, "broker 2 leads again");
        }
        require("only the removed replica is eligible", source.eligibleLeaders(ORDERS).equals(List.of(1)));

        cluster.admin().electLeaders(ElectionType.UNCLEAN, Set.of(ORDERS)).all().get();
        require("an unclean election brings all records back", cluster.read(ORDERS).size() == 5);
        return verdict(true, "no leader 15 s after the only replica returned; the removed replica is the eligible one");
    }
}
