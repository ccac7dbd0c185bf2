import java.util.List;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.Errors;

/** A new producer's first batch is rejected for lack of replicas. Its second, already in flight, finds enough of them. */
class FirstBatchOvertaken extends Fault {
    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        Node leader = cluster.combined();
        Proxy link = leader.proxy();
        leader.start();
        Node follower = cluster.broker(2).start();
        cluster.createTopic("orders", List.of(1, 2), "min.insync.replicas=2");
        cluster.createTopic("parcels", List.of(1, 2), "min.insync.replicas=2");
        cluster.write(PARCELS, "earlier", 1);
        follower.stop();
        await("the follower is fenced", () -> !leader.sees(follower));

        // A broker can spot the gap more easily in an empty partition, so try both kinds.
        boolean inEmpty = dropsFirstRecord(cluster, link, ORDERS);
        boolean inUsed = dropsFirstRecord(cluster, link, PARCELS);
        return verdict(inEmpty || inUsed, "first record dropped in an empty partition: " + inEmpty + ", in a used one: " + inUsed);
    }

    private boolean dropsFirstRecord(Cluster cluster, Proxy link, TopicPartition partition) throws Exception {
        try (var producer = cluster.producer("request.timeout.ms=15000", "delivery.timeout.ms=15000")) {
            var rejection = link.holdResponses(Proxy.next(ApiKeys.PRODUCE));
            var first = producer.send(new ProducerRecord<>(partition.topic(), "first"));
            var errors = rejection.await("the first batch arrives").errors();
            require("the first batch is rejected", errors.contains(Errors.NOT_ENOUGH_REPLICAS));
            var delay = link.holdRequests(Proxy.next(ApiKeys.PRODUCE));
            var second = producer.send(new ProducerRecord<>(partition.topic(), "second"));
            var overtaking = delay.await("the second batch is in flight");

            // Has the same effect as the follower's return, and is quicker.
            cluster.configureTopic(partition.topic(), "min.insync.replicas", "1");
            // The broker applies metadata in order: once it serves a later topic, the log has the new minimum.
            cluster.createTopic("after-" + partition.topic(), List.of(1));
            require("the first batch has time for retries", !first.isDone());
            rejection.release();
            delay.release();
            require("the second batch finds enough replicas", !overtaking.errors().contains(Errors.NOT_ENOUGH_REPLICAS));
            second.get();
            return errorOf(first::get) != null && !cluster.read(partition).contains("first");
        }
    }
}
