// This is bug 22 in docs/found-in-kafka.md. In Kafka's source: `ControllerConfigurationValidator.validate` checks only
// the name of a BROKER resource, and `ReplicationControlManager.getTopicEffectiveMinIsr` then throws.
// `maybeFenceOneStaleBroker` removes the session (`BrokerHeartbeatTracker.maybeRemoveExpired`) *before* fencing, so if
// fencing fails for any reason, it is never retried.
//
// In Trial: No run can meet it. Clients reach Trial's controller only through a broker, and invalid values are
// rejected.

import java.util.List;
import java.util.concurrent.Callable;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.RetriableException;

/** The controller is given min.insync.replicas=two for all brokers. A leader dies, and then the value is corrected. */
class InvalidConfig extends Fault {
    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        cluster.controller().start();
        Node follower = cluster.broker(2).start();
        Node leader = cluster.broker(3).startProcess();
        cluster.createTopic("orders", List.of(3, 2));
        Admin controller = cluster.controllerAdmin();
        var allBrokers = new ConfigResource(ConfigResource.Type.BROKER, "");
        Cluster.configure(controller, allBrokers, "min.insync.replicas", "1");

        Throwable error = errorOf(() -> Cluster.configure(controller, allBrokers, "min.insync.replicas", "two"));
        require("the controller answers", !(error instanceof RetriableException));
        require("the follower can take over", follower.view(ORDERS).isrNodes().size() == 2);
        leader.kill();
        Callable<Boolean> failedOver = () -> follower.view(ORDERS).leaderId() == follower.id;
        boolean before = within(3 * Cluster.BROKER_SESSION_SECONDS, failedOver);
        Cluster.configure(controller, allBrokers, "min.insync.replicas", "1");
        boolean after = within(2 * Cluster.BROKER_SESSION_SECONDS, failedOver);

        return verdict(!before, "the value got " + name(error) + "; failover: " + before + ", once corrected: " + after);
    }
}
