import java.util.Map;
import java.util.Properties;
import java.util.concurrent.CompletableFuture;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Produced;
import org.apache.kafka.streams.state.KeyValueStore;
import org.apache.kafka.streams.state.Stores;

/** Sums the payments of `in` per key with Kafka Streams, counting each exactly once, and writes the sums to `out`. */
public final class StreamsSum {
    private StreamsSum() {}

    public static void main(String[] arguments) {
        String mistake = Mistake.parse(arguments, "default-guarantee", "no-changelog");

        Properties config = new Properties();
        config.putAll(Map.of("bootstrap.servers", System.getenv("KAFKA_BOOTSTRAP_SERVERS"), "application.id", "streams-sum"));
        config.put("group.protocol", System.getenv().getOrDefault("GROUP_PROTOCOL", "classic"));
        if (!mistake.equals("default-guarantee")) {
            config.put("processing.guarantee", "exactly_once_v2");
        }

        Materialized<String, Long, KeyValueStore<Bytes, byte[]>> store = Materialized.as(Stores.inMemoryKeyValueStore("sums"));
        store.withKeySerde(Serdes.String()).withValueSerde(Serdes.Long());
        if (mistake.equals("no-changelog")) {
            store.withLoggingDisabled();
        }

        StreamsBuilder builder = new StreamsBuilder();
        builder.stream("in", Consumed.with(Serdes.String(), Serdes.String()))
                .groupByKey()
                .aggregate(() -> 0L, (key, value, sum) -> sum + Payment.parse(value).amount, store)
                .toStream()
                .mapValues(sum -> "{\"sum\": " + sum + "}")
                .to("out", Produced.with(Serdes.String(), Serdes.String()));

        KafkaStreams streams = new KafkaStreams(builder.build(), config);
        CompletableFuture<Void> failed = new CompletableFuture<>();
        streams.setStateListener((state, before) -> {
            if (state == KafkaStreams.State.ERROR) {
                failed.complete(null);
            }
        });
        Runtime.getRuntime().addShutdownHook(new Thread(streams::close));
        streams.start();

        // After a fatal error Streams processes nothing more, so exit and be started again.
        failed.join();
        System.exit(1);
    }
}
