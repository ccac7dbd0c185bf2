//! Batches that were written twice or out of order, and records that failed.

use super::RequestOutcome::{Abandoned, Disconnected};
use super::*;

const TIMED_OUT: &str = "REQUEST_TIMED_OUT";

/// The leader appends batch 2, whose answer never comes, and then its retry.
fn retried(run: BuiltRun) -> BuiltRun {
    let first = run.write(5_000, 1, 0).append(10_000, 2, 2).attempt((9_999, 14_000), 2, Abandoned, -1);
    first.append(15_100, 2, 4).answer([9_990, 14_100, 15_101], 2, 4)
}

/// Batch 3 is appended before the retry of batch 2.
fn overtaken(run: BuiltRun, overtaker: HostIndex) -> BuiltRun {
    let refusal = refused(ErrorCode::NotEnoughReplicas);
    let failed = run.write(5_000, 1, 0).attempt((9_999, 10_001), 2, refusal, -1);
    failed.by(overtaker).write(10_050, 3, 2).by(PRODUCER).write(10_200, 2, 4)
}

#[test]
fn duplicates_and_order() {
    let mut table = Table::default();
    let paused = || run().pause(B1, 10_001, 15_000).pause(B2, 10_001, 15_000);
    let idempotent = || paused().with(|run| run.next.idempotent = true);
    let mut twice = |title, run| table.ask(title, run, WhyQuestion::Duplicated);

    twice("the leader is paused", retried(paused()).kill(B1, 15_200, 16_000));
    twice("request.timeout.ms ran out", retried(run().setting(PRODUCER, "request.timeout.ms", "4001")));
    twice(
        "request.timeout.ms did not run out",
        retried(run().setting(PRODUCER, "request.timeout.ms", "4002")),
    );
    twice("the producer is idempotent", retried(idempotent()));
    twice(
        "an earlier and a later attempt were refused",
        retried(paused().attempt((9_000, 9_001), 2, refused(ErrorCode::NotEnoughReplicas), -1).attempt(
            (14_010, 14_020),
            2,
            Disconnected,
            -1,
        )),
    );
    twice(
        "an election dropped the first copy",
        run()
            .append(10_000, 2, 0)
            .attempt((9_999, 11_000), 2, Disconnected, -1)
            .elect(12_000, &[B2], 0)
            .write(13_000, 2, 0),
    );
    twice(
        "a blip beside a long fault",
        retried(run().cut_off(PRODUCER, B1, 10_001, 14_000).pause(B1, 11_000, 11_100)),
    );
    twice(
        "a short crash beside a long fault",
        retried(run().cut_off(PRODUCER, B1, 10_001, 14_000).kill(B1, 11_000, 11_100)),
    );
    twice(
        "a tenth of the long fault",
        retried(run().cut_off(PRODUCER, B1, 10_000, 14_000).pause(B1, 11_000, 11_400)),
    );
    twice(
        "a blip beside a slow producer",
        retried(run().slow(PRODUCER, 10_000, 14_000).pause(B1, 11_000, 11_100)),
    );
    twice("a slow leader and a damaged one", retried(run().slow(B1, 10_000, 14_000).damage(B1, 11_000)));
    twice(
        "a wrong clock",
        retried(run().fault((10_000, 14_000), FaultEffect::Disturbs, B1, "had a wrong clock")),
    );
    twice(
        "faults before and after the request",
        retried(run().pause(B1, 8_000, 9_998).pause(B1, 14_001, 14_050)),
    );
    twice(
        "a stale address",
        retried(run().stale_address("produce-0", "broker-1", 10_000, 11_000).stale_address(
            "produce-0",
            "broker-1",
            11_000,
            14_000,
        )),
    );
    twice(
        "stale addresses of others",
        retried(
            run()
                .stale_address("produce-1", "broker-1", 10_000, 14_000)
                .stale_address("produce-0", "broker-2", 10_000, 14_000)
                .stale_address("produce-0", "broker-1", 1_000, 2_000),
        ),
    );
    for count in [4, 5] {
        let pauses =
            (0..count).fold(run(), |run, index| run.pause(B1, 10_100 + 600 * index, 10_600 + 600 * index));
        twice("many faults", retried(pauses));
    }
    let again =
        run().pause(B1, 10_100, 11_000).pause(B1, 12_000, 13_000).last_fault(|fault| fault.number = Some(1));
    twice("a fault that repeats", retried(again));
    let counted = |run: &mut BuiltRun| {
        run.record.duplicated_records = 3;
        run.record.pipelines.push(PipelineRecord { duplicated: 2, ..PipelineRecord::default() });
    };
    twice("only the audit knows of it", run().with(counted));

    table.follow("both copies", retried(paused()), &["orders-0@1", "orders-0@3", "orders-0@5", "0:21"]);
    let bug = KafkaFault::RestartDuplicates;
    let violated = |run: BuiltRun| retried(run).violate(30_000, Property::Duplicate, Some(ORDERS), Some(4));
    table.explain(
        "a bug of Kafka",
        violated(idempotent().strike(15_000, B1, bug)).caused_by(CauseKind::Kafka(bug)),
    );

    let mut late = |title, run| table.ask(title, run, WhyQuestion::OutOfOrder);
    late("a retry is overtaken", overtaken(run(), PRODUCER));
    late("another producer comes first", overtaken(run(), OTHER_PRODUCER));
    late("only the audit knows of it", run().with(|run| run.record.out_of_order_records = 1));
    table.explain(
        "the check of order",
        overtaken(run(), PRODUCER).violate(30_000, Property::ProducerOrder, Some(ORDERS), Some(4)),
    );
    table.explain("the bound on order", overtaken(run(), PRODUCER).missing(Subject::OutOfOrder));
    table.check("duplicates-and-order");
}

fn failed(run: BuiltRun, outcome: RequestOutcome, error: &str) -> BuiltRun {
    let others = run.attempt((8_000, 8_001), 1, Disconnected, -1).by(OTHER_PRODUCER).attempt(
        (9_999, 10_000),
        7,
        Disconnected,
        -1,
    );
    others.by(PRODUCER).attempt((9_999, 10_002), 2, outcome, -1).fail((9_000, 12_000), 2, error, true)
}

#[test]
fn failures() {
    let mut table = Table::default();
    let mut fails = |title, run| table.ask(title, run, WhyQuestion::Mishandled(Mishandling::Failed));

    let limited = || run().config(0, Some("orders"), "max.message.bytes", "1000");
    let too_large = |run| failed(run, refused(ErrorCode::MessageTooLarge), "MESSAGE_TOO_LARGE");
    let limit = |run: BuiltRun, host, setting| run.decide(10_000, host, setting, DecisionEffect::Refused);
    fails(
        "the topic's limit",
        too_large(limit(limit(limited(), B2, "max.message.bytes=300"), B1, "segment.bytes=7")),
    );
    fails("the broker's own limit", too_large(limit(limited(), B1, "max.message.bytes=500")));
    fails(
        "the leader has moved",
        failed(run(), refused(ErrorCode::NotLeaderOrFollower), TIMED_OUT).elect(9_500, &[B2, B1], 0),
    );
    fails(
        "the leader has not moved for that",
        failed(run(), refused(ErrorCode::InvalidRecord), TIMED_OUT).elect(9_500, &[B2, B1], 0),
    );
    fails(
        "delivery.timeout.ms",
        failed(
            run().setting(PRODUCER, "delivery.timeout.ms", "3000").kill(B1, 9_500, NEVER),
            Disconnected,
            TIMED_OUT,
        ),
    );
    let bugs = run().strike(8_000, B1, KafkaFault::SixthBatch).strike(9_500, B2, KafkaFault::SixthBatch);
    fails("bugs of Kafka", failed(bugs.strike(10_000, B1, KafkaFault::ClockBehind), Disconnected, TIMED_OUT));

    let with_error = |failure, edit: fn(&mut GivenError)| {
        failed(run().error("REFUSED", (10_000, 11_000), edit), Disconnected, failure)
    };
    fails("a refusal before a timeout", with_error(TIMED_OUT, |_| ()));
    fails("a refusal before another error", with_error("INVALID_RECORD", |_| ()));
    fails("the same error", with_error("REFUSED", |_| ()));
    fails("the client's own error", with_error("REFUSED", |error| error.request = None));
    fails("the client's own error before a timeout", with_error(TIMED_OUT, |error| error.request = None));
    fails(
        "a refusal of metadata",
        with_error(TIMED_OUT, |error| error.request = Some("Metadata".to_owned())),
    );
    let unrelated: [fn(&mut GivenError); 8] = [
        |error| error.request = Some("Fetch".to_owned()),
        |error| error.topic = Some("invoices".to_owned()),
        |error| error.group = Some("billing".to_owned()),
        |error| error.first_ns = ns(12_001),
        |error| error.last_ns = ns(8_999),
        |error| error.is_routine = true,
        |error| error.reason = "disconnected".to_owned(),
        |error| error.reason = "no-leader".to_owned(),
    ];
    let noisy = unrelated.into_iter().fold(run(), |run, edit| run.error("REFUSED", (10_000, 11_000), edit));
    fails("unrelated errors", failed(noisy, Disconnected, TIMED_OUT));

    let unsent = |run: BuiltRun| {
        run.setting(PRODUCER, "max.block.ms", "3000").fail((9_000, 12_000), 2, TIMED_OUT, false)
    };
    let of_client = |id: &'static str| {
        run().error("REFUSED", (10_000, 11_000), |error| error.client = Some(id.to_owned()))
    };
    fails("no partition, and an error of this client", unsent(of_client("produce-0-1")));
    fails("no partition, and an error of another client", unsent(of_client("produce-01-1")));
    fails(
        "no partition, and a stale address",
        unsent(run().stale_address("produce-1", "broker-1", 7_000, 20_000).stale_address(
            "produce-0",
            "broker-1",
            8_000,
            11_000,
        )),
    );

    let blocked = |host, from| {
        let stuck = run().setting(PRODUCER, "buffer.memory", "1000").kill(B1, 7_000, 15_000);
        let held = stuck.append(15_100, 1, 0).answer([7_500, 15_050, 15_200], 1, 0);
        let later = held.on(INVOICES).answer([from, 15_050, 15_200], 5, 0).by(OTHER_PRODUCER).answer(
            [7_000, 15_050, 15_200],
            6,
            2,
        );
        unsent(later.by(PRODUCER).with(|run| run.record.full_buffers = vec![period(host, from, 15_000)]))
    };
    fails("a full buffer", blocked("produce-0", 10_400));
    fails("a buffer that was full for half of the time", blocked("produce-0", 10_500));
    fails("another producer's full buffer", blocked("produce-1", 9_000));
    table.check("failures");
}

#[test]
fn delays() {
    let mut table = Table::default();
    let delayed = |by| run().delay((PRODUCER, B1), by, 9_000, 20_000);
    let stuck = |run: BuiltRun| {
        let first = run.append(10_001, 2, 0).attempt((10_000, 17_000), 2, Abandoned, -1);
        first.append(17_200, 2, 2).answer([9_990, 17_100, 17_300], 2, 2)
    };
    let mut twice = |title, run| table.ask(title, stuck(run), WhyQuestion::Duplicated);

    twice("a delay far shorter than the wait", delayed(176));
    twice("just below a tenth of the wait", delayed(699));
    twice("a tenth of the wait", delayed(700));
    twice("delays that add up", delayed(350).delay((B1, PRODUCER), 350, 9_000, 20_000));
    twice("a short delay beside a paused producer", delayed(176).pause(PRODUCER, 10_002, 16_900));
    twice("a short delay beside a short pause", delayed(176).pause(B1, 10_002, 10_500));
    twice("a short delay beside a slow disk", delayed(176).slow(B1, 9_000, 20_000));
    twice("a short delay of a follower", run().delay((B2, B1), 176, 9_000, 20_000));

    let outlived = |run: BuiltRun| {
        let sent = run.attempt((10_000, 10_100), 2, RequestOutcome::SenderStopped, -1);
        sent.write(12_000, 3, 0).append(17_000, 2, 2)
    };
    let mut late = |title, run| table.ask(title, outlived(run), WhyQuestion::OutOfOrder);
    late("a request that was sent once", delayed(7_000));
    late("it was stuck far longer than the delay", delayed(176));
    late("a pause held it after its sender had gone", delayed(176).pause(B1, 10_150, 16_900));

    let on_its_way = delayed(176).append(17_000, 1, 0).answer([9_999, 10_000, 17_004], 1, 0);
    table.ask(
        "a write that was slow on its way",
        on_its_way,
        WhyQuestion::Slow { partition: None, at: None },
    );
    table.check("delays");
}
