import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Future;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.protocol.ApiKeys;

/** The responses to five batches of an idempotent producer are lost in a clean restart of the broker. */
class RestartDuplicates extends Fault {
    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        Node broker = cluster.combined();
        Proxy link = broker.proxy();
        broker.start();
        cluster.createTopic("orders", List.of(1));
        var producer = cluster.producer();
        producer.send(new ProducerRecord<>("orders", "order 1")).get();

        var loss = link.holdResponses(Proxy.all(ApiKeys.PRODUCE));
        var unanswered = new ArrayList<Future<RecordMetadata>>();
        for (int number : List.of(2, 3, 4, 5, 6)) {
            unanswered.add(producer.send(new ProducerRecord<>("orders", "order " + number)));
            await("order " + number + " is written", () -> broker.highWatermark(ORDERS) == number);
        }
        broker.stop();
        broker.start();
        await("the log is loaded", () -> broker.highWatermark(ORDERS) >= 6);
        require("five batches are unanswered", unanswered.stream().noneMatch(Future::isDone));
        loss.await("the responses are lost").disconnect();
        loss.release();
        for (var send : unanswered) {
            send.get();
        }

        int stored = cluster.read(ORDERS).size();
        return verdict(stored > 6, "6 records were sent, " + stored + " are stored");
    }
}
