import java.util.List;

/** One broker keeps heartbeating but gets no metadata. Another, which shares no partition with it, is told to stop. */
class ShutdownBlocked extends Fault {
    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        Node observer = cluster.combined();
        Proxy toController = cluster.sharedControllerProxy();
        observer.start();
        Node lagging = cluster.broker(2).start();
        Node healthy = cluster.broker(3).start();
        cluster.createTopic("orders", List.of(3, 1));

        var lag = toController.holdResponses(Proxy.from("raft-client-2"));
        lag.await("one broker's metadata lags");
        var shutdown = background(healthy::stop);
        await("the leadership has moved", () -> observer.view(ORDERS).leaderId() == observer.id);
        // The controller fences a broker when it approves its shutdown.
        boolean approved = within(25, () -> !observer.sees(healthy));
        require("the lagging broker has not heard of the move", lagging.view(ORDERS).leaderId() == healthy.id);
        if (approved) {
            require("the lagging broker kept its session", observer.sees(lagging));
        }
        lag.release();
        await("the shutdown ends once nobody lags", shutdown::isDone);

        return verdict(!approved, approved ? "the shutdown was approved" : "the shutdown waited 25 s, until the lag ended");
    }
}
