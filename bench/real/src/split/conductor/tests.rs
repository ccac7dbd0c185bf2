use serde_json::json;
use trial_bench::plan::{BenchPlan, BenchRequest};
use trial_bench::session::Unattended;
use trial_reports::{GroupResult, LoadResult};
use trial_workloads::{Pace, Rate};

use super::*;
use crate::split::orders::Tick;

const TIMING: Timing =
    Timing { interval: Span::from_secs(1), warmup_max: Span::from_secs(20), measured: Span::from_secs(10) };

/// Two parts on one partition. In each interval they write what `written` says, and the second one reads.
#[derive(Default)]
struct Scripted {
    written: [u64; 2],
    read: u64,
    /// The intervals in which the reader stands still. It catches up in the next one.
    pause: std::ops::Range<u64>,
    /// The number of intervals before the first acknowledgement.
    silence: u64,
    /// The second part is lost at this interval.
    lost_at: Option<u64>,
    has_successor: bool,
    ticks: [u64; 2],
    is_producing: bool,
    starts: u32,
}

impl Parts for Scripted {
    fn count(&self) -> usize {
        2
    }

    fn order(&mut self, order: &Order) {
        self.is_producing = matches!(order, Order::Start);
        self.starts += u32::from(self.is_producing);
        self.ticks[0] = self.ticks[1];
    }

    fn report(&mut self, part: usize) -> Option<PartReport> {
        if part == 1 && self.lost_at == Some(self.ticks[1]) {
            return None;
        }

        self.ticks[part] += u64::from(self.is_producing);
        let read_records = self.read * part as u64;
        let end = self.ticks[part] * self.written.iter().sum::<u64>();
        let ticks_read =
            if self.pause.contains(&self.ticks[part]) { self.pause.start - 1 } else { self.ticks[part] };
        let state = json!({
            "offsets": [{ "load": 0, "topic": 0, "index": 0, "start": 0, "end": end, "read": [ticks_read * read_records] }],
            "assignment": { "epochs": { "bench": 1 }, "is_changing": false, "partitions": part },
        });
        let state = serde_json::from_value(state).unwrap();
        if !self.is_producing {
            return Some(PartReport::Done(state));
        }

        let group = GroupResult {
            name: String::new(),
            read_records,
            batch_bytes: 0,
            lag: 0,
            end_to_end: Default::default(),
        };
        let acked_records = if self.ticks[part] > self.silence { self.written[part] } else { 0 };
        let mut load = LoadResult { acked_records, groups: vec![group], ..LoadResult::default() };
        load.produce.record_n(1_000_000, load.acked_records);
        Some(PartReport::Tick(Tick { loads: vec![load], state, ..Tick::default() }))
    }

    fn replace_lost(&mut self, _: &dyn ProgressListener) -> bool {
        self.lost_at.take_if(|_| self.has_successor).is_some()
    }
}

fn small_load() -> Vec<Load> {
    let request = BenchRequest {
        partitions: Some(1),
        size: trial_bench::amounts::sizes("10").ok(),
        ..BenchRequest::default()
    };
    BenchPlan::of_flags(&request).unwrap().loads
}

/// Offers 300 records per second.
fn run(parts: &mut Scripted, consumes: bool) -> Result<BenchRun, SessionError> {
    let loads = small_load();
    let stage =
        BenchStage { paces: vec![Pace::Steady(Rate::per_second(300))], consumes, ..BenchStage::default() };
    Conductor::new(parts, &loads, TIMING).run(&stage, &mut Unattended)
}

#[test]
fn the_verdict_comes_from_the_sum_of_the_parts() {
    let of = |written, read| run(&mut Scripted { written, read, ..Scripted::default() }, true).unwrap();

    let even = of([200, 100], 300);
    let load = &even.loads[0];
    assert_eq!(even.state, RunState::Sustained);
    assert_eq!(
        [load.acked_records, load.produce.count(), load.groups[0].read_records, load.groups[0].lag],
        [3_000, 3_000, 3_000, 0]
    );
    assert_eq!([even.parts[0].acked_records, even.parts[1].acked_records], [2_000, 1_000]);

    assert_eq!(of([200, 90], 290).state, RunState::Overloaded, "one part writes too little");
    assert_eq!(of([200, 100], 250).state, RunState::Overloaded, "the reader keeps up only with its own part");
}

#[test]
fn a_stage_is_repeated_with_the_successor_of_a_lost_part() {
    let losing = |has_successor| Scripted {
        written: [200, 100],
        read: 300,
        lost_at: Some(12),
        has_successor,
        ..Scripted::default()
    };

    let mut parts = losing(true);
    let repeated = run(&mut parts, true).unwrap();
    assert_eq!(
        (parts.starts, repeated.state, repeated.loads[0].acked_records),
        (2, RunState::Sustained, 3_000)
    );

    assert!(matches!(run(&mut losing(false), true), Err(SessionError::PartLost(1))));
    assert!(
        matches!(run(&mut losing(true), false), Err(SessionError::PartLost(1))),
        "the backlog would be too long"
    );
}

#[test]
fn a_pause_at_the_end_is_waited_out_and_an_overload_is_not() {
    let of = |read, pause| {
        run(&mut Scripted { written: [200, 100], read, pause, ..Scripted::default() }, true).unwrap()
    };
    let outcome = |run: BenchRun| (run.state, run.measured_ns / TIMING.interval.0);
    let last = of(300, 0..0).loads[0].series.len() as u64;

    assert_eq!(outcome(of(300, last..last + 1)), (RunState::Sustained, 11));
    assert_eq!(outcome(of(300, last..u64::MAX)), (RunState::Overloaded, 12), "it began late");
    assert_eq!(outcome(of(296, 0..0)), (RunState::Overloaded, 10), "it is slight");
}

#[test]
fn the_records_in_flight_do_not_overload_a_short_catch_up() {
    let state = |acked_records, end| {
        let only =
            BenchInterval { acked_records, read_records: 900, measured: true, ..BenchInterval::default() };
        let paces = [Pace::Steady(Rate::per_second(300))];
        judge(
            &mut [LoadResult::default()],
            vec![vec![only]],
            (&small_load(), &paces, &Default::default()),
            (end, TIMING.interval),
            true,
        )
    };
    let catch_up = End::Read { most: TIMING.measured };

    assert_eq!(state(290, catch_up), RunState::Unsteady);
    assert_eq!(state(200, catch_up), RunState::Overloaded);
    assert_eq!(state(290, End::After(TIMING.interval)), RunState::Overloaded);
}

#[test]
fn a_ramp_waits_for_an_acknowledgement_and_for_consumers_if_it_has_some() {
    let intervals = |(consumers, silence)| {
        let request = BenchRequest {
            partitions: Some(1),
            size: trial_bench::amounts::sizes("10").ok(),
            consumers: Some(consumers),
            ramp: Some((Rate::per_second(300), Rate::per_second(300))),
            duration: Some(TIMING.measured),
            ..BenchRequest::default()
        };
        let loads = BenchPlan::of_flags(&request).unwrap().loads;
        let mut parts = Scripted { written: [200, 100], read: 300, silence, ..Scripted::default() };
        Conductor::new(&mut parts, &loads, TIMING)
            .ask(&BenchQuestion::Latency, true, &mut Unattended)
            .unwrap();
        parts.ticks[0]
    };

    assert_eq!([(0, 0), (0, 3), (1, 0)].map(intervals), [2 + 10, 5 + 10, 8 + 10]);
}
