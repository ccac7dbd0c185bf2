import java.time.Duration;
import java.util.List;
import org.apache.kafka.clients.admin.TransactionState;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.errors.InvalidProducerEpochException;
import org.apache.kafka.common.errors.ProducerFencedException;
import org.apache.kafka.common.protocol.ApiKeys;

/** A dead producer's InitProducerId arrives after its successor has started. */
class LateInit extends Fault {
    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        Node broker = cluster.combined();
        Proxy link = broker.proxy();
        broker.start();
        cluster.createTopic("orders", List.of(1));
        var delay = link.holdRequests(Proxy.from("dead").and(Proxy.all(ApiKeys.INIT_PRODUCER_ID)));
        var dead = cluster.producer("transactional.id=billing", "client.id=dead");
        background(dead::initTransactions);
        var late = delay.await("the first InitProducerId is delayed");
        dead.close(Duration.ZERO);

        var successor = cluster.transactionalProducer("billing");
        Action transaction = () -> {
            successor.beginTransaction();
            successor.send(new ProducerRecord<>("orders", "order")).get();
            successor.commitTransaction();
        };
        transaction.run();
        await("the successor has committed", () -> cluster.transaction("billing").state() == TransactionState.COMPLETE_COMMIT);
        delay.release();
        await("the late request is answered", late::answered);

        return verdictByError(errorOf(transaction), InvalidProducerEpochException.class, ProducerFencedException.class);
    }
}
