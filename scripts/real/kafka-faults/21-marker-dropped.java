import java.util.List;
import org.apache.kafka.clients.admin.TransactionState;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.protocol.ApiKeys;

/** A transaction commits while its topic's max.message.bytes is too small for a marker. Then the value is corrected. */
class MarkerDropped extends Fault {
    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        Node broker = cluster.combined();
        Proxy link = broker.proxy();
        broker.start();
        cluster.createTopic("orders", List.of(1));
        var producer = cluster.transactionalProducer("billing");
        producer.beginTransaction();
        producer.send(new ProducerRecord<>("orders", "order")).get();

        cluster.configureTopic("orders", "max.message.bytes", "10");
        await("the limit applies", () -> errorOf(() -> cluster.write(ORDERS, "probe", 1)) != null);
        producer.commitTransaction();
        var markers = Proxy.all(ApiKeys.WRITE_TXN_MARKERS);
        await("the marker is sent", () -> !link.seen(markers).isEmpty());
        var errors = link.seen(markers).get(0).errors();
        cluster.configureTopic("orders", "max.message.bytes", "1000000");
        await("writes work again", () -> errorOf(() -> cluster.write(ORDERS, "probe", 1)) == null);

        boolean complete = within(20, () -> cluster.transaction("billing").state() == TransactionState.COMPLETE_COMMIT);
        var values = cluster.read(ORDERS, "isolation.level=read_committed");
        return verdict(!complete, link.seen(markers).size() + " markers sent, errors " + errors + "; readers get " + values);
    }
}
