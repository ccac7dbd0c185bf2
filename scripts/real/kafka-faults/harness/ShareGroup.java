import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.ListShareGroupOffsetsSpec;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.StringDeserializer;

/** A share group that reads one topic with one member, which accepts all that it gets. */
final class ShareGroup {
    /** For the brokers: a small state topic, quick heartbeats, and permission for short locks. */
    static final String[] NODE_SETTINGS = {
        "share.coordinator.state.topic.num.partitions=1",
        "share.coordinator.state.topic.replication.factor=1",
        "share.coordinator.state.topic.min.isr=1",
        "group.share.min.heartbeat.interval.ms=500",
        "group.share.heartbeat.interval.ms=500",
        "group.share.min.record.lock.duration.ms=1000",
    };

    /** The values that the member has got, in order. */
    final List<String> received = new ArrayList<>();
    final KafkaShareConsumer<String, String> member;
    private final Cluster cluster;
    private final String name;

    /** Sets the group's configs, and subscribes. The member's client id is the group's name. */
    ShareGroup(Cluster cluster, String name, String topic, String... settings) throws Exception {
        this.cluster = cluster;
        this.name = name;
        Steps.needs("share groups by default", cluster.featureLevel("share.version") > 0);
        var resource = new ConfigResource(ConfigResource.Type.GROUP, name);
        for (var setting : Cluster.parse(settings).entrySet()) {
            Cluster.configure(cluster.admin(), resource, (String) setting.getKey(), (String) setting.getValue());
        }

        var config = cluster.clientConfig(new String[] {"group.id=" + name, "client.id=" + name});
        member = new KafkaShareConsumer<>(config, new StringDeserializer(), new StringDeserializer());
        member.subscribe(List.of(topic));
    }

    /** Polls once, and returns the number of values so far. */
    int poll() {
        member.poll(Duration.ofMillis(200)).forEach(record -> received.add(record.value()));
        return received.size();
    }

    /** Returns the start offset that the share coordinator has, or -1. */
    long storedStart(TopicPartition partition) throws Exception {
        var spec = new ListShareGroupOffsetsSpec().topicPartitions(List.of(partition));
        var result = cluster.admin().listShareGroupOffsets(Map.of(name, spec));
        // The result's types changed in 4.2, and this is compiled against 4.1.
        var future = (org.apache.kafka.common.KafkaFuture<?>) result.getClass()
            .getMethod("partitionsToOffsetInfo", String.class).invoke(result, name);
        Object info = ((Map<?, ?>) future.get()).get(partition);
        return info == null ? -1 : (long) info.getClass().getMethod("startOffset").invoke(info);
    }
}
