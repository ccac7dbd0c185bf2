import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.kafka.clients.admin.ListGroupsOptions;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;
import org.apache.kafka.streams.kstream.Consumed;

/** A Kafka Streams application that remembers the values it has read. */
final class StreamsApp {
    final Set<String> values = ConcurrentHashMap.newKeySet();
    final KafkaStreams streams;
    volatile Throwable error;

    /** Starts it with `name` as its application id and client id. */
    StreamsApp(Cluster cluster, String name, List<String> topics, String... settings) {
        var builder = new StreamsBuilder();
        builder.stream(topics, Consumed.with(Serdes.String(), Serdes.String())).foreach((key, value) -> values.add(value));
        streams = new KafkaStreams(builder.build(), cluster.clientConfig(settings, "application.id=" + name, "client.id=" + name,
            "group.protocol=streams", "state.dir=" + System.getProperty("java.io.tmpdir") + "/streams"));
        streams.setUncaughtExceptionHandler(thrown -> {
            error = Steps.rootCause(thrown);
            return StreamThreadExceptionResponse.SHUTDOWN_CLIENT;
        });
        streams.start();
    }

    static void needStreamsGroups(Cluster cluster) throws Exception {
        Steps.needs("streams groups", cluster.featureLevel("streams.version") > 0);
    }

    static String groupState(Cluster cluster, String name) throws Exception {
        var groups = cluster.admin().listGroups(new ListGroupsOptions()).all().get();
        return groups.stream().filter(group -> group.groupId().equals(name)).map(group -> group.groupState().get().toString())
            .findAny().orElse("absent");
    }
}
