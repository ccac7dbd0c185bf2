import java.util.List;
import org.apache.kafka.common.errors.UnknownServerException;

/** An application with `application.server` starts a moment before its input topic is created. */
class EndpointHidesStatus extends Fault {
    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        // An application waits two heartbeat intervals for its input.
        cluster.combined("group.streams.heartbeat.interval.ms=15000").start();
        StreamsApp.needStreamsGroups(cluster);

        var control = new StreamsApp(cluster, "control", List.of("orders"));
        var app = new StreamsApp(cluster, "billing", List.of("orders"), "application.server=127.0.0.1:8080");
        await("the application without an endpoint waits", () -> StreamsApp.groupState(cluster, "control").equals("NotReady"));
        await("the coordinator has answered the other", () -> app.error != null || StreamsApp.groupState(cluster, "billing").equals("NotReady"));

        cluster.createTopic("orders", List.of(1));
        cluster.write(ORDERS, "order", 1);
        await("the application without an endpoint reads the record", () -> !control.values.isEmpty());
        await("the other reads it or dies", () -> !app.values.isEmpty() || app.error != null);
        return verdictByError(app.error, UnknownServerException.class);
    }
}
