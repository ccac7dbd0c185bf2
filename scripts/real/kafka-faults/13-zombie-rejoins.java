import java.util.List;

/** A pipeline's member is cut off while it processes records. Another takes over and commits, then the first commits too. */
class ZombieRejoins extends Fault {
    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        Node broker = cluster.combined(Member.SHORT_SESSIONS);
        Proxy link = broker.proxy();
        broker.start();
        cluster.createTopic("orders", List.of(1));
        cluster.createTopic("parcels", List.of(1));
        cluster.write(ORDERS, "order", 5);
        var zombie = new Member(cluster, "zombie", Member.NEW_PROTOCOL);
        zombie.readUntil("order 5");

        var cut = link.holdRequests(Proxy.from("zombie"));
        var successor = new Member(cluster, "successor", Member.NEW_PROTOCOL);
        successor.readUntil("order 5");
        successor.copyExactlyOnce(PARCELS);
        require("the successor has committed", cluster.read(PARCELS, "isolation.level=read_committed").size() == 5);
        zombie.reconnect(link, cut);
        zombie.copyExactlyOnce(PARCELS);

        int outputs = cluster.read(PARCELS, "isolation.level=read_committed").size();
        return verdict(outputs > 5, outputs + " committed outputs for 5 inputs");
    }
}
