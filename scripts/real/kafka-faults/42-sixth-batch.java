import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Future;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.ElectionType;
import org.apache.kafka.common.protocol.ApiKeys;

/** Five batches are unanswered at the old leader, and the producer sends a sixth to the new one. */
class SixthBatch extends Fault {
    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        Node old = cluster.combined();
        Node next = cluster.broker(2);
        Proxy toOld = old.proxy();
        Proxy toNext = next.proxy();
        old.start();
        next.start();
        cluster.createTopic("orders", List.of(2, 1));
        next.stop();
        await("broker 1 leads", () -> old.view(ORDERS).leaderId() == 1);
        next.start();
        await("broker 2 is in sync", () -> old.view(ORDERS).isrNodes().contains(2));
        var producer = cluster.producer("metadata.max.age.ms=1000", "request.timeout.ms=100000");
        producer.send(new ProducerRecord<>("orders", "order 1")).get();
        // Without an idle connection to broker 2, a Metadata request could take one of the five places at broker 1.
        cluster.createTopic("other", List.of(2));
        producer.send(new ProducerRecord<>("other", "hello")).get();

        var losses = List.of(toOld.holdResponses(Proxy.all(ApiKeys.PRODUCE)), toNext.holdResponses(Proxy.all(ApiKeys.PRODUCE)));
        var unanswered = new ArrayList<Future<RecordMetadata>>();
        for (int number : List.of(2, 3, 4, 5, 6)) {
            unanswered.add(producer.send(new ProducerRecord<>("orders", "order " + number)));
            await("order " + number + " is written", () -> old.highWatermark(ORDERS) == number);
        }
        cluster.admin().electLeaders(ElectionType.PREFERRED, Set.of(ORDERS)).partitions().get();
        await("broker 2 leads", () -> next.view(ORDERS).leaderId() == 2);
        await("the producer knows that", () -> producer.partitionsFor("orders").get(0).leader().id() == 2);
        unanswered.add(producer.send(new ProducerRecord<>("orders", "order 7")));
        if (!within(15, () -> next.highWatermark(ORDERS) == 7)) {
            return verdict(false, "the producer held the sixth batch back");
        }
        require("six batches are unanswered", unanswered.stream().noneMatch(Future::isDone));
        for (var loss : losses) {
            loss.await("the responses are lost").disconnect();
            loss.release();
        }
        for (var send : unanswered) {
            send.get();
        }

        int stored = cluster.read(ORDERS).size();
        return verdict(stored > 7, "7 records were sent, " + stored + " are stored");
    }
}
