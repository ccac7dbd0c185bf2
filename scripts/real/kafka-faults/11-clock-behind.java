import java.time.Duration;
import java.util.List;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.errors.InvalidTimestampException;

/** A producer whose clock is right writes to a broker whose clock is 61 minutes slow. */
class ClockBehind extends Fault {
    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        Node broker = cluster.combined();
        broker.clock.shift(Duration.ofMinutes(-61));
        broker.start();
        cluster.createTopic("orders", List.of(1));
        cluster.createTopic("parcels", List.of(1), "message.timestamp.type=LogAppendTime");
        var producer = cluster.producer();
        long brokerTime = producer.send(new ProducerRecord<>("parcels", "parcel")).get().timestamp();
        require("the broker's clock is slow", System.currentTimeMillis() - brokerTime > Duration.ofHours(1).toMillis());

        Throwable error = errorOf(() -> producer.send(new ProducerRecord<>("orders", "order")).get());
        return verdictByError(error, InvalidTimestampException.class);
    }
}
