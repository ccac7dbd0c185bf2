import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Future;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Copies `in` to `out` with implicit acknowledgement, in which each poll accepts the records of the last one.
 * With the argument `no-wait`, it polls again without waiting for the copies.
 */
final class Copier {
    public static void main(String[] arguments) throws Exception {
        boolean waits = !List.of(arguments).contains("no-wait");
        String servers = System.getenv("KAFKA_BOOTSTRAP_SERVERS");
        Map<String, Object> config = Map.of("bootstrap.servers", servers, "group.id", "copiers");
        var consumer = new KafkaShareConsumer<>(config, new StringDeserializer(), new StringDeserializer());
        var producer = new KafkaProducer<>(Map.of("bootstrap.servers", servers), new StringSerializer(), new StringSerializer());
        consumer.subscribe(List.of("in"));

        // A failed copy ends the process without closing the consumer, so its records come again.
        while (true) {
            var copies = new ArrayList<Future<?>>();
            for (var record : consumer.poll(Duration.ofMillis(500))) {
                copies.add(producer.send(new ProducerRecord<>("out", record.key(), record.value())));
            }
            for (var copy : waits ? copies : List.<Future<?>>of()) {
                copy.get();
            }
        }
    }
}
