// This is bug 6 in docs/found-in-kafka.md. In Kafka's source: `ActivationRecordsGenerator` and
// `ConfigurationControlManager.maybeGenerateElrSafetyRecords` write a cluster-wide dynamic default from the
// *controller's* config (1 if unset), which overrides the brokers' files.
//
// Public reports: KAFKA-16540 introduced it. The operations guide mentions it briefly (pull request 20237).
//
// In Trial: No run names it as a bug. Trial writes the same cluster-wide default, so a value in the brokers'
// `node_config` is ignored too, and the run is inconclusive.

import java.util.List;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.errors.NotEnoughReplicasException;

/** The brokers' config files ask for two in-sync replicas, and the controller's doesn't. One of two brokers stops. */
class MinIsrIgnored extends Fault {
    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        cluster.controller().start();
        Node leader = cluster.broker(2, "min.insync.replicas=2").start();
        Node follower = cluster.broker(3, "min.insync.replicas=2").start();
        cluster.createTopic("orders", List.of(2, 3));
        follower.stop();
        await("the leader is alone in the ISR", () -> leader.view(ORDERS).isrNodes().equals(List.of(2)));

        var producer = cluster.producer("acks=all", "retries=0", "enable.idempotence=false");
        Throwable error = errorOf(() -> producer.send(new ProducerRecord<>("orders", "order")).get());
        require("the leader answers the write", error == null || error instanceof NotEnoughReplicasException);
        String minimum = leader.topicConfig("orders", "min.insync.replicas");
        return verdict(error == null, "a write to one replica got " + name(error) + "; the topic's minimum is " + minimum);
    }
}
