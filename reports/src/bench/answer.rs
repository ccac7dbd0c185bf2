//! A benchmark's answer. It is derived from a record, and not stored.

use super::figures::records_per_s;
use super::text::brief_table;
use super::{BenchRecord, BenchRun, LoadResult, RunState, Windows};
use crate::layout::Summary;
use crate::{Answer, Verdict};

/// A benchmark's record with its answer, from which the text and the files are made.
#[derive(Clone, Debug)]
pub struct BenchReport<'a> {
    pub(super) record: &'a BenchRecord,
    /// What the benchmark was about, which decides its picture and its table.
    pub(super) subject: BenchSubject,
    /// What happened, why, and what to change.
    pub answer: Answer,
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

impl BenchSubject {
    /// Guesses the subject of a record whose question is not known.
    pub fn of(record: &BenchRecord) -> BenchSubject {
        if record.runs.len() > 1 { BenchSubject::Values } else { BenchSubject::Run }
    }

    /// Returns the only run whose figures open the result. A comparison of runs has a table instead.
    pub(super) fn single_run(self, record: &BenchRecord) -> Option<&BenchRun> {
        match self {
            BenchSubject::Run => record.runs.first(),
            BenchSubject::Rates | BenchSubject::Backlog => record.runs.get(record.best?),
            BenchSubject::Values | BenchSubject::TradeOff | BenchSubject::Reading => None,
        }
    }
}

impl<'a> BenchReport<'a> {
    /// Answers with a headline, the figures and some notes, but without a reason.
    pub fn new(record: &'a BenchRecord, subject: BenchSubject, headline: &str, notes: &[String]) -> Self {
        let mut answer = Answer::measured(record.target_name(), vec![with_verdict(record.verdict, headline)]);
        answer.figures = figures(record, subject);
        answer.table = brief_table(record, subject);
        answer.notes.paragraphs("note", notes);
        BenchReport { record, subject, answer }
    }

    /// Repeats the answer and the notes that a record has stored.
    pub fn stored(record: &'a BenchRecord) -> Self {
        let notes = Vec::from_iter(record.notes.iter().map(super::note_in_words));
        BenchReport::new(record, BenchSubject::of(record), &record.answer, &notes)
    }
}

/// Lists the latencies and the compression of [`BenchSubject::single_run`]. The headline has its throughput.
fn figures(record: &BenchRecord, subject: BenchSubject) -> Summary {
    let mut lines = Summary::default();
    let Some(run) = subject.single_run(record) else { return lines };

    lines.paragraphs("produce", percentiles(run, &Windows::of_produce(&run.loads)));
    // A record of the backlog is as old as the backlog, whatever the consumers do.
    if subject != BenchSubject::Backlog {
        lines.paragraphs("end to end", percentiles(run, &Windows::of_end_to_end(&run.loads)));
    }
    if subject == BenchSubject::Rates {
        lines.paragraphs("half load", half_load(record, run));
    }
    if let [load] = &run.loads[..] {
        lines.paragraphs("compression", compression(record, load));
    }
    lines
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
