import java.util.List;
import java.util.concurrent.Callable;
import org.apache.kafka.common.errors.RetriableException;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.Errors;

/** A running broker is unregistered. */
class UnregisteredAlive extends Fault {
    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        Node observer = cluster.combined().start();
        Node broker = cluster.broker(2);
        Proxy toController = broker.controllerProxy();
        broker.start();
        cluster.createTopic("orders", List.of(2));

        Throwable refusal = errorOf(() -> cluster.admin().unregisterBroker(broker.id).all().get());
        if (refusal != null) {
            require("the controller answers", !(refusal instanceof RetriableException));
            return verdict(false, "the request is refused: " + refusal);
        }
        await("the broker is unregistered", () -> !observer.sees(broker));

        Callable<Integer> stale = () -> toController.countErrors(ApiKeys.BROKER_HEARTBEAT, Errors.STALE_BROKER_EPOCH);
        await("the broker serves or 40 heartbeats fail", () -> observer.sees(broker) || stale.call() >= 40);
        int leader = observer.view(ORDERS).leaderId();
        return verdict(!observer.sees(broker), stale.call() + " stale heartbeats; its partition's leader is " + leader);
    }
}
