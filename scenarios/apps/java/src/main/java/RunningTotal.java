import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.ProducerFencedException;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Writes each payment of `in` to `out` exactly once, with the running total of its partition.
 *
 * <p>A total is stored as the metadata of the committed offset, so it commits and aborts with the transaction.
 */
public final class RunningTotal implements ConsumerRebalanceListener {
    private static final String GROUP = "running-total";
    private static String mistake;
    private static volatile boolean stopping;

    private final KafkaConsumer<String, String> consumer;
    private final KafkaProducer<String, String> producer;
    private final Map<TopicPartition, Long> totals = new HashMap<>();

    private RunningTotal(KafkaConsumer<String, String> consumer, KafkaProducer<String, String> producer) {
        this.consumer = consumer;
        this.producer = producer;
    }

    public static void main(String[] arguments) {
        mistake = Mistake.parse(arguments, "keep-totals", "totals-in-memory", "no-fencing", "redo-commit");
        String servers = System.getenv("KAFKA_BOOTSTRAP_SERVERS");
        Object instance = mistake.equals("no-fencing") ? UUID.randomUUID() : System.getenv().getOrDefault("INSTANCE", "0");
        Map<String, Object> producerConfig = Map.of("bootstrap.servers", servers, "transactional.id", GROUP + "-" + instance);
        Map<String, Object> consumerConfig = Map.of(
                "bootstrap.servers", servers,
                "group.id", GROUP,
                "auto.offset.reset", "earliest",
                "enable.auto.commit", false,
                "isolation.level", "read_committed");

        CompletableFuture<Void> closed = new CompletableFuture<>();
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            stopping = true;
            closed.join();
        }));

        // An exception ends the process. The next start settles the transaction, and resumes at the committed offsets.
        try (var producer = new KafkaProducer<>(producerConfig, new StringSerializer(), new StringSerializer());
                var consumer = new KafkaConsumer<>(consumerConfig, new StringDeserializer(), new StringDeserializer())) {
            new RunningTotal(consumer, producer).run();
        } finally {
            closed.complete(null);
        }
    }

    private void run() {
        retry(producer::initTransactions);
        consumer.subscribe(List.of("in"), this);

        while (!stopping) {
            ConsumerRecords<String, String> batch = consumer.poll(Duration.ofSeconds(1));
            if (batch.isEmpty()) {
                continue;
            }

            producer.beginTransaction();
            try {
                write(batch);
                commit(batch);
            } catch (ProducerFencedException fenced) {
                throw fenced;
            } catch (KafkaException error) {
                System.err.println("aborting: " + error);
                // This throws if the error was fatal.
                retry(producer::abortTransaction);
                rewind();
            }
        }
    }

    private void write(ConsumerRecords<String, String> batch) {
        Map<TopicPartition, OffsetAndMetadata> offsets = new HashMap<>();
        for (TopicPartition partition : batch.partitions()) {
            totals.computeIfAbsent(partition, this::committedTotal);

            for (ConsumerRecord<String, String> record : batch.records(partition)) {
                Payment payment = Payment.parse(record.value());
                long total = totals.merge(partition, payment.amount, Long::sum);
                String output = "{\"id\": " + payment.id + ", \"total\": " + total + "}";

                producer.send(new ProducerRecord<>("out", record.key(), output));
                offsets.put(partition, new OffsetAndMetadata(record.offset() + 1, record.leaderEpoch(), Long.toString(total)));
            }
        }

        // If a write fails while the offsets wait to be sent, Kafka's producer (4.1.1) keeps them through the abort, and
        // commits them with the next transaction. After a flush, the failure comes first.
        producer.flush();

        // With the member's id and generation, the group refuses the offsets if the partitions have moved to another member.
        @SuppressWarnings("removal") // Only the mistake needs that constructor.
        var membership = mistake.equals("no-fencing") ? new ConsumerGroupMetadata(GROUP) : consumer.groupMetadata();
        producer.sendOffsetsToTransaction(offsets, membership);
    }

    private void commit(ConsumerRecords<String, String> batch) {
        try {
            producer.commitTransaction();
        } catch (TimeoutException unknown) {
            retry(producer::commitTransaction);
            if (mistake.equals("redo-commit")) {
                producer.beginTransaction();
                write(batch);
                retry(producer::commitTransaction);
            }
        }
    }

    private long committedTotal(TopicPartition partition) {
        if (mistake.equals("totals-in-memory")) {
            return 0;
        }
        OffsetAndMetadata committed = consumer.committed(Set.of(partition)).get(partition);
        return committed == null ? 0 : Long.parseLong(committed.metadata());
    }

    /** Returns to the last commit: an abort resets neither the consumer nor the totals. */
    private void rewind() {
        Map<TopicPartition, OffsetAndMetadata> committed = consumer.committed(consumer.assignment());
        for (TopicPartition partition : consumer.assignment()) {
            if (committed.get(partition) == null) {
                consumer.seekToBeginning(List.of(partition));
            } else {
                consumer.seek(partition, committed.get(partition));
            }
        }

        if (!mistake.equals("keep-totals")) {
            totals.clear();
        }
    }

    /** Repeats a transactional call until its outcome is known. A call that timed out may have succeeded. */
    private static void retry(Runnable call) {
        while (true) {
            try {
                call.run();
                return;
            } catch (TimeoutException error) {
                System.err.println("trying again: " + error);
            }
        }
    }

    @Override
    public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
        partitions.forEach(totals::remove);
    }

    @Override
    public void onPartitionsAssigned(Collection<TopicPartition> partitions) {}
}
