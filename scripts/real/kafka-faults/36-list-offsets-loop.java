// This is bug 36 in docs/found-in-kafka.md. In Kafka's source: In the Java admin client,
// `AdminApiDriver.clearInflightRequest` backs off on requests to leaders, but not on leader lookups.
//
// Public reports: KAFKA-9621 reported it for the previous implementation (2020). We found no report for this one.
//
// In Trial: No run can meet it. The loop is in Java's admin client, and no workload or `[[admin]]` step lists offsets
// that way.

import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.ListOffsetsOptions;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.common.errors.RetriableException;
import org.apache.kafka.common.protocol.ApiKeys;

/** An admin client asks for the offsets of a partition that has no leader. */
class ListOffsetsLoop extends Fault {
    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        Node broker = cluster.combined();
        Proxy link = broker.proxy();
        broker.start();
        Node leader = cluster.broker(2).start();
        cluster.createTopic("orders", List.of(2));
        leader.stop();
        await("the partition has no leader", () -> !broker.sees(leader) && broker.view(ORDERS).leaderId() < 0);

        // A long backoff tells a client that honors it from one that doesn't, even on a slow machine.
        Admin monitor = cluster.newAdmin("client.id=monitor", "retry.backoff.ms=1000");
        monitor.describeCluster().nodes().get();
        var offsets = monitor.listOffsets(Map.of(ORDERS, OffsetSpec.latest()), new ListOffsetsOptions().timeoutMs(5000));
        require("the call gives up", errorOf(() -> offsets.all().get()) instanceof RetriableException);

        int lookups = link.seen(Proxy.from("monitor").and(Proxy.all(ApiKeys.METADATA))).size();
        require("the client retried", lookups > 2);
        return verdict(lookups > 15, lookups + " Metadata requests in 5 s, with retry.backoff.ms=1000");
    }
}
