import java.util.List;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.Errors;

/** The minimum goes from 1 to 2 while the leader's metadata lags and its follower stalls. Then the leader dies. */
class MinIsrRaised extends Fault {
    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        Node follower = cluster.combined();
        Proxy toController = cluster.sharedControllerProxy();
        follower.start();
        needs("eligible leader replicas by default", cluster.featureLevel(Cluster.ELR) >= 1);
        Node leader = cluster.broker(2, "replica.lag.time.max.ms=4000");
        Proxy toLeader = leader.proxy();
        leader.startProcess();
        cluster.createTopic("orders", List.of(2, 1));
        var producer = cluster.producer("request.timeout.ms=30000", "delivery.timeout.ms=30000");
        producer.send(new ProducerRecord<>("orders", "before")).get();
        await("the follower is in sync", () -> leader.view(ORDERS).isrNodes().size() == 2);

        toController.holdResponses(Proxy.from("raft-client-2")).await("the leader's metadata lags");
        Cluster.configure(cluster.admin(), new ConfigResource(ConfigResource.Type.TOPIC, "orders"), "min.insync.replicas", "2");
        toLeader.holdRequests(Proxy.all(ApiKeys.FETCH)).await("the follower stalls");
        var send = producer.send(new ProducerRecord<>("orders", "after"));
        await("the leader is alone in the ISR", () -> follower.view(ORDERS).isrNodes().equals(List.of(2)));
        require("the leader has the old minimum", leader.topicConfig("orders", "min.insync.replicas").equals("1"));
        if (errorOf(send::get) != null) {
            require("the leader rejected the record", toLeader.countErrors(ApiKeys.PRODUCE, Errors.NOT_ENOUGH_REPLICAS) > 0);
            return verdict(false, "the leader acknowledges nothing alone");
        }

        leader.kill();
        await("the leader is fenced", () -> !follower.sees(leader));
        if (!within(15, () -> follower.view(ORDERS).leaderId() == follower.id)) {
            return verdict(false, "the incomplete follower is not elected");
        }
        var values = cluster.read(ORDERS);
        return verdict(!values.contains("after"), "[before, after] were acknowledged; the new leader has " + values);
    }
}
