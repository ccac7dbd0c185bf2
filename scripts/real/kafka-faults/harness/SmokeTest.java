import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.ProducerRecord;

/** Checks that the harness can drive a version when nothing goes wrong. The classes it loads go into the class archive. */
class SmokeTest extends Fault {
    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        cluster.combined().start();
        Node follower = cluster.broker(2).start();
        cluster.createTopic("orders", List.of(1, 2));
        cluster.configureTopic("orders", "min.insync.replicas", "1");
        cluster.write(ORDERS, "order", 1);
        follower.stop();

        var consumer = cluster.consumer("group.id=billing");
        consumer.subscribe(List.of("orders"));
        await("a group reads", () -> !consumer.poll(Duration.ofMillis(100)).isEmpty());
        var producer = cluster.transactionalProducer("billing");
        producer.beginTransaction();
        producer.send(new ProducerRecord<>("orders", "order 2"));
        producer.sendOffsetsToTransaction(Map.of(ORDERS, new OffsetAndMetadata(1)), consumer.groupMetadata());
        producer.commitTransaction();

        var values = cluster.read(ORDERS);
        return verdict(!values.equals(List.of("order 1", "order 2")), "the topic has " + values);
    }
}
