//! What a benchmark's text and page open with. It is derived from a record, and not stored.

use super::figures::records_per_s;
use super::{BenchRecord, BenchRun, LoadResult, RunState, Windows};
use crate::Verdict;
use crate::layout::Labelled;

/// What happened in a benchmark, why, and what to change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BenchVerdict {
    /// What the benchmark was about, which decides its picture and its table.
    pub subject: BenchSubject,
    /// What happened, in a sentence or two.
    pub headline: String,
    /// The reasons why the result is inconclusive, each with its way out.
    pub missing: Vec<String>,
    /// The measured reason.
    pub why: Option<String>,
    /// The change to make or to try.
    pub fix: Option<String>,
    /// The reservations that do not decide the verdict, because they were allowed or the benchmark failed anyway.
    pub warnings: Vec<String>,
    /// The caveats that bear on this result.
    pub notes: Vec<String>,
}

/// What a benchmark was about.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BenchSubject {
    /// One run.
    Run,
    /// A search for the highest rate.
    Rates,
    /// Several runs of a stored record.
    Values,
    /// The settings of a sweep, with what each costs.
    TradeOff,
    /// Consumers alone.
    Reading,
    /// Consumers that catch up.
    Backlog,
}

impl BenchVerdict {
    /// Repeats the answer and the notes of a record, without a reason.
    pub fn stored(record: &BenchRecord) -> BenchVerdict {
        BenchVerdict {
            subject: if record.runs.len() > 1 { BenchSubject::Values } else { BenchSubject::Run },
            headline: record.answer.clone(),
            missing: Vec::new(),
            why: None,
            fix: None,
            warnings: Vec::new(),
            notes: record.notes.iter().map(super::note_in_words).collect(),
        }
    }

    /// Returns the only run whose figures open the result. A comparison of runs has a table instead.
    pub(super) fn single_run<'a>(&self, record: &'a BenchRecord) -> Option<&'a BenchRun> {
        match self.subject {
            BenchSubject::Run => record.runs.first(),
            BenchSubject::Rates | BenchSubject::Backlog => record.runs.get(record.best?),
            BenchSubject::Values | BenchSubject::TradeOff | BenchSubject::Reading => None,
        }
    }

    /// Lists the latencies and the compression of [`BenchVerdict::single_run`]. The headline has its throughput.
    pub(super) fn figures(&self, record: &BenchRecord) -> Labelled {
        let mut lines = Labelled::default();
        let Some(run) = self.single_run(record) else { return lines };

        // A record of the backlog is as old as the backlog, whatever the consumers do.
        let shows_reads = self.subject != BenchSubject::Backlog;
        lines.add("produce", percentiles(run, &Windows::of_produce(&run.loads)));
        if shows_reads {
            lines.add("end to end", percentiles(run, &Windows::of_end_to_end(&run.loads)));
        }
        if self.subject == BenchSubject::Rates {
            lines.add("half load", half_load(record, run));
        }
        if let [load] = &run.loads[..] {
            lines.add("compression", compression(record, load));
        }
        lines
    }

    pub(super) fn gaps(&self) -> Labelled {
        let mut lines = Labelled::default();
        lines.add("MISSING", &self.missing);
        lines
    }

    pub(super) fn reasons(&self) -> Labelled {
        let mut lines = Labelled::default();
        lines.add("WHY", &self.why);
        lines.add("FIX", &self.fix);
        lines
    }

    pub(super) fn caveats(&self) -> Labelled {
        let mut lines = Labelled::default();
        lines.add("WARNING", &self.warnings);
        lines.add("note", &self.notes);
        lines
    }
}

/// Puts the verdict before an answer, unless it is a pass.
pub fn with_verdict(verdict: Option<Verdict>, answer: &str) -> String {
    match verdict {
        Some(Verdict::Pass) | None => answer.to_owned(),
        Some(verdict) => format!("{}: {answer}", verdict.word()),
    }
}

fn percentiles(run: &BenchRun, windows: &Windows) -> Option<String> {
    let mut each = Vec::new();
    for (ppm, name) in [(500_000, "p50"), (990_000, "p99"), (999_000, "p99.9")] {
        if let Some(latency) = windows.spread(ppm) {
            each.push(format!("{name} {latency:#}"));
        }
    }
    let doubt = if run.state == RunState::Overloaded { " (with the backlog)" } else { "" };
    (!each.is_empty()).then(|| format!("latency {}{doubt}", each.join(", ")))
}

/// Latency at the highest rate says little about a cluster with headroom, so a search ends with a run at half of it.
fn half_load(record: &BenchRecord, highest: &BenchRun) -> Option<String> {
    let half = record.runs.last()?;
    let rate = half.offered_per_s()?;
    if (rate / highest.offered_per_s()? - 0.5).abs() > 0.01 {
        return None;
    }
    let latency = percentiles(half, &Windows::of_produce(&half.loads))?;
    Some(format!("produce {latency} at {}", records_per_s(rate)))
}

fn compression(record: &BenchRecord, load: &LoadResult) -> Option<String> {
    let ratio = load.compression()?;
    Some(match record.producer_config(load, "compression.type")? {
        "none" => "none".to_owned(),
        codec => format!("ratio {ratio:.2} with {codec}"),
    })
}
