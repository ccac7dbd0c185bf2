package trial.junit;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Copies {@code in} to {@code out} exactly once. With an argument, it commits its offsets outside the transaction. */
public final class Pipeline {
    private Pipeline() {}

    public static void main(String[] arguments) {
        String servers = System.getenv("KAFKA_BOOTSTRAP_SERVERS");
        Map<String, Object> reading = Map.of("bootstrap.servers", servers, "group.id", "pipeline",
                "auto.offset.reset", "earliest", "enable.auto.commit", false, "isolation.level", "read_committed");
        Map<String, Object> writing = Map.of("bootstrap.servers", servers, "transactional.id", "pipeline-" + System.getenv("INSTANCE"));

        try (var consumer = new KafkaConsumer<>(reading, new StringDeserializer(), new StringDeserializer());
                var producer = new KafkaProducer<>(writing, new StringSerializer(), new StringSerializer())) {
            producer.initTransactions();
            consumer.subscribe(List.of("in"));
            while (true) {
                copy(consumer, producer, arguments.length > 0);
            }
        }
    }

    private static void copy(KafkaConsumer<String, String> consumer, KafkaProducer<String, String> producer, boolean isWrong) {
        ConsumerRecords<String, String> records = consumer.poll(Duration.ofSeconds(1));
        if (records.isEmpty()) {
            return;
        }

        producer.beginTransaction();
        for (ConsumerRecord<String, String> record : records) {
            producer.send(new ProducerRecord<>("out", record.key(), record.value()));
        }

        if (isWrong) {
            producer.commitTransaction();
            consumer.commitSync();
        } else {
            producer.sendOffsetsToTransaction(records.nextOffsets(), consumer.groupMetadata());
            producer.commitTransaction();
        }
    }
}
