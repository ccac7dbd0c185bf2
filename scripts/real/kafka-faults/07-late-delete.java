import java.time.Duration;
import java.util.List;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.common.protocol.ApiKeys;

/** An abandoned request to delete a topic by name arrives after the topic was deleted, re-created and filled. */
class LateDelete extends Fault {
    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        Node broker = cluster.combined();
        Proxy link = broker.proxy();
        broker.start();
        cluster.createTopic("orders", List.of(1));

        var delay = link.holdRequests(Proxy.next(ApiKeys.DELETE_TOPICS));
        Admin abandoned = cluster.newAdmin();
        abandoned.deleteTopics(List.of("orders"));
        var late = delay.await("the first request is delayed");
        abandoned.close(Duration.ZERO);

        cluster.admin().deleteTopics(List.of("orders")).all().get();
        await("the old topic is deleted", () -> !broker.knows("orders"));
        cluster.createTopic("orders", List.of(1));
        cluster.write(ORDERS, "new", 5);
        delay.release();
        await("the first request is answered", late::answered);

        boolean deleted = within(15, () -> !broker.knows("orders"));
        return verdict(deleted, deleted ? "the new topic is deleted" : "the late request got " + late.errors());
    }
}
