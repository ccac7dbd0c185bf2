import java.util.List;
import org.apache.kafka.clients.admin.TransactionState;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.protocol.ApiKeys;

/** A connection breaks with an abort marker in flight. The marker is resent, and the original hits the next transaction. */
class LateMarker extends Fault {
    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        Node broker = cluster.combined();
        Proxy link = broker.proxy();
        broker.start();
        cluster.createTopic("orders", List.of(1));
        var producer = cluster.transactionalProducer("billing");

        var delay = link.holdRequests(Proxy.next(ApiKeys.WRITE_TXN_MARKERS));
        producer.beginTransaction();
        producer.send(new ProducerRecord<>("orders", "aborted")).get();
        producer.abortTransaction();
        var marker = delay.await("the abort marker is delayed");
        marker.disconnect();

        producer.beginTransaction();
        producer.send(new ProducerRecord<>("orders", "committed")).get();
        delay.release();
        await("the late marker is answered", marker::answered);
        producer.commitTransaction();
        await("the commit is complete", () -> cluster.transaction("billing").state() == TransactionState.COMPLETE_COMMIT);

        var values = cluster.read(ORDERS, "isolation.level=read_committed");
        return verdict(!values.contains("committed"), "readers get " + values + "; the marker's errors: " + marker.errors());
    }
}
