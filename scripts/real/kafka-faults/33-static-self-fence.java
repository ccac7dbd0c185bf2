import java.util.List;
import org.apache.kafka.common.errors.UnreleasedInstanceIdException;
import org.apache.kafka.common.protocol.ApiKeys;

/** The response to a static member's first heartbeat is lost. */
class StaticSelfFence extends Fault {
    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        Node broker = cluster.combined();
        Proxy link = broker.proxy();
        broker.start();
        cluster.createTopic("orders", List.of(1));
        cluster.write(ORDERS, "order", 1);
        // Loads the coordinator, so that the first heartbeat succeeds.
        cluster.admin().listConsumerGroupOffsets("billing").all().get();

        var loss = link.holdResponses(Proxy.next(ApiKeys.CONSUMER_GROUP_HEARTBEAT));
        var member = new Member(cluster, "reader", Member.NEW_PROTOCOL, "group.instance.id=billing-0");
        await("the member asks to join", () -> {
            member.poll();
            return !link.seen(Proxy.all(ApiKeys.CONSUMER_GROUP_HEARTBEAT)).isEmpty();
        });
        var heartbeat = loss.await("the response is lost");
        require("the coordinator admitted the member", heartbeat.errors().isEmpty());
        heartbeat.disconnect();

        return verdictByError(errorOf(() -> member.readUntil("order 1")), UnreleasedInstanceIdException.class);
    }
}
