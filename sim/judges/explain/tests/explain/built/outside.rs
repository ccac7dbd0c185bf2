//! The records of external clients, which only their requests tell of.

use trial_run_record::OutsideTraffic;

use super::RequestOutcome::{Answered, Disconnected};
use super::services::share;
use super::*;

fn session() -> BuiltRun {
    run().with(|run| {
        run.host(APP).is_outside = true;
        run.host(OTHER_APP).is_outside = true;
        run.record.outside = Some(OutsideTraffic { requests: 1, ..OutsideTraffic::default() });
    })
}

fn call(
    run: BuiltRun,
    (sent, ended): (u64, u64),
    host: HostIndex,
    intent: Intent,
    outcome: RequestOutcome,
) -> BuiltRun {
    let request = SentRequest { number: 0, to: run.next.leader, api: 0, sent: ms(sent) };
    run.at(
        ended,
        host,
        Fact::Outside(Box::new(OutsideCall { client: String::new(), request, intent, outcome })),
    )
}

fn write(number: u32, records: u32, offset: i64) -> Intent {
    Intent::Write { partition: ORDERS, batch: batch(number), records, offset: Offset(offset) }
}

fn fetch(run: BuiltRun, at: u64, (first, end): (i64, i64), committed_only: bool) -> BuiltRun {
    let intent = Intent::Fetch { partition: ORDERS, offsets: offsets(first, end), committed_only };
    call(run, (at - 500, at), OTHER_APP, intent, Answered)
}

fn commit(group: &str, offset: i64, transaction: Option<&str>) -> Intent {
    Intent::Commit {
        partition: ORDERS,
        group: group.to_owned(),
        offset: Offset(offset),
        transaction: transaction.map(str::to_owned),
    }
}

/// App-0 writes offsets 2 and 3 at 10 s.
fn written(run: BuiltRun) -> BuiltRun {
    let earlier = call(run.append(5_000, 1, 0), (4_999, 5_001), APP, write(1, 2, 0), Answered);
    call(
        earlier.append(10_000, 2, 2).log(10_002, &[B1], 4, 4),
        (9_990, 10_004),
        APP,
        write(2, 2, 2),
        Answered,
    )
}

#[test]
fn external_records() {
    let mut table = Table::default();
    let mut follow = |title, run| table.follow(title, run, &["orders-0@3"]);
    let fetched = || {
        fetch(
            fetch(fetch(written(session()), 6_000, (0, 4), false), 11_000, (2, 4), false),
            11_500,
            (4, 6),
            false,
        )
    };

    follow("written", written(session()));
    follow(
        "after a failed attempt",
        call(written(session()), (8_000, 9_000), APP, write(2, 2, -1), Disconnected),
    );
    let recompressed = session().append(10_000, 9, 2);
    let unlike = [
        ((9_000, 9_001), write(3, 2, 2)),
        ((9_990, 10_001), write(4, 3, 2)),
        ((10_001, 10_002), write(5, 2, 2)),
        ((9_990, 10_003), write(6, 2, 4)),
        ((9_990, 10_003), write(7, 2, -1)),
    ];
    let decoys = unlike
        .into_iter()
        .fold(recompressed, |run, (period, intent)| call(run, period, OTHER_APP, intent, Answered));
    follow("recompressed", call(decoys, (9_990, 10_004), APP, write(2, 2, 2), Answered));
    follow(
        "by a workload",
        fetch(
            session().by(OTHER_PRODUCER).write(5_000, 1, 0).by(PRODUCER).write(10_000, 2, 2),
            11_000,
            (2, 4),
            false,
        ),
    );
    follow("fetched", fetched());
    follow(
        "fetched very often",
        (0..10).fold(written(session()), |run, index| fetch(run, 11_000 + index * 100, (2, 4), true)),
    );

    let asked =
        |run, sent, offset| call(run, (sent, sent + 10), OTHER_APP, commit("sink", offset, None), Answered);
    let passed = || {
        asked(asked(asked(fetched(), 11_600, 3), 12_000, 4), 13_000, 6)
            .commit(11_605, "sink", 3)
            .commit(12_005, "sink", 4)
            .commit(13_005, "sink", 6)
    };
    follow("committed", passed());
    follow("two groups", passed().commit(14_000, "search", 4));
    follow("the group goes back", passed().commit(14_000, "sink", 2));
    follow("the offset is gone", passed().at(14_000, B3, Fact::OffsetGone(ORDERS, "sink".to_owned())));

    let around = fetched()
        .pause(APP, 1_000, 2_000)
        .pause(APP, 3_000, 4_000)
        .pause(B1, 6_000, 7_000)
        .pause(B2, 10_000, 11_000);
    let during = around.kill(APP, 10_100, 10_500).kill(B1, 10_600, 10_700).kill(APP, 4_500, 9_990);
    follow(
        "faults",
        during.pause(B1, 20_000, 21_000).pause(OTHER_APP, 30_000, 31_000).pause(APP, 40_000, 41_000),
    );
    follow("many faults", (0..10).fold(fetched(), |run, index| run.slow(B1, 10_100 + index, 10_200)));

    let shared = |run| share(run, 10_500, OTHER_APP, (2, 4), ShareDeed::Delivered(1));
    follow("only a share group got it", shared(session().append(10_000, 2, 2)));
    follow("a share group and a fetch", shared(fetched()));
    follow("a share group and a commit", shared(written(session()).commit(12_005, "sink", 4)));
    follow("a share group, a fetch and a commit", shared(passed()));
    follow("a workload reads it twice", fetched().read(12_000, CONSUMER, 2, 4).read(13_000, CONSUMER, 2, 4));
    let deleted = Fact::Log(ORDERS, Log { start: Offset(4), ..Log::default() });
    let kept = Fact::Log(ORDERS, Log { start: Offset(3), ..Log::default() });
    follow(
        "retention removes it",
        written(session()).at(20_000, B1, kept).at(30_000, B1, deleted).config(
            1,
            Some("orders"),
            "retention.ms",
            "9",
        ),
    );

    table.explain(
        "a green session",
        fetched().pause(B1, 6_000, 7_000).error("REFUSED", (1_000, 2_000), |_| ()),
    );
    table.explain(
        "it only fetched",
        fetch(call(session(), (1_000, 2_000), APP, write(1, 2, -1), Disconnected), 6_000, (2, 4), false)
            .error("REFUSED", (1_000, 2_000), |error| error.is_routine = true),
    );
    table.explain(
        "it sent nothing",
        session().with(|run| run.record.outside = Some(OutsideTraffic::default())),
    );
    table.check("external-records");
}

#[test]
fn external_transactions() {
    let mut table = Table::default();
    let init = |id: &str, millis| Intent::Init { id: id.to_owned(), timeout: Span::from_millis(millis) };
    let end = |id: &str, commit| Intent::End { id: id.to_owned(), commit };
    let open = |timeout| {
        let started = call(session(), (1_000, 1_001), APP, init("pay", timeout), Answered);
        let others = call(
            call(started, (1_100, 1_101), APP, init("other", 1), Answered),
            (1_200, 1_201),
            APP,
            init("pay", 1),
            Disconnected,
        );
        let earlier = others
            .transaction(1_500, "pay", 7, "Empty")
            .transaction(2_000, "pay", 7, "Ongoing")
            .transaction(3_000, "pay", 7, "PrepareCommit")
            .transaction(3_100, "pay", 7, "CompleteCommit");
        let begun = earlier
            .transaction(9_000, "pay", 7, "Ongoing")
            .transaction(9_500, "other", 8, "Ongoing")
            .transaction(9_600, "pay", 7, "Ongoing");
        written(begun.with(|run| (run.next.kind, run.next.producer_id) = (BatchKind::Transactional, 7)))
    };
    let ended = |timeout, state| {
        let marked = open(timeout)
            .transaction(12_000, "pay", 7, state)
            .with(|run| run.next.kind = BatchKind::Marker)
            .append(3_050, 7, 10)
            .append(12_010, 8, 4);
        marked.transaction(20_000, "pay", 7, "Ongoing").transaction(21_000, "pay", 7, "PrepareCommit")
    };
    let mut follow = |title, run| table.follow(title, run, &["orders-0@3"]);

    follow("still open", open(60_000));
    let asked = |run, sent, intent| call(run, (sent, sent + 20), APP, intent, Answered);
    follow(
        "committed",
        asked(
            asked(
                asked(ended(3_000, "PrepareCommit"), 11_990, end("pay", true)),
                11_000,
                end("other", false),
            ),
            20_990,
            end("pay", true),
        ),
    );
    follow("timed out, and fetched", fetch(ended(3_000, "PrepareAbort"), 11_000, (2, 4), false));
    follow("aborted in time, and hidden", fetch(ended(3_001, "PrepareAbort"), 13_000, (2, 4), true));
    follow(
        "unknown to the coordinator",
        written(session().with(|run| run.next.kind = BatchKind::Transactional)),
    );
    let committing = |sent, outcome| {
        let transactions = written(session()).transaction(2_000, "pay", 7, "Ongoing").transaction(
            3_000,
            "pay",
            7,
            "PrepareCommit",
        );
        call(
            transactions.transaction(11_000, "pay", 7, "Ongoing").transaction(
                12_000,
                "pay",
                7,
                "PrepareAbort",
            ),
            (sent, sent + 10),
            APP,
            commit("sink", 4, Some("pay")),
            outcome,
        )
    };
    follow("an offset in a transaction", committing(11_500, Answered));
    follow("an offset that was refused", committing(11_500, refused(ErrorCode::InvalidRecord)));
    follow("an offset before the transaction", committing(10_500, Answered));
    table.follow("a marker", ended(60_000, "PrepareCommit"), &["orders-0@4"]);
    table.check("external-transactions");
}
