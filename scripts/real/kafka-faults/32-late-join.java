import java.util.List;
import org.apache.kafka.common.errors.FencedInstanceIdException;
import org.apache.kafka.common.protocol.ApiKeys;

/** A dead static member's JoinGroup arrives after its successor has joined. */
class LateJoin extends Fault {
    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        Node broker = cluster.combined();
        Proxy link = broker.proxy();
        broker.start();
        cluster.createTopic("orders", List.of(1));
        cluster.write(ORDERS, "order", 1);
        var delay = link.holdRequests(Proxy.next(ApiKeys.JOIN_GROUP));
        var dead = new Member(cluster, "dead", Member.CLASSIC_PROTOCOL, "group.instance.id=billing-0");
        await("the first member asks to join", () -> {
            dead.poll();
            return !link.seen(Proxy.all(ApiKeys.JOIN_GROUP)).isEmpty();
        });
        var late = delay.await("its JoinGroup is delayed");
        // Without another poll, it never joins again.
        late.disconnect();

        var successor = new Member(cluster, "successor", Member.CLASSIC_PROTOCOL, "group.instance.id=billing-0");
        successor.readUntil("order 1");
        successor.consumer.commitSync();
        delay.release();
        await("the late request is answered", late::answered);

        return verdictByError(errorOf(() -> successor.poll().consumer.commitSync()), FencedInstanceIdException.class);
    }
}
