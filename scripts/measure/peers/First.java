// A first client in Java, for ./compare. Its first write creates the topic, since Admin fails on kfake's answer to CreateTopics.

import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

void main() throws Exception {
    String addresses = IO.readln("waiting\n");
    Map<String, Object> usual = Map.of("bootstrap.servers", addresses);
    Map<String, Object> grouped = Map.of("bootstrap.servers", addresses, "group.id", "g", "auto.offset.reset", "earliest");
    Map<String, Object> transactional = Map.of("bootstrap.servers", addresses, "transactional.id", "w");

    try (var producer = new KafkaProducer<>(usual, new StringSerializer(), new StringSerializer());
            var consumer = new KafkaConsumer<>(grouped, new StringDeserializer(), new StringDeserializer())) {
        producer.send(new ProducerRecord<>("t", "x")).get();

        consumer.subscribe(List.of("t"));
        if (consumer.poll(Duration.ofMinutes(1)).isEmpty()) {
            throw new IllegalStateException("no record came");
        }
        IO.println("read");

        try (var writer = new KafkaProducer<>(transactional, new StringSerializer(), new StringSerializer())) {
            writer.initTransactions();
            writer.beginTransaction();
            writer.send(new ProducerRecord<>("t", "y"));
            writer.commitTransaction();
            IO.println("committed");
        }
    }
    IO.println("closed");
}
