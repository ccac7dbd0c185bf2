import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Future;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.ElectionType;
import org.apache.kafka.common.protocol.ApiKeys;

/** Three unanswered batches are compacted. A follower copies what is left, and leads when they are retried. */
class CompactionDuplicates extends Fault {
    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        Node leader = cluster.combined("log.cleaner.enable=true", "log.cleaner.backoff.ms=200");
        Proxy link = leader.proxy();
        leader.start();
        Node follower = cluster.broker(2).start();
        cluster.createTopic("orders", List.of(2, 1), "cleanup.policy=compact", "segment.ms=100", "min.cleanable.dirty.ratio=0");
        follower.stop();
        await("broker 1 leads", () -> leader.view(ORDERS).leaderId() == 1);
        var producer = cluster.producer("client.id=unanswered", "request.timeout.ms=100000");
        producer.send(new ProducerRecord<>("orders", "price", "old 1")).get();

        var loss = link.holdResponses(Proxy.all(ApiKeys.PRODUCE).and(Proxy.from("unanswered")));
        var unanswered = new ArrayList<Future<RecordMetadata>>();
        for (int number : List.of(2, 3, 4)) {
            unanswered.add(producer.send(new ProducerRecord<>("orders", "price", "old " + number)));
            await("record " + number + " is written", () -> leader.highWatermark(ORDERS) == number);
        }
        var other = cluster.producer();
        await("the old values are compacted away", () -> {
            other.send(new ProducerRecord<>("orders", "price", "new")).get();
            return cluster.read(ORDERS).stream().allMatch("new"::equals);
        });

        follower.start();
        await("the follower is in sync", () -> leader.view(ORDERS).isrNodes().contains(2));
        cluster.admin().electLeaders(ElectionType.PREFERRED, Set.of(ORDERS)).partitions().get();
        await("broker 2 leads", () -> leader.view(ORDERS).leaderId() == 2 && follower.view(ORDERS).leaderId() == 2);
        require("three batches are unanswered", unanswered.stream().noneMatch(Future::isDone));
        loss.await("the responses are lost").disconnect();
        loss.release();
        var offsets = new ArrayList<Long>();
        for (var send : unanswered) {
            offsets.add(send.get().offset());
        }

        var values = cluster.read(ORDERS);
        String last = values.get(values.size() - 1);
        return verdict(!last.equals("new"), "offsets [1, 2, 3] were acknowledged as " + offsets + "; the key's value is now " + last);
    }
}
