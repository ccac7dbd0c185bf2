import java.util.Map;
import org.apache.kafka.clients.admin.NewPartitions;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.RetriableException;

/** The topic __transaction_state gets more partitions, and then the coordinator's broker stops cleanly. */
class TransactionLogExpanded extends Fault {
    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        var log = new TopicPartition("__transaction_state", 0);
        cluster.controller().start();
        Node two = cluster.broker(2, "transaction.state.log.replication.factor=2").start();
        Node three = cluster.broker(3, "transaction.state.log.replication.factor=2").start();
        cluster.transactionalProducer("billing").close();
        Node coordinator = cluster.node(two.view(log).leaderId());
        Node successor = coordinator == two ? three : two;

        var expansion = Map.of(log.topic(), NewPartitions.increaseTo(5));
        Throwable refusal = errorOf(() -> cluster.admin().createPartitions(expansion).all().get());
        require("the controller answers", !(refusal instanceof RetriableException));
        coordinator.stop();
        await("the other broker leads the transaction log", () -> successor.highWatermark(log) > 0);

        Throwable error = errorOf(() -> cluster.transactionalProducer("billing", "max.block.ms=20000"));
        if (error != null) {
            require("the partition count is to blame", cluster.log().contains("number of partitions has changed"));
        }
        return verdict(error != null, "the expansion got " + name(refusal) + "; after failover, a producer got " + name(error));
    }
}
