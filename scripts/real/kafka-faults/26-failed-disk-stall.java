import java.nio.file.Files;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.protocol.ApiKeys;

/** One of a follower's two disks fails. A record is written once the controller has taken the replica out of the ISR. */
class FailedDiskStall extends Fault {
    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        Node leader = cluster.combined().start();
        // The follower notices the failure at its next checkpoint.
        Node follower = cluster.broker(2, "replica.high.watermark.checkpoint.interval.ms=500").twoDisks();
        Proxy toController = follower.controllerProxy();
        follower.start();
        cluster.createTopic("orders", List.of(1, 2));
        var producer = cluster.producer("request.timeout.ms=60000");
        producer.send(new ProducerRecord<>("orders", "before")).get();
        var assignment = Proxy.all(ApiKeys.ASSIGN_REPLICAS_TO_DIRS).and(Proxy.Exchange::answered);
        await("the controller knows the disk", () -> !toController.seen(assignment).isEmpty());

        Files.move(follower.diskOf(ORDERS), follower.disk("failed"));
        require("the replica leaves the ISR early", within(10, () -> leader.view(ORDERS).isrNodes().equals(List.of(1))));
        long start = System.nanoTime();
        producer.send(new ProducerRecord<>("orders", "after")).get();
        long seconds = TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - start);
        require("the follower's broker stays up", leader.sees(follower));

        return verdict(seconds >= 15, "the write took " + seconds + " s");
    }
}
