import java.util.List;
import java.util.concurrent.Callable;
import org.apache.kafka.common.errors.GroupIdNotFoundException;

/** A group has one member on each protocol. The one on the new protocol is cut off past its session, and returns. */
class MigrationPause extends Fault {
    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        Node broker = cluster.combined(Member.SHORT_SESSIONS);
        Proxy link = broker.proxy();
        broker.start();
        cluster.createTopic("orders", 2, List.of(1));
        var upgraded = new Member(cluster, "upgraded", Member.NEW_PROTOCOL);
        await("the upgraded member has joined", () -> upgraded.poll().partitions() == 2);
        var classic = new Member(cluster, "classic", Member.CLASSIC_PROTOCOL, "heartbeat.interval.ms=500");
        Callable<Boolean> shared = () -> List.of(upgraded.poll().partitions(), classic.poll().partitions()).equals(List.of(1, 1));
        await("each member has a partition", shared);

        var cut = link.holdRequests(Proxy.from("upgraded"));
        await("the classic member takes over", () -> classic.poll().partitions() == 2);
        cut.release();

        return verdictByError(errorOf(() -> await("the upgraded member rejoins", shared)), GroupIdNotFoundException.class);
    }
}
