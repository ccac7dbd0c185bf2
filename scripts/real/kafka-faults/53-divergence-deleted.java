import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.kafka.clients.admin.RecordsToDelete;
import org.apache.kafka.clients.admin.TransactionState;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.ElectionType;
import org.apache.kafka.common.protocol.ApiKeys;

/** A leader stops with a record that only it has. Its successor writes a marker at that offset, and deletes up to there. */
class DivergenceDeleted extends Fault {
    private static final String COMMITTED = "isolation.level=read_committed";

    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        Node successor = cluster.combined("auto.leader.rebalance.enable=false").start();
        // The coordinator must be on the broker that stays.
        var producer = cluster.transactionalProducer("billing", "transaction.timeout.ms=600000");
        Node first = cluster.broker(2);
        Proxy link = first.proxy();
        first.start();
        cluster.createTopic("orders", List.of(2, 1));
        producer.beginTransaction();
        producer.send(new ProducerRecord<>("orders", "in the transaction")).get();

        var fetches = link.holdRequests(Proxy.all(ApiKeys.FETCH));
        fetches.await("the follower is cut off");
        try (var hasty = cluster.producer("acks=1", "enable.idempotence=false")) {
            require("offset 1 is not replicated", hasty.send(new ProducerRecord<>("orders", "stray")).get().offset() == 1);
        }
        first.stop();
        fetches.release();
        await("the successor leads", () -> successor.highWatermark(ORDERS) == 1);

        producer.commitTransaction();
        await("the transaction is complete", () -> cluster.transaction("billing").state() == TransactionState.COMPLETE_COMMIT);
        require("offset 1 is the marker", successor.highWatermark(ORDERS) == 2);
        cluster.admin().deleteRecords(Map.of(ORDERS, RecordsToDelete.beforeOffset(2))).all().get();
        cluster.write(ORDERS, "order", 3);
        require("the successor serves the later records", cluster.read(ORDERS, COMMITTED).size() == 3);

        first.start();
        await("the first leader is in sync", () -> successor.view(ORDERS).isrNodes().contains(first.id));
        cluster.admin().electLeaders(ElectionType.PREFERRED, Set.of(ORDERS)).all().get();
        await("it leads again", () -> first.highWatermark(ORDERS) == 5);

        boolean served = within(15, () -> cluster.read(ORDERS, COMMITTED).size() == 3);
        var producers = cluster.admin().describeProducers(List.of(ORDERS)).partitionResult(ORDERS).get().activeProducers();
        long open = producers.stream().filter(state -> state.currentTransactionStartOffset().isPresent()).count();
        return verdict(!served, open + " transactions are open; readers get " + cluster.read(ORDERS, COMMITTED));
    }
}
