//! Slow writes and requests.

use super::*;

/// Writes a batch that is due at 10 s, and gives each of its four stages a length.
fn slow(run: BuiltRun, [queued, request, replication, response]: [u64; 4]) -> BuiltRun {
    let sent = 10_000 + queued;
    let appended = sent + request;
    let committed = appended + replication;
    let written = run.replicate(5_000, 1, 0, &BROKERS).append(appended, 2, 2).log(appended, &[B3], 4, 2);
    written.log(committed, &[B2], 4, 2).log(committed, &[B1], 4, 4).answer(
        [10_000, sent, committed + response],
        2,
        2,
    )
}

#[test]
fn slow_writes() {
    let mut table = Table::default();
    let mut ask = |title, run| table.ask(title, run, WhyQuestion::Slow { partition: None, at: None });
    let queued = |run| slow(run, [1_000, 1, 2, 3]);
    let sending = |run| slow(run, [0, 1_200, 2, 3]);

    ask("none", run());
    ask("it lingers", queued(run().setting(PRODUCER, "linger.ms", "500")));
    ask("it lingers a little", queued(run().setting(PRODUCER, "linger.ms", "499")));
    ask("the producer is paused", queued(run().pause(PRODUCER, 10_000, 11_000)));
    ask(
        "the leader is paused",
        queued(run().pause(B1, 10_000, 11_000).request((10_000, 10_900), PRODUCER, ApiKey::Metadata, B2)),
    );
    let requests = run().request((10_000, 10_950), PRODUCER, ApiKey::Fetch, B3).request(
        (10_000, 10_950),
        APP,
        ApiKey::Produce,
        B3,
    );
    ask(
        "it waits for metadata",
        queued(
            requests
                .request((10_000, 10_900), PRODUCER, ApiKey::Metadata, B2)
                .cut_off(PRODUCER, B2, 10_000, 10_900),
        ),
    );
    let stuck = |partition| {
        let held = run()
            .setting(PRODUCER, "buffer.memory", "1000")
            .setting(PRODUCER, "max.block.ms", "3000")
            .on(partition)
            .fail((9_000, 10_900), 7, "UNKNOWN", true)
            .on(ORDERS);
        queued(held.with(|run| run.record.full_buffers = vec![period("produce-0", 9_500, 11_000)]))
    };
    ask("another partition fills the buffer", stuck(INVOICES));
    ask("its own partition fills the buffer", stuck(ORDERS));

    ask("the request is slow", sending(run().scenario("network.jitter", "1ms").scenario("settle", "5s")));
    ask("the response is slow", slow(run().slow(B1, 10_000, 12_000), [1, 2, 3, 1_000]));
    ask("the link is long", sending(run().scenario("network.latency", "300ms")));
    ask("the link is shorter", sending(run().scenario("network.latency", "299ms")));
    let busy = |run: BuiltRun, last: u64| {
        let step = |millis| Fact::Busy(Span::from_millis(millis));
        let steps = run.at(9_900, B1, step(200)).at(10_050, B1, step(150)).at(10_300, B2, step(900)).at(
            11_200 - last,
            B1,
            step(500),
        );
        sending(steps.scenario("machine.fsync", "9ms").scenario("network.jitter", "1ms"))
    };
    ask("the leader is busy", busy(run(), 200));
    ask("it flushes", busy(run().config(1, Some("orders"), "flush.messages", "1"), 200));
    ask("it is less busy", busy(run(), 199));
    let throttled = |host, client: &str| {
        sending(run().at(
            9_000,
            host,
            Fact::Throttled(client.to_owned(), note("client-throttled", "throttled a client")),
        ))
    };
    ask("a quota", throttled(B1, "produce-0-1"));
    ask("another client's quota", throttled(B1, "produce-1-1"));
    ask("another broker's quota", throttled(B2, "produce-0-1"));

    let replicating = |run| slow(run, [1, 2, 1_000, 3]);
    ask("one follower is the slowest", replicating(run()));
    ask("a follower is paused", replicating(run().pause(B2, 10_000, 11_000)));
    ask("acks=1 waits for no follower", replicating(run().acks(1)));
    ask(
        "the broker recompressed the batch",
        run()
            .append(4_000, 7, 0)
            .append(10_500, 9, 2)
            .answer([10_000, 10_001, 10_600], 2, 2)
            .append(20_000, 8, 2),
    );
    let external =
        run().by(APP).attempt((10_000, 10_500), 2, RequestOutcome::Disconnected, -1).append(11_001, 2, 0);
    ask("an external client retries", external.attempt((11_000, 11_002), 2, RequestOutcome::Answered, 0));

    let calls = |api| {
        run()
            .request((10_000, 13_000), CONSUMER, api, B3)
            .request((1_000, 9_000), B2, ApiKey::Metadata, B1)
            .request((20_000, 20_101), CONSUMER, ApiKey::Heartbeat, B3)
    };
    ask("a fetch waits for data", calls(ApiKey::Fetch).pause(B3, 14_000, 15_000).pause(B1, 11_000, 12_000));
    ask("a fetch meets a fault", calls(ApiKey::Fetch).pause(B3, 11_000, 13_000));
    ask(
        "a join waits for the group",
        calls(ApiKey::JoinGroup).group(11_000, "billing", 2, true).group(12_000, "audit", 1, true),
    );
    ask(
        "a commit during a rebalance",
        calls(ApiKey::OffsetCommit).group(11_000, "billing", 2, true).strike(
            12_000,
            CONSUMER,
            KafkaFault::ClockBehind,
        ),
    );
    ask("a prompt request", run().request((20_000, 20_100), CONSUMER, ApiKey::Heartbeat, B3));

    let several =
        || slow(calls(ApiKey::Metadata), [1, 2, 3, 1_000]).on(INVOICES).replicate(20_000, 3, 0, &BROKERS);
    for (partition, at) in [
        (Some("invoices-0"), None),
        (None, Some(19_900)),
        (None, Some(20_004)),
        (Some("orders-0"), Some(30_000)),
    ] {
        let question = WhyQuestion::Slow { partition: partition.map(str::to_owned), at: at.map(ms) };
        table.ask(&format!("the write to {partition:?} at {at:?}"), several(), question);
    }
    let p99 = |run: &mut BuiltRun| run.record.latency_ns.produce.p99 = ns(10);
    table.explain("the 99th percentile", several().with(p99).missing(Subject::ProduceLatency));

    let slowest = |max| {
        slow(run().setting(PRODUCER, "linger.ms", "200"), [1, 2, 3, 1_200])
            .with(|run| run.record.latency_ns.produce.max = ns(max))
    };
    table.explain("a green run with a slow write", slowest(1_201));
    table.explain("it only lingered for that long", slowest(1_200));
    for (from, to) in [(11_000, 15_000), (11_206, 15_000), (8_000, 10_000)] {
        table.explain(&format!("an outage from {from} to {to}"), slowest(1_201).outage(from, to));
    }
    table.check("slow-writes");
}
