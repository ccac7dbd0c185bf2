//! A system in which a function decides what each run comes to.

use super::*;

pub const SCENARIO: &str = r#"
duration = "40s"
cluster = { nodes = 3 }
topic = [{ name = "orders", partitions = 1, replication_factor = 3 }]
workload = [{ kind = "produce", topic = "orders", rate = "10/s", config = { acks = 1, "linger.ms" = 20 } }]
fault = [{ at = "10s", kill = "broker-1" }, { at = "20s", kill = "broker-2" }, { at = "30s", kill = "broker-3" }]
"#;

pub const SCOPE: ProofScope = ProofScope {
    reruns_max: 400,
    chains: 1,
    fixes: FixesWanted::Several,
    has_other_seeds: true,
    has_all_figures: false,
};

type Behavior<'a> = dyn Fn(&Repetition, &mut RunRecord) + 'a;

pub struct MadeUp<'a> {
    /// Fills in the record of a run. A run without events comes to no verdict.
    behave: Box<Behavior<'a>>,
    pub scenario: String,
    pub chain: Chain,
    pub scope: ProofScope,
    /// The number of runs after which the user presses Ctrl-C.
    pub patience: usize,
    pub made: Vec<Repetition>,
    /// The number of runs that ended early, because their question was decided.
    pub stopped: usize,
    pub announced: usize,
}

impl<'a> MadeUp<'a> {
    /// Describes a harm that began at 25 s, and whose chain leads to acks=1 and to faults 1 and 2.
    pub fn new(mut chain: Chain, behave: impl Fn(&Repetition, &mut RunRecord) + 'a) -> MadeUp<'a> {
        blame(&mut chain, "acks=1");
        chain.faults = vec![1, 2];
        MadeUp {
            behave: Box::new(behave),
            scenario: SCENARIO.to_owned(),
            chain,
            scope: SCOPE,
            patience: usize::MAX,
            made: Vec::new(),
            stopped: 0,
            announced: 0,
        }
    }

    pub fn losing(is_lost: impl Fn(&Repetition) -> bool + 'a) -> MadeUp<'a> {
        MadeUp::new(chain(Trouble::Lost), move |run, record| {
            record.lost_records = 100 * u64::from(is_lost(run))
        })
    }

    pub fn failing(fails: impl Fn(&Repetition) -> bool + 'a) -> MadeUp<'a> {
        MadeUp::new(chain(Trouble::Failed), move |run, record| {
            record.failed_records = 100 * u64::from(fails(run))
        })
    }

    /// Describes an outage from 25 s on, of a length in s.
    pub fn waiting(length: impl Fn(&Repetition) -> u64 + 'a) -> MadeUp<'a> {
        let whole = length(&own_run());
        MadeUp::new(chain(outage_trouble(25, 25 + whole)), move |run, record| {
            if length(run) > 0 {
                record.outages.push(outage(25, 25 + length(run)));
            }
        })
    }

    /// Describes a broken bound on lost records, under a load of 1,000 records a second.
    pub fn heavy(is_lost: impl Fn(&Repetition) -> bool + 'a) -> MadeUp<'a> {
        let system = MadeUp::new(unmet(0), move |run, record| {
            record.lost_records = u64::from(is_lost(run));
            record.expectations.push(bound(Subject::Lost, 0, !is_lost(run)));
        });
        MadeUp { scenario: SCENARIO.replace("10/s", "1000/s"), ..system }
    }

    /// Lets a second function add to each record.
    pub fn and(self, more: impl Fn(&Repetition, &mut RunRecord) + 'a) -> MadeUp<'a> {
        let first = self.behave;
        let behave = move |run: &Repetition, record: &mut RunRecord| {
            first(run, record);
            more(run, record);
        };
        MadeUp { behave: Box::new(behave), ..self }
    }

    pub fn with(self, edit: impl FnOnce(&mut MadeUp<'a>)) -> MadeUp<'a> {
        edited(self, edit)
    }

    pub fn record(&self, run: &Repetition) -> RunRecord {
        let mut record = RunRecord {
            seed: run.seed,
            simulated_ns: 90 * SECOND,
            events: if is_light(run) { 100 } else { 1_000 },
            ..RunRecord::default()
        };
        record.timeline.faults = [(10, "broker-1"), (20, "broker-2"), (30, "broker-3")]
            .map(|(at, host)| fault(at, 90, &[host]))
            .to_vec();
        (self.behave)(run, &mut record);
        record
    }

    pub fn prove(&mut self) -> Explanation {
        let mut record = self.record(&own_run());
        let faults = weights(&record);
        record.why = Some(Explanation { chains: vec![self.chain.clone()], faults, ..Explanation::default() });

        prove(&mut record, &read(&self.scenario), self.scope, self);
        record.why.unwrap()
    }
}

impl Repeater for MadeUp<'_> {
    fn repeat(&mut self, runs: &[Repetition]) -> Option<Vec<Option<RunRecord>>> {
        if self.made.len() + runs.len() > self.patience {
            return None;
        }

        let mut records = Vec::new();
        for run in runs {
            let mut record = self.record(run);
            if run.needs.question.as_ref().is_some_and(|question| question.is_decided_by(&record)) {
                record.stopped = Some("its question was decided".to_owned());
                self.stopped += 1;
            }
            records.push((record.events > 0).then_some(record));
            self.made.push(run.clone());
        }
        Some(records)
    }

    fn proved(&mut self, _: String) {
        self.announced += 1;
    }
}

pub fn own_run() -> Repetition {
    Repetition { seed: 1, ..Repetition::default() }
}

pub fn has(run: &Repetition, fault: usize) -> bool {
    !run.edit.without_faults.contains(&fault)
}

pub fn sets(run: &Repetition, setting: &str) -> bool {
    run.edit.set.iter().any(|set| set.to_string() == setting)
}

pub fn is_light(run: &Repetition) -> bool {
    run.edit.sets("workload.1.rate")
}

/// Returns true for the run's own seed with its own timing.
pub fn is_own_draw(run: &Repetition) -> bool {
    run.seed == 1 && !run.edit.sets("network.jitter")
}
