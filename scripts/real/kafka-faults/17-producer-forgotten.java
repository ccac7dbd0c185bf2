import java.time.Duration;
import java.util.List;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.protocol.ApiKeys;

/** An idempotent producer writes two-day-old timestamps. A response is lost, and producer expiry runs before the retry. */
class ProducerForgotten extends Fault {
    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        Node broker = cluster.combined("producer.id.expiration.check.interval.ms=500");
        Proxy link = broker.proxy();
        broker.start();
        cluster.createTopic("orders", List.of(1));
        var producer = cluster.producer();

        var loss = link.holdResponses(Proxy.next(ApiKeys.PRODUCE));
        long timestamp = System.currentTimeMillis() - Duration.ofDays(2).toMillis();
        var send = producer.send(new ProducerRecord<>("orders", 0, timestamp, null, "order"));
        var firstAttempt = loss.await("the response is lost");
        require("the record is written", firstAttempt.errors().isEmpty());
        boolean forgotten = within(15, () ->
            cluster.admin().describeProducers(List.of(ORDERS)).partitionResult(ORDERS).get().activeProducers().isEmpty());
        firstAttempt.disconnect();
        send.get();

        int stored = cluster.read(ORDERS).size();
        return verdict(stored > 1, "1 record was sent, " + stored + " are stored; the producer expired: " + forgotten);
    }
}
