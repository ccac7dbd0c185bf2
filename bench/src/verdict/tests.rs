//! Each reason appears only if the run measured it.

use serde_json::json;
use trial_reports::{BenchInterval, GroupResult, Histogram, LoadResult, MachineUse, Verdict};

use super::*;

const MS: u64 = 1_000_000;

/// One second at 1,000 records a second. Each record takes `whole_ms`, of which it waits `waited_ms` to be sent.
fn run(whole_ms: u64, waited_ms: u64) -> BenchRun {
    let mut load = LoadResult {
        offered_per_1000_s: Some(1_000_000),
        acked_records: 1_000,
        acked_bytes: 1_000_000,
        batch_bytes: 1_000_000,
        ..LoadResult::default()
    };
    load.produce.record_n(whole_ms * MS, 1_000);
    load.waiting.record_n(waited_ms * MS, 1_000);
    let run = json!({ "name": "", "state": "sustained", "warmup_ns": 0, "measured_ns": 1_000 * MS, "loads": [load] });
    serde_json::from_value(run).unwrap()
}

fn overloaded() -> BenchRun {
    let mut run = BenchRun { state: RunState::Overloaded, ..run(900, 800) };
    run.loads[0].offered_per_1000_s = Some(2_000_000);
    run
}

fn record(runs: Vec<BenchRun>, linger_ms: &str) -> BenchRecord {
    let setting = |name, value| json!({ "of": "producer", "name": name, "value": value, "given": true });
    serde_json::from_value(json!({
        "schema": "", "commit": "", "question": "", "answer": "The stored answer.", "notes": [], "runs": runs, "best": 0,
        "target": { "kind": "real", "name": "Kafka", "brokers": 3 },
        "settings": [setting("linger.ms", linger_ms), setting("acks", "all")],
    }))
    .unwrap()
}

fn asked(question: BenchQuestion) -> Asked {
    Asked { question, is_uneven: false, rarity: 1 }
}

/// Returns the headline, the reason, the fix and the next flag, as one text.
fn said(record: &BenchRecord, question: BenchQuestion) -> String {
    let (report, next) = verdict(record, Some(&asked(question)), &Tolerance::default());
    let next = next.map(|next| format!("{} {}", next.flag, next.value.unwrap_or_default()));
    let trial_reports::Answer { happened, causes, fixes, .. } = report.answer;
    [happened.concat(), causes.concat(), fixes.concat(), next.unwrap_or_default()].join(" | ")
}

#[track_caller]
fn assert_says(record: &BenchRecord, phrases: &[&str]) {
    let said = said(record, BenchQuestion::Latency);
    assert!(phrases.iter().all(|phrase| said.contains(phrase)), "{said}");
}

#[test]
fn a_fast_run_needs_no_fix() {
    let record = record(vec![run(4, 3)], "5");
    assert_says(&record, &["The cluster kept up with 1,000 records/s (1.00 MB/s).", "|  | --rate"]);
}

#[test]
fn linger_is_blamed_only_for_a_wait_that_it_explains() {
    assert_says(&record(vec![run(104, 100)], "100"), &["Lower linger.ms", "--sweep linger.ms=10,100"]);
    assert_says(&record(vec![run(104, 100)], "5"), &["before they are sent", "more --producers"]);
    assert_says(&record(vec![run(104, 4)], "100"), &["in the network and the brokers", "--sweep acks=1,all"]);
}

#[test]
fn a_tail_from_one_interval_is_a_spike() {
    let mut run = run(200, 1);
    let interval = |ms| BenchInterval { measured: true, produce_p99_ns: Some(ms * MS), ..Default::default() };
    run.loads[0].series = [5, 200, 6, 5].map(interval).into();
    assert_says(&record(vec![run], "5"), &["spiked in 1 of 4 intervals", "not measured", "--duration 4s"]);
}

#[test]
fn a_limit_is_named_only_if_it_was_saturated() {
    let with_disk = |permille| {
        let resources = [("disk_bytes".to_owned(), permille)].into();
        let machines = vec![MachineUse { name: "broker-1".to_owned(), resources, ..Default::default() }];
        record(vec![BenchRun { machines, ..overloaded() }], "5")
    };
    let full = "The bottleneck is the brokers' disk throughput (99 % busy on broker-1). | Compress";
    assert_says(&with_disk(990), &["only 1,000 records/s (1.00 MB/s) of the 2,000", full]);
    assert_says(&with_disk(400), &["No resource was saturated"]);
}

#[test]
fn connections_are_not_blamed_for_slow_brokers() {
    let with_answers_after = |ms: u64| {
        let resources = [("connection".to_owned(), 1_000)].into();
        let machines = vec![MachineUse { resources, ..Default::default() }];
        record(vec![BenchRun { machines, state: RunState::Overloaded, ..run(100 + ms, 100) }], "5")
    };
    assert_says(&with_answers_after(2), &["The bottleneck is the producers' connections"]);
    assert_says(&with_answers_after(900), &["The producers wait for the brokers", "not measured"]);
}

#[test]
fn a_real_run_blames_the_load_generator_or_nobody() {
    let with_cpu = |ms| record(vec![BenchRun { client_cpu_ns: Some(ms * MS), ..overloaded() }], "5");
    assert_says(&with_cpu(300), &["cannot tell", "0.30 cores"]);

    let mut busy = with_cpu(990);
    busy.notes = vec![ReservationKind::BusyClient.because("It was busy.".to_owned())];
    assert_says(&busy, &["| It was busy. | Use more cores"]);
    assert!(
        verdict(&busy, None, &Tolerance::default()).0.answer.notes.entries().is_empty(),
        "the note stands once"
    );
}

#[test]
fn a_merge_keeps_the_cause_that_only_one_share_had() {
    let share = |value: &str, cpu_ms| {
        let mut part = record(vec![BenchRun { client_cpu_ns: Some(cpu_ms * MS), ..overloaded() }], "5");
        let setting = json!({ "of": "load", "name": "share", "value": value, "given": true });
        part.settings.push(serde_json::from_value(setting).unwrap());
        part
    };
    let mut busy = share("1/2", 990);
    busy.tell([ReservationKind::BusyClient.because("It was busy.".to_owned())]);
    let stored = serde_json::from_str(&trial_reports::bench_json(&busy)).unwrap();

    let merged = trial_reports::merge(&[stored, share("2/2", 100)]).unwrap();
    let answer = verdict(&merged, None, &Tolerance::default()).0.answer;
    assert_eq!(answer.causes, ["Share 1/2: It was busy."]);
    assert_eq!(answer.fixes, [ReservationKind::BusyClient.advice().unwrap()]);
    assert!(!answer.notes.to_text().contains("It was busy"), "{}", answer.notes);
}

#[test]
fn consumers_that_fall_behind_are_told_from_producers() {
    let mut run = BenchRun { state: RunState::Overloaded, ..run(4, 1) };
    let end_to_end = Histogram::default();
    run.loads[0].groups =
        vec![GroupResult { name: String::new(), read_records: 600, batch_bytes: 0, lag: 400, end_to_end }];
    assert_says(&record(vec![run], "5"), &["The consumers fell behind", "400 records", "more --consumers"]);
}

#[test]
fn failed_records_open_the_answer() {
    let mut run = run(4, 1);
    run.loads[0].failed.insert("RECORD_LIST_TOO_LARGE".to_owned(), 7);
    let mut record = record(vec![run], "5");
    record.lead_with_damage();
    assert_says(&record, &["The producers gave up on 7 records, with RECORD_LIST_TOO_LARGE."]);
}

#[test]
fn a_bound_on_latency_is_explained_by_the_run_that_broke_it() {
    let mut slow = run(104, 4);
    slow.loads[0].offered_per_1000_s = Some(1_100_000);
    let question = BenchQuestion::HighestRate { p99: Some(Span::from_millis(50)) };
    let said = said(&record(vec![run(4, 1), overloaded(), slow], "5"), question);
    assert!(
        said.contains("sustains up to 1,000") && said.contains("At 1,100 records/s, p99 was 104 ms"),
        "{said}"
    );
}

#[test]
fn a_probe_tells_the_generator_the_network_and_the_brokers_apart() {
    // A batch is under way for 100 ms.
    let with = |[idle_us, connect_us, request_us, starved_permille]: [u64; 4]| {
        let [idle_ns, connect_ns, request_ns] =
            [idle_us, connect_us, request_us].map(|micros| micros * 1_000);
        let probe = Some(trial_reports::LimitProbe { idle_ns, request_ns, connect_ns, starved_permille });
        record(vec![BenchRun { client_cpu_ns: Some(300 * MS), probe, ..overloaded() }], "5")
    };
    assert_says(&with([300, 100, 40_000, 650]), &["The load generator was the limit"]);
    assert_says(&with([80_000, 100, 81_000, 0]), &["The network was the limit", "even without load"]);
    assert_says(&with([300, 70_000, 75_000, 0]), &["The network was the limit", "handshake"]);
    assert_says(&with([300, 100, 40_000, 0]), &["The brokers, or a proxy before them, were the limit"]);
    assert_says(&with([300, 100, 900, 0]), &["cannot tell whether"]);
    assert_says(&with([300, 20_000, 30_000, 0]), &["cannot tell whether"]);
}

#[test]
fn a_sweep_says_what_the_smallest_batches_or_the_shortest_wait_would_cost() {
    use crate::trade_off::Goal;
    use crate::trade_off::tests::{run, stalled};

    let sweep = |runs, p99| {
        let goal = Goal { p99, seeks_throughput: false };
        said(&record(runs, "5"), BenchQuestion::Sweep { variants: Vec::new(), goal })
    };
    let codecs = sweep(vec![run("codec=zstd:19", 1, (90, 18), 5), run("codec=zstd", 1, (9, 20), 5)], None);
    assert!(
        codecs.contains(
            "codec=zstd:19 saves 10 % of the bytes, but needs 10.0 times the clients' CPU. | Set codec=zstd."
        ),
        "{codecs}"
    );

    let lingers = || vec![run("linger.ms=0", 1, (90, 100), 1), stalled(run("linger.ms=5", 1, (30, 100), 6))];
    let free = sweep(lingers(), None);
    assert!(
        free.starts_with("linger.ms=5 is the best") && free.contains("needs 3.0 times the clients' CPU"),
        "{free}"
    );
    let bound = sweep(lingers(), Some(Span::from_millis(20)));
    assert!(
        bound.contains("With linger.ms=5, p99 could fall on either side")
            && bound.ends_with("--duration 40s"),
        "{bound}"
    );
}

#[test]
fn a_sweep_advises_neither_a_weaker_guarantee_nor_a_machine() {
    use crate::trade_off::Goal;
    use crate::trade_off::tests::run;

    let sweep = |settings: &[(&str, u64)]| {
        let runs = settings.iter().map(|(name, cpu_ms)| run(name, 1, (*cpu_ms, 100), 5)).collect();
        said(&record(runs, "5"), BenchQuestion::Sweep { variants: Vec::new(), goal: Goal::default() })
    };
    let grid =
        sweep(&[("acks=1, a=1", 5), ("acks=1, a=2", 20), ("acks=all, a=1", 90), ("acks=all, a=2", 40)]);
    assert!(grid.starts_with("With acks=all, a=2 is the best") && grid.ends_with("| Set a=2. | "), "{grid}");

    let machines = sweep(&[("machine=a", 50), ("machine=b", 5)]);
    assert!(machines.starts_with("machine=b keeps up, and needs the least CPU"), "{machines}");
    assert!(!machines.contains("cheapest") && !machines.contains("Set "), "{machines}");
}

#[test]
fn a_search_that_the_load_generator_ended_says_nothing_of_the_cluster() {
    let kinds = |cpu_ms| {
        let above = BenchRun { client_cpu_ns: Some(cpu_ms * MS), ..overloaded() };
        let mut held = run(4, 3);
        held.loads[0].series = vec![BenchInterval { measured: true, ..Default::default() }; 4];
        let gaps = gaps(&record(vec![held, above], "5"), &asked(BenchQuestion::HighestRate { p99: None }));
        Vec::from_iter(gaps.iter().map(|gap| gap.kind))
    };
    assert_eq!([kinds(300), kinds(950)], [vec![], vec![ReservationKind::LoadGenerator]]);
}

#[test]
fn a_timeout_fails_a_search_only_at_the_rate_that_it_reports() {
    let decided = |failing: usize, error: &str| {
        let mut record = record(vec![run(4, 3), overloaded()], "5");
        record.runs[failing].loads[0].failed.insert(error.to_owned(), 1);
        decide(&mut record, Some(&asked(BenchQuestion::HighestRate { p99: None })), &Tolerance::default());
        record.verdict.unwrap()
    };
    assert_eq!(decided(1, "REQUEST_TIMED_OUT"), Verdict::Pass);
    assert_eq!([decided(0, "REQUEST_TIMED_OUT"), decided(1, "MESSAGE_TOO_LARGE")], [Verdict::Fail; 2]);
}

#[test]
fn a_run_without_records_gets_no_forecast() {
    let has_forecast = |run: BenchRun| {
        let mut record = record(vec![run], "5");
        let bands = json!({ "throughput": [0.5, 2.0], "p50": [0.5, 2.0], "p99": [0.5, 2.0] });
        record.target.bands = serde_json::from_value(bands).unwrap();
        let asked = asked(BenchQuestion::Latency);
        record.tell(model_note(&record, &asked));

        let (report, _) = verdict(&record, Some(&asked), &Tolerance::default());
        [&record.notes[0].what, &report.answer.to_markdown()]
            .map(|text| text.contains("Expect a real cluster"))
    };
    let interrupted = BenchRun { state: RunState::Interrupted, ..run(4, 3) };
    assert_eq!(has_forecast(interrupted.clone()), [true, true]);

    let idle = LoadResult { offered_per_1000_s: Some(1_000_000), ..LoadResult::default() };
    assert_eq!(has_forecast(BenchRun { loads: vec![idle], ..interrupted }), [false, false]);
}

#[test]
fn a_pause_of_the_generator_is_the_cause_only_if_it_is_long_enough() {
    let is_blamed = |run: BenchRun, ms: u64| {
        let pauses = Some(trial_reports::Pauses { longest_ns: ms * MS, total_ns: ms * MS });
        said(&record(vec![BenchRun { pauses, ..run }], "5"), BenchQuestion::Latency)
            .contains("itself was paused")
    };
    let mut spiked = run(4, 3);
    spiked.loads[0].produce.record_n(200 * MS, 100);
    assert_eq!([200, 60].map(|ms| is_blamed(spiked.clone(), ms)), [true, false]);
    assert!(
        !is_blamed(BenchRun { measured_ns: 40_000 * MS, ..spiked }, 200),
        "too few records met the pause"
    );
    assert_eq!([run(4, 3), run(200, 150)].map(|steady| is_blamed(steady, 200)), [false, false]);

    let short_by = |records: u64, lag: u64, offered_per_1000_s| {
        let mut run = BenchRun { state: RunState::Overloaded, ..run(900, 800) };
        let group = GroupResult {
            name: String::new(),
            read_records: 0,
            batch_bytes: 0,
            lag,
            end_to_end: Histogram::default(),
        };
        run.loads[0] = LoadResult {
            acked_records: 1_000 - records,
            groups: vec![group],
            offered_per_1000_s,
            ..run.loads[0].clone()
        };
        is_blamed(run, 100)
    };
    let rate = Some(1_000_000);
    assert!(short_by(100, 0, rate));
    assert_eq!([short_by(500, 0, rate), short_by(0, 500, rate), short_by(0, 0, None)], [false; 3]);
}

#[test]
fn a_search_that_a_pause_ended_says_nothing_of_the_cluster() {
    let pauses = Some(trial_reports::Pauses { longest_ns: 400 * MS, total_ns: 400 * MS });
    let mut held = run(4, 3);
    held.loads[0].series = vec![BenchInterval { measured: true, ..Default::default() }; 4];

    for (state, p99) in [(RunState::Overloaded, None), (RunState::Sustained, Some(Span::from_millis(20)))] {
        let record = record(vec![held.clone(), BenchRun { pauses, state, ..overloaded() }], "5");
        let gaps = gaps(&record, &asked(BenchQuestion::HighestRate { p99 }));
        assert_eq!(Vec::from_iter(gaps.iter().map(|gap| gap.kind)), [ReservationKind::LoadGenerator]);
    }
}

#[test]
fn a_pause_rules_out_no_setting_of_a_sweep() {
    use crate::trade_off::Goal;
    use crate::trade_off::tests::{run, stalled};

    let paused = |run: BenchRun, part: u64| {
        let ns = run.measured_ns / part;
        BenchRun { pauses: Some(trial_reports::Pauses { longest_ns: ns, total_ns: ns }), ..run }
    };
    let behind = |run| BenchRun { state: RunState::Overloaded, ..run };
    let cheap = || run("linger.ms=0", 1, (30, 100), 1);
    let dear = || run("linger.ms=5", 1, (90, 100), 6);

    // Returns the verdict, and whether a setting is advised.
    let sweep = |runs: [BenchRun; 2], p99| {
        let goal = Goal { p99, seeks_throughput: false };
        let best = crate::question::BenchAnswer::of_sweep(runs.to_vec(), goal).0.best;
        let mut record = BenchRecord { best, ..record(runs.into(), "5") };
        let question = BenchQuestion::Sweep { variants: Vec::new(), goal };
        record.reservations = gaps(&record, &asked(question.clone()));
        decide(&mut record, Some(&asked(question.clone())), &Tolerance::default());

        let is_advised = said(&record, question).contains("Set linger.ms=");
        assert_eq!(is_advised, best.is_some());
        (record.verdict.unwrap(), is_advised)
    };
    let [open, chosen] = [(Verdict::Inconclusive, false), (Verdict::Pass, true)];
    assert_eq!(sweep([paused(behind(cheap()), 2), dear()], None), open);
    assert_eq!(sweep([cheap(), paused(behind(dear()), 2)], None), open);
    assert_eq!(sweep([paused(behind(cheap()), 2), behind(dear())], None), open);
    assert_eq!(sweep([paused(stalled(cheap()), 20), dear()], Some(Span::from_millis(20))), open);

    assert_eq!(sweep([behind(cheap()), dear()], None), chosen);
    assert_eq!(sweep([paused(cheap(), 2), dear()], None), chosen);
    assert_eq!(sweep([cheap(), paused(dear(), 2)], None), chosen);
    assert_eq!(sweep([behind(cheap()), behind(dear())], None), (Verdict::Fail, false));
}

#[test]
fn a_leader_is_named_only_if_it_is_much_slower_than_all_others() {
    let is_named = |answers_ms: &[u64]| {
        let mut run = run(90, 2);
        for (leader, ms) in (1..).zip(answers_ms) {
            let mut partition = trial_reports::PartitionResult { leader: Some(leader), ..Default::default() };
            partition.figures.answer =
                trial_reports::LatencySum { records: 1, total_ns: ms * MS, max_ns: ms * MS };
            run.loads[0].partitions.push(partition);
        }
        said(&record(vec![run], "5"), BenchQuestion::Latency).contains("that broker 2 leads are slow")
    };
    assert_eq!([&[2, 80, 3][..], &[2, 80, 70], &[1, 8, 1], &[80]].map(is_named), [true, false, false, false]);
}
