// This is bug 9 in docs/found-in-kafka.md. In Kafka's source: In the Java client, `Sender.failBatch` returns the
// expired batch's buffer to `BufferPool` while the network thread is still reading it.
//
// Public reports: KAFKA-19012 (clients since 2.8). Fixed after 4.1.1 by pull request 21065 (January 2026).
//
// In Trial: No run can meet it. Trial's producer hands each request to the network whole, as immutable bytes, so there
// is no half-written buffer to reuse.

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Future;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.protocol.ApiKeys;

/** Batches expire while their request is half written. The producer goes on to another topic, and the link recovers. */
class WrongTopic extends Fault {
    private static final int PARTITIONS = 8;
    private static final int TIMEOUT_MS = 16_000;
    private static final String LARGE = "x".repeat(900_000);

    @Override
    Verdict reproduce(Cluster cluster) throws Exception {
        Node slow = cluster.combined();
        Proxy link = slow.proxy();
        slow.start();
        cluster.broker(2).start();
        cluster.createTopic("filler", List.of(1));
        cluster.createTopic("orders", PARTITIONS, List.of(1));
        cluster.createTopic("salaries", PARTITIONS, List.of(2));
        var producer = cluster.producer(
            "request.timeout.ms=" + TIMEOUT_MS, "delivery.timeout.ms=" + TIMEOUT_MS, "max.request.size=5000000");
        List.of("filler", "orders", "salaries").forEach(producer::partitionsFor);

        // The orders queue behind a filler for half their time, so they expire well before their request does.
        var firstStall = link.holdRequests(Proxy.next(ApiKeys.PRODUCE));
        var secondStall = link.holdRequests(exchange -> exchange.requestBytes > 2 * LARGE.length());
        producer.send(new ProducerRecord<>("filler", LARGE));
        firstStall.await("the link is busy");
        var orders = new ArrayList<Future<RecordMetadata>>();
        for (int i = 0; i < PARTITIONS; i++) {
            orders.add(producer.send(new ProducerRecord<>("orders", i, null, i % 2 == 0 ? LARGE : "orders " + i)));
        }
        Thread.sleep(TIMEOUT_MS / 2);
        firstStall.release();
        var request = secondStall.await("the orders are half written");
        require("the orders expire", orders.stream().allMatch(order -> errorOf(order::get) instanceof TimeoutException));

        // These are as long as the small orders, so a reused buffer holds a valid batch.
        for (int i = 0; i < PARTITIONS; i++) {
            producer.send(new ProducerRecord<>("salaries", i, null, "salary " + i));
        }
        producer.flush();
        secondStall.release();
        require("the broker accepts the late request", request.errors().isEmpty());

        var values = new ArrayList<String>();
        for (int i = 1; i < PARTITIONS; i += 2) {
            values.addAll(cluster.read(new TopicPartition("orders", i)));
        }
        require("all small batches arrived", values.size() == PARTITIONS / 2);
        return verdict(values.stream().anyMatch(value -> value.startsWith("salary")), "the topic orders has " + values);
    }
}
