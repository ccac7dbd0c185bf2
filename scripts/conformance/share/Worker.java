import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.serialization.StringDeserializer;

/** The same worker as worker.py, in the group `java`. */
public class Worker {
    public static void main(String[] arguments) throws Exception {
        Map<String, Object> config =
            Map.of("bootstrap.servers", arguments[0], "group.id", "java", "share.acknowledgement.mode", "explicit");
        try (var consumer = new KafkaShareConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of("jobs"));
            while (System.in.available() == 0) {
                var records = consumer.poll(Duration.ofMillis(200));
                if (records.isEmpty()) continue;
                for (var record : records) {
                    boolean fails = record.value().endsWith("7") && record.deliveryCount().orElseThrow() == 1;
                    consumer.acknowledge(record, fails ? AcknowledgeType.RELEASE : AcknowledgeType.ACCEPT);
                    System.out.println((fails ? "released " : "accepted ") + record.value());
                }
                System.out.println(commit(consumer) ? "confirmed" : "unconfirmed");
            }
        } catch (RuntimeException e) {
            // Java's launcher for source files fails on Kafka's exceptions without a stack trace, and hides them.
            e.printStackTrace();
            System.exit(1);
        }
    }

    /** Returns true if the brokers have confirmed all acknowledgements. One without power does not answer. */
    private static boolean commit(KafkaShareConsumer<String, String> consumer) {
        try {
            return consumer.commitSync(Duration.ofSeconds(20)).values().stream().allMatch(Optional::isEmpty);
        } catch (TimeoutException e) {
            return false;
        }
    }
}
