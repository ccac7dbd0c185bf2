import java.util.List;
import org.apache.kafka.common.protocol.ApiKeys;

/** One broker keeps heartbeating but gets no metadata. Another, which shares no partition with it, is told to stop. */
class ShutdownBlocked extends Fault {
    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        Node observer = cluster.combined().start();
        Node lagging = cluster.broker(2);
        Proxy laggingLink = lagging.controllerProxy();
        lagging.start();
        Node healthy = cluster.broker(3).start();
        cluster.createTopic("orders", List.of(3, 1));

        var lag = laggingLink.holdResponses(Proxy.all(ApiKeys.FETCH));
        lag.await("one broker's metadata lags");
        var shutdown = background(healthy::stop);
        await("the leadership has moved", () -> observer.view(ORDERS).leaderId() == observer.id);
        // The controller fences a broker when it approves its shutdown.
        boolean approved = within(25, () -> !observer.sees(healthy));
        if (approved) {
            require("the lagging broker kept its session", observer.sees(lagging));
        }
        lag.release();
        await("the shutdown ends once nobody lags", shutdown::isDone);

        return verdict(!approved, approved ? "the shutdown was approved" : "the shutdown waited 25 s, until the lag ended");
    }
}
