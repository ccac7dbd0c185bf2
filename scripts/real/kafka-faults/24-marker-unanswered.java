import java.nio.file.Files;
import java.util.List;
import org.apache.kafka.clients.admin.TransactionState;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.message.WriteTxnMarkersRequestData;
import org.apache.kafka.common.protocol.ApiKeys;

/** One request carries the markers of two transactions. The topic of the last one is deleted while it is in flight. */
class MarkerUnanswered extends Fault {
    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        Node broker = cluster.combined();
        Proxy link = broker.proxy();
        broker.start();
        cluster.createTopic("orders", List.of(1));
        cluster.createTopic("parcels", List.of(1));

        // A busy coordinator batches markers by itself. An idle one does so when it resends them.
        var first = link.holdRequests(Proxy.next(ApiKeys.WRITE_TXN_MARKERS));
        var batched = link.holdRequests(Proxy.all(ApiKeys.WRITE_TXN_MARKERS).and(exchange -> topics(exchange).size() == 2));
        for (String topic : List.of("orders", "parcels")) {
            var producer = cluster.transactionalProducer(topic);
            producer.beginTransaction();
            producer.send(new ProducerRecord<>(topic, "record")).get();
            producer.commitTransaction();
        }
        require("the second marker waits", cluster.transaction("parcels").state() == TransactionState.PREPARE_COMMIT);
        first.await("the first marker is lost").disconnect();
        var request = batched.await("one request carries both markers");

        var kept = new TopicPartition(topics(request).get(0), 0);
        String deleted = topics(request).get(1);
        cluster.admin().deleteTopics(List.of(deleted)).all().get();
        await("the topic is deleted", () -> !Files.exists(broker.disk("a").resolve(deleted + "-0")));
        batched.release();
        await("the other topic's marker is written", () -> broker.highWatermark(kept) == 2);

        boolean answered = within(15, request::answered);
        var state = cluster.transaction(kept.topic()).state();
        return verdict(!answered, "answered within 15 s: " + answered + "; the other topic's transaction is in " + state);
    }

    private List<String> topics(Proxy.Exchange exchange) {
        var request = (WriteTxnMarkersRequestData) exchange.request();
        return request.markers().stream().map(marker -> marker.topics().get(0).name()).toList();
    }
}
