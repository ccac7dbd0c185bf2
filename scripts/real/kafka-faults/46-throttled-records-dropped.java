import java.util.HashSet;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.quota.ClientQuotaAlteration;
import org.apache.kafka.common.quota.ClientQuotaEntity;

/** A share consumer works off a backlog under a consumer_byte_rate, and accepts every record that it gets. */
class ThrottledRecordsDropped extends Fault {
    private static final int RECORDS = 1500;
    private static final int RECORD_BYTES = 1000;
    private static final double BYTES_PER_SECOND = 30_000;

    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        cluster.combined(ShareGroup.NODE_SETTINGS).start();
        cluster.createTopic("orders", List.of(1));
        try (var producer = cluster.producer()) {
            for (int i = 0; i < RECORDS; i++) {
                producer.send(new ProducerRecord<>("orders", String.format("%" + RECORD_BYTES + "d", i)));
            }
        }
        var client = new ClientQuotaEntity(Map.of(ClientQuotaEntity.CLIENT_ID, "billing"));
        var limit = new ClientQuotaAlteration.Op("consumer_byte_rate", BYTES_PER_SECOND);
        cluster.admin().alterClientQuotas(List.of(new ClientQuotaAlteration(client, List.of(limit)))).all().get();

        // The short lock only saves time. The delivery limit is the default, 5.
        var group = new ShareGroup(cluster, "billing", "orders", "share.auto.offset.reset=earliest", "share.record.lock.duration.ms=2000");
        // The stored start offset trails by one write, so later records push it over the backlog.
        try (var producer = cluster.producer()) {
            require("the group has finished the backlog", within(480, () -> {
                producer.send(new ProducerRecord<>("orders", "later"));
                return within(2, () -> group.poll() < 0) || group.storedStart(ORDERS) >= RECORDS;
            }));
        }

        var distinct = new HashSet<>(group.received);
        distinct.remove("later");
        int missed = RECORDS - distinct.size();
        return verdict(missed > 0, missed + " of " + RECORDS + " records were archived, although no response had carried them");
    }
}
