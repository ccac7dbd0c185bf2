import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/** The load of the scenario share-idle-workers on Java's clients. Prints each group with its idle workers. */
public class IdleWorkers {
    static final String BOOTSTRAP = System.getenv("BOOTSTRAP");
    static final int RECORDS = 24_000;
    static final int WORKERS = 12;
    static final int MILLIS_PER_RECORD = 5;

    public static void main(String[] args) throws Exception {
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", BOOTSTRAP))) {
            admin.createTopics(List.of(new NewTopic("jobs", 1, (short) 1))).all().get();
            var earliest = new AlterConfigOp(new ConfigEntry("share.auto.offset.reset", "earliest"), AlterConfigOp.OpType.SET);
            for (String group : List.of("greedy", "modest")) {
                var resource = new ConfigResource(ConfigResource.Type.GROUP, group);
                admin.incrementalAlterConfigs(Map.of(resource, List.of(earliest))).all().get();
            }
        }

        // One request at a time, so that a retry on the new topic cannot reorder anything.
        Map<String, Object> config = Map.of("bootstrap.servers", BOOTSTRAP, "batch.size", 1024, "max.in.flight.requests.per.connection", 1);
        try (var producer = new KafkaProducer<>(config, new ByteArraySerializer(), new ByteArraySerializer())) {
            // As long as a record of Trial's workload, which has a header too.
            for (int i = 0; i < RECORDS; i++) producer.send(new ProducerRecord<>("jobs", new byte[32]));
        }

        work("greedy", 500);
        work("modest", 100);
    }

    static void work(String group, int maxPollRecords) throws Exception {
        AtomicLong done = new AtomicLong(), busy = new AtomicLong();
        AtomicLong first = new AtomicLong(Long.MAX_VALUE), last = new AtomicLong(Long.MIN_VALUE);
        Map<String, Object> config = Map.of("bootstrap.servers", BOOTSTRAP, "group.id", group, "max.poll.records", maxPollRecords);

        List<Thread> threads = new ArrayList<>();
        for (int i = 0; i < WORKERS; i++) {
            var consumer = new KafkaShareConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer());
            threads.add(new Thread(() -> {
                try (consumer) {
                    consumer.subscribe(List.of("jobs"));
                    while (done.get() < RECORDS) {
                        int count = consumer.poll(Duration.ofSeconds(1)).count();
                        if (count == 0) continue;

                        long began = System.nanoTime();
                        Thread.sleep((long) count * MILLIS_PER_RECORD);
                        long ended = System.nanoTime();
                        first.accumulateAndGet(began, Math::min);
                        last.accumulateAndGet(ended, Math::max);
                        busy.addAndGet(ended - began);
                        done.addAndGet(count);
                    }
                } catch (InterruptedException error) {
                    throw new IllegalStateException(error);
                }
            }));
        }
        threads.forEach(Thread::start);
        for (Thread thread : threads) thread.join();

        double idle = WORKERS - (double) busy.get() / (last.get() - first.get());
        System.out.printf(Locale.ROOT, "%s %.1f%n", group, idle);
    }
}
