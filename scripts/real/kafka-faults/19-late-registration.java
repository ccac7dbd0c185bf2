import java.util.concurrent.Callable;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.Errors;

/** A dead process's registration reaches the controller between its successor's registration and first heartbeat. */
class LateRegistration extends Fault {
    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        Node observer = cluster.combined().start();
        Node broker = cluster.broker(2);
        Proxy toController = broker.controllerProxy();
        var delay = toController.holdRequests(Proxy.next(ApiKeys.BROKER_REGISTRATION));
        broker.spawn();
        var late = delay.await("the first registration is delayed");
        broker.kill();

        var heartbeats = toController.holdRequests(Proxy.all(ApiKeys.BROKER_HEARTBEAT));
        background(broker::start);
        heartbeats.await("the successor is registered");
        delay.release();
        await("the late registration is answered", late::answered);
        heartbeats.release();

        Callable<Integer> stale = () -> toController.countErrors(ApiKeys.BROKER_HEARTBEAT, Errors.STALE_BROKER_EPOCH);
        await("the broker serves or 40 heartbeats fail", () -> observer.sees(broker) || stale.call() >= 40);
        return verdict(!observer.sees(broker), stale.call() + " stale heartbeats; the late request's errors: " + late.errors());
    }
}
