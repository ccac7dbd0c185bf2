import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.serialization.StringDeserializer;

/** The coordinator is killed while it initializes a new share group, which should start at the end of its topic. */
class LatestReadsAll extends Fault {
    private Cluster cluster;
    private Node broker;

    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        this.cluster = cluster;
        broker = cluster.combined("share.coordinator.state.topic.num.partitions=1",
            "share.coordinator.state.topic.replication.factor=1", "share.coordinator.state.topic.min.isr=1");
        Proxy link = broker.proxy();
        broker.startProcess();
        needs("share groups", cluster.featureLevel("share.version") > 0);
        cluster.createTopic("orders", List.of(1));
        cluster.write(ORDERS, "old", 5);
        require("an undisturbed group reads no old record", oldRecords("calm", () -> {}) == 0);

        var held = link.holdResponses(Proxy.next(ApiKeys.INITIALIZE_SHARE_GROUP_STATE));
        int old = oldRecords("disturbed", () -> {
            held.await("the share coordinator has initialized the partition");
            broker.kill();
            held.release();
            broker.startProcess();
        });
        return verdict(old > 0, "a new group with share.auto.offset.reset=latest read " + old + " of 5 old records");
    }

    /** Starts a group, and counts the old records that it gets before its first new one. */
    private int oldRecords(String group, Action afterJoin) throws Exception {
        var config = Cluster.parse("bootstrap.servers=" + broker.address(), "group.id=" + group);
        var consumer = new KafkaShareConsumer<>(config, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of("orders"));
        consumer.poll(Duration.ofSeconds(2));
        afterJoin.run();

        var values = new ArrayList<String>();
        await("group " + group + " gets a new record", () -> {
            cluster.write(ORDERS, group, 1);
            consumer.poll(Duration.ofSeconds(2)).forEach(record -> values.add(record.value()));
            return values.contains(group + " 1");
        });
        consumer.close(Duration.ZERO);
        return (int) values.stream().filter(value -> value.startsWith("old")).count();
    }
}
