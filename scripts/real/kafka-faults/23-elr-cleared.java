import java.util.List;

/** All replicas of two topics stop cleanly. One topic's min.insync.replicas is lowered, and the brokers return. */
class ElrCleared extends Fault {
    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        Node observer = cluster.combined().start();
        needs("eligible leader replicas by default", cluster.featureLevel(Cluster.ELR) >= 1);
        Node leader = cluster.broker(2).start();
        Node follower = cluster.broker(3).start();
        cluster.createTopic("orders", List.of(2, 3), "min.insync.replicas=2");
        cluster.createTopic("parcels", List.of(2, 3), "min.insync.replicas=2");
        cluster.write(ORDERS, "order", 5);

        follower.stop();
        leader.stop();
        await("both replicas are eligible leaders", () -> observer.eligibleLeaders(ORDERS).size() == 2);
        cluster.configureTopic("orders", "min.insync.replicas", "1");
        leader.start();
        follower.start();
        await("the untouched topic recovers", () -> observer.view(PARCELS).isrNodes().size() == 2);

        boolean led = within(15, () -> observer.view(ORDERS).leaderId() >= 0);
        return verdict(!led, "the untouched topic has a leader; the changed one has " + (led ? "one too" : "none"));
    }
}
