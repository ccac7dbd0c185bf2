import java.util.List;
import org.apache.kafka.common.message.StreamsGroupHeartbeatResponseData;
import org.apache.kafka.common.protocol.ApiKeys;

/** The connection breaks while the heartbeat response with a member's tasks is on its way. */
class LostTaskAssignment extends Fault {
    /** Twice the session timeout. */
    private static final int WATCH_SECONDS = 90;

    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        Node broker = cluster.combined();
        Proxy link = broker.proxy();
        broker.start();
        StreamsApp.needStreamsGroups(cluster);
        cluster.createTopic("orders", List.of(1));
        cluster.write(ORDERS, "order", 1);

        var control = new StreamsApp(cluster, "control", List.of("orders"));
        await("an application that loses nothing reads the record", () -> !control.values.isEmpty());

        var loss = link.holdResponses(Proxy.all(ApiKeys.STREAMS_GROUP_HEARTBEAT).and(LostTaskAssignment::bringsTasks));
        var app = new StreamsApp(cluster, "billing", List.of("orders"));
        loss.await("the response with the tasks is lost").disconnect();
        loss.release();

        boolean works = within(WATCH_SECONDS, () -> !app.values.isEmpty());
        require("the application met no error", app.error == null);
        return verdict(!works, "after the loss, the application has read " + app.values.size() + " of 1 records in state "
            + app.streams.state() + ", and its group is " + StreamsApp.groupState(cluster, "billing"));
    }

    private static boolean bringsTasks(Proxy.Exchange exchange) {
        try {
            var tasks = ((StreamsGroupHeartbeatResponseData) exchange.response().data()).activeTasks();
            return tasks != null && !tasks.isEmpty();
        } catch (Exception e) {
            throw new IllegalStateException(e);
        }
    }
}
