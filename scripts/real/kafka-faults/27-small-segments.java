import java.util.List;
import java.util.concurrent.Callable;

/** A topic's segment.bytes drops to 1 MB while a follower with large fetches is 3 MB behind. Then it is raised again. */
class SmallSegments extends Fault {
    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        Node leader = cluster.combined().start();
        Node follower = cluster.broker(2, "replica.fetch.max.bytes=10000000").start();
        cluster.createTopic("orders", List.of(1, 2));
        follower.stop();
        cluster.write(ORDERS, "x".repeat(100_000), 30);
        Callable<Boolean> inSync = () -> leader.view(ORDERS).isrNodes().size() == 2;
        require("the follower is behind", !inSync.call());

        cluster.configureTopic("orders", "segment.bytes", "1048576");
        follower.start();
        await("the follower catches up or fails", () -> inSync.call() || cluster.log().contains("RecordBatchTooLargeException"));
        cluster.configureTopic("orders", "segment.bytes", "1073741824");

        boolean recovered = within(15, inSync);
        return verdict(!recovered, recovered ? "the follower is in sync" : "the follower stays out after the change is reverted");
    }
}
