import java.util.List;
import java.util.Properties;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.state.BuiltInDslStoreSuppliers;
import org.apache.kafka.streams.test.TestRecord;

/** Sets up Kafka's test driver with in-memory stores, string keys and long values. */
final class Drivers {
    static TopologyTestDriver start(Topology topology, long cacheBytes) {
        var settings = new Properties();
        settings.put("application.id", "app");
        settings.put("default.key.serde", Serdes.StringSerde.class);
        settings.put("default.value.serde", Serdes.LongSerde.class);
        settings.put("dsl.store.suppliers.class", BuiltInDslStoreSuppliers.InMemoryDslStoreSuppliers.class);
        settings.put("statestore.cache.max.bytes", cacheBytes);
        // Otherwise outer joins look for closed windows once per second of a wall clock that stands still here.
        settings.put(StreamsConfig.InternalConfig.EMIT_INTERVAL_MS_KSTREAMS_OUTER_JOIN_SPURIOUS_RESULTS_FIX, 0L);
        return new TopologyTestDriver(topology, settings);
    }

    static TestInputTopic<String, Long> input(TopologyTestDriver driver, String topic) {
        return driver.createInputTopic(topic, Serdes.String().serializer(), Serdes.Long().serializer());
    }

    static List<TestRecord<byte[], byte[]>> take(TopologyTestDriver driver, String topic) {
        var bytes = new ByteArrayDeserializer();
        return driver.createOutputTopic(topic, bytes, bytes).readRecordsToList();
    }
}
