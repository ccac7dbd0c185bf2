// The tests that ./measure times under JUnit.

import static org.junit.platform.engine.discovery.DiscoverySelectors.selectClass;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.platform.testkit.engine.EngineTestKit;
import trial.junit.Trial;
import trial.junit.TrialCluster;
import trial.junit.TrialExtension;

final class Suite {
    private static final int SIZE = Integer.parseInt(System.getenv("SIZE"));
    private static final int RECORDS = 1_000;

    void main(String[] arguments) {
        boolean isCluster = arguments[0].equals("cluster");
        for (int round = 0; round < (isCluster ? SIZE : 1); round++) {
            var results = EngineTestKit.engine("junit-jupiter").selectors(selectClass(isCluster ? Cluster.class : Application.class)).execute();
            results.testEvents().assertStatistics(tests -> tests.succeeded(1));
        }
    }

    static final class Cluster {
        @RegisterExtension final TrialCluster kafka = new TrialCluster();

        @Test
        void writesAndReads() {
            Map<String, Object> usual = Map.of("bootstrap.servers", kafka.bootstrapServers());
            try (var producer = new KafkaProducer<>(usual, new StringSerializer(), new StringSerializer())) {
                for (int number = 0; number < RECORDS; number++) {
                    producer.send(new ProducerRecord<>("orders", String.valueOf(number)));
                }
            }

            Map<String, Object> grouped = Map.of("bootstrap.servers", kafka.bootstrapServers(), "group.id", "g", "auto.offset.reset", "earliest");
            try (var consumer = new KafkaConsumer<>(grouped, new StringDeserializer(), new StringDeserializer())) {
                consumer.subscribe(List.of("orders"));
                for (int read = 0; read < RECORDS; ) {
                    int count = consumer.poll(Duration.ofMinutes(1)).count();
                    if (count == 0) {
                        throw new IllegalStateException("no record came");
                    }
                    read += count;
                }
            }
        }
    }

    @ExtendWith(TrialExtension.class)
    static final class Application {
        @Test
        void passes(Trial trial) {
            trial.command("python", System.getenv("PIPELINE")).in("in").out("out").option("--records", SIZE).test();
        }
    }
}
