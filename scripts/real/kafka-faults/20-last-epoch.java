import java.io.IOException;
import java.util.List;
import org.apache.kafka.clients.admin.TransactionState;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.message.InitProducerIdRequestData;
import org.apache.kafka.common.message.InitProducerIdResponseData;

/** A transaction times out in the last epoch of its producer ID. The application aborts it and tries another. */
class LastEpoch extends Fault {
    private static final int LAST_EPOCH = Short.MAX_VALUE - 1;

    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        Node broker = cluster.combined("transaction.abort.timed.out.transaction.cleanup.interval.ms=500").start();
        needs("transactions v2", cluster.featureLevel("transaction.version") >= 2);
        cluster.createTopic("orders", List.of(1));
        cluster.transactionalProducer("billing").close();
        useUpEpochs(broker);
        var producer = cluster.transactionalProducer("billing", "transaction.timeout.ms=5000");
        require("the producer is in its last epoch", cluster.transaction("billing").producerEpoch() == LAST_EPOCH);

        producer.beginTransaction();
        producer.send(new ProducerRecord<>("orders", "timed out")).get();
        await("the transaction times out", () -> cluster.transaction("billing").state() == TransactionState.COMPLETE_ABORT);
        Throwable error = errorOf(() -> {
            producer.abortTransaction();
            producer.beginTransaction();
            producer.send(new ProducerRecord<>("orders", "next")).get();
            producer.commitTransaction();
        });

        boolean ended = within(20, () -> cluster.transaction("billing").state() != TransactionState.ONGOING);
        boolean sweepFails = cluster.log().contains("Uncaught exception in scheduled task 'transaction-abort'");
        return verdict(!ended, "the next transaction got " + name(error) + "; ended: " + ended + "; timeouts fail: " + sweepFails);
    }

    /** Each InitProducerId takes an epoch, as each transaction does, but is quicker. */
    private void useUpEpochs(Node broker) throws IOException {
        var request = new InitProducerIdRequestData().setTransactionalId("billing").setTransactionTimeoutMs(60_000);
        try (var wire = new Wire(broker.port)) {
            InitProducerIdResponseData response;
            do {
                response = wire.call(request, 5);
            } while (response.producerEpoch() < LAST_EPOCH - 1);
        }
    }
}
