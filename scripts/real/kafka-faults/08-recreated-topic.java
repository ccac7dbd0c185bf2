import java.util.List;

/** A consumer has read five records. Before its next fetch, the topic is re-created and gets ten. */
class RecreatedTopic extends Fault {
    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        Node broker = cluster.combined();
        Proxy link = broker.proxy();
        broker.start();
        cluster.createTopic("orders", List.of(1));
        cluster.write(ORDERS, "old", 5);
        var member = new Member(cluster, "reader");
        member.readUntil("old 5");

        var delay = link.holdRequests(Proxy.from("reader"));
        cluster.admin().deleteTopics(List.of("orders")).all().get();
        await("the old topic is deleted", () -> !broker.knows("orders"));
        cluster.createTopic("orders", List.of(1));
        cluster.write(ORDERS, "new", 10);
        delay.release();
        member.readUntil("new 10");

        long read = member.values().stream().filter(value -> value.startsWith("new")).count();
        return verdict(read < 10, "the consumer read " + read + " of the new topic's 10 records");
    }
}
