import java.time.Duration;
import java.util.List;

/** A leader's clock is eight days ahead during a retention check. Then its follower, whose clock is right, takes over. */
class ClockAhead extends Fault {
    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        Node follower = cluster.combined().start();
        Node leader = cluster.broker(2, "log.retention.check.interval.ms=500", "log.initial.task.delay.ms=0").start();
        cluster.createTopic("orders", List.of(2, 1));
        cluster.write(ORDERS, "old", 5);
        require("the records are readable", cluster.read(ORDERS).size() == 5);

        leader.clock.shift(Duration.ofDays(8));
        note("the leader deleted records: " + within(20, () -> cluster.log().contains("due to segment deletion")));
        // Replicating another record ensures that the follower has heard of the leader's log start offset.
        cluster.write(ORDERS, "new", 1);
        await("the follower is in sync", () -> follower.view(ORDERS).isrNodes().size() == 2);
        leader.stop();
        await("the follower leads", () -> follower.highWatermark(ORDERS) >= 5);

        long left = cluster.read(ORDERS).stream().filter(value -> value.startsWith("old")).count();
        return verdict(left < 5, left + " of 5 records are left on the broker whose clock was right");
    }
}
