import java.util.List;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.common.protocol.ApiKeys;

/** A connection goes silent during JoinGroup, as when the coordinator loses power. New connections work all along. */
class SilentCoordinator extends Fault {
    private static final int MAX_POLL_SECONDS = 30;

    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        Node broker = cluster.combined();
        Proxy link = broker.proxy();
        broker.start();
        cluster.createTopic("orders", List.of(1));
        cluster.write(ORDERS, "order", 1);

        link.holdRequests(Proxy.next(ApiKeys.JOIN_GROUP));
        var member = new Member(cluster, "reader", Member.CLASSIC_PROTOCOL,
            "max.poll.interval.ms=" + MAX_POLL_SECONDS * 1000, "request.timeout.ms=5000", "session.timeout.ms=6000");
        await("the member waits to join", () -> {
            member.poll();
            return !link.seen(Proxy.all(ApiKeys.JOIN_GROUP)).isEmpty();
        });
        long start = System.nanoTime();
        member.readUntil("order 1");
        long seconds = TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - start);

        return verdict(seconds >= MAX_POLL_SECONDS, "it waited " + seconds + " s; its poll interval is " + MAX_POLL_SECONDS + " s");
    }
}
