import java.util.List;
import org.apache.kafka.common.TopicPartition;

/** A share group with the default share.auto.offset.reset waits on an empty partition, and its only member restarts. */
class LatestNotStored extends Fault {
    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        cluster.combined(ShareGroup.NODE_SETTINGS).start();
        require("a group that has acknowledged a record misses nothing", missed(cluster, PARCELS, true) == 0);
        int missed = missed(cluster, ORDERS, false);
        return verdict(missed > 0, "the group never gets " + missed + " of 3 records that were written after it began to read");
    }

    private int missed(Cluster cluster, TopicPartition partition, boolean acknowledgesFirst) throws Exception {
        String topic = partition.topic();
        cluster.createTopic(topic, List.of(1));
        var before = new ShareGroup(cluster, topic, topic);
        await("the leader has chosen a start offset", () -> before.poll() == 0 && isLoaded(topic));
        if (acknowledgesFirst) {
            cluster.write(partition, "first", 1);
            await("the first record arrives", () -> before.poll() == 1);
            before.member.commitSync();
        }
        before.member.close();
        await("the leader has dropped the share partition", () -> !isLoaded(topic));

        cluster.write(partition, "meanwhile", 3);
        var after = new ShareGroup(cluster, topic, topic);
        await("the leader has loaded it again", () -> after.poll() >= 0 && isLoaded(topic));
        cluster.write(partition, "later", 1);
        await("a later record arrives", () -> after.poll() > 0 && after.received.contains("later 1"));
        return 4 - after.received.size();
    }

    /** The broker runs in this JVM. A fetch takes the share partition's lock only once it is loaded. */
    private boolean isLoaded(String group) throws Exception {
        var beans = java.lang.management.ManagementFactory.getPlatformMBeanServer();
        var pattern = new javax.management.ObjectName("kafka.server:type=SharePartitionMetrics,name=FetchLockTimeMs,group=" + group + ",*");
        for (var bean : beans.queryNames(pattern, null)) {
            return (long) beans.getAttribute(bean, "Count") > 0;
        }
        return false;
    }
}
