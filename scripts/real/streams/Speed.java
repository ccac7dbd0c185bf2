import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.List;
import java.util.stream.IntStream;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.Topology;
import org.apache.kafka.streams.kstream.*;

/**
 * Prints the records per CPU-second of Kafka's test driver on the plans of sim/services/sql/streams-operators/examples/speed.rs.
 * Only the best round counts, and only this thread, so warming up, compiling and collecting garbage are free.
 */
final class Speed {
    private static final int ROUNDS = 8;
    private static final int RECORDS_PER_ROUND = 20_000;
    private static final List<String> KEYS = IntStream.range(0, 1001).mapToObj(index -> "key-" + index).toList();

    public static void main(String[] arguments) {
        for (String name : List.of("filter", "count", "windowed-count", "join")) System.out.println(name + " " + measure(name));
    }

    private static Topology plan(String name) {
        var builder = new StreamsBuilder();
        KStream<String, Long> left = builder.stream("left");
        switch (name) {
            case "filter" -> left.filter((key, value) -> value % 2 == 0).to("out");
            case "count" -> left.groupByKey().count().toStream().to("out");
            case "windowed-count" -> left.groupByKey().windowedBy(TimeWindows.ofSizeWithNoGrace(Duration.ofMillis(100))).count()
                .toStream().to("out", Produced.keySerde(WindowedSerdes.timeWindowedSerdeFrom(String.class, 100)));
            default -> left.join(builder.<String, Long>stream("right"), Long::sum,
                JoinWindows.ofTimeDifferenceWithNoGrace(Duration.ofMillis(20))).to("out");
        }
        return builder.build();
    }

    private static long measure(String name) {
        var clock = ManagementFactory.getThreadMXBean();
        long best = 0;
        try (var driver = Drivers.start(plan(name), 0)) {
            var topics = List.of(Drivers.input(driver, "left"), Drivers.input(driver, name.equals("join") ? "right" : "left"));
            for (int round = 0; round < ROUNDS; round++) {
                long start = clock.getCurrentThreadCpuTime();
                for (int index = round * RECORDS_PER_ROUND; index < (round + 1) * RECORDS_PER_ROUND; index++) {
                    topics.get(index % 2).pipeInput(KEYS.get(index % KEYS.size()), (long) index, index / 100L);
                }
                best = Math.max(best, RECORDS_PER_ROUND * 1_000_000_000L / (clock.getCurrentThreadCpuTime() - start));
                for (String topic : driver.producedTopicNames()) Drivers.take(driver, topic);
            }
        }
        return best;
    }
}
