//! Finds the point at which two runs part.

use std::fmt;

use serde::Serialize;
use trial_run_record::RunRecord;
use trial_sorted::SortedSet;
use trial_text::format::{counted, span};

use crate::gist::SharedNames;
use crate::proof::{duplicated, lost};
use crate::{Event, Fact, Recording};

/// The number of milestones shown for each run.
const MILESTONES_MAX: usize = 8;

/// The first difference between two runs, and what came of it.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct Parting {
    /// True if the trace hashes are equal.
    identical: bool,
    /// The time of the first recorded difference; null if there is none.
    at_ns: Option<u64>,
    /// The number of recorded events before the first difference.
    common_events: usize,
    /// The two runs.
    runs: [Branch; 2],
}

/// One of two runs, from their first difference on.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
struct Branch {
    /// The run's name.
    name: String,
    /// The seed, variant and recorded settings that the other run does not share.
    settings: Vec<String>,
    /// Its first event after the common ones; null if it has no more.
    first_event: Option<String>,
    /// Up to eight later milestones that the other run lacks, whatever their time.
    own_milestones: Vec<String>,
    /// Its result, in words.
    outcome: String,
    /// The headline of its explanation; null if it has none.
    why: Option<String>,
}

/// Compares two named runs.
pub fn parting(runs: [(&str, &Recording, &RunRecord); 2]) -> Parting {
    let [(_, a, a_record), (_, b, b_record)] = runs;
    let mut names = SharedNames::default();
    let (of_a, of_b) = (names.of(&a.roster), names.of(&b.roster));
    let gists = [&of_a, &of_b];

    let is_same = |(x, y): &(&Event, &Event)| x.at == y.at && of_a.gist(x) == of_b.gist(y);
    let common_events = behavior(a).zip(behavior(b)).take_while(is_same).count();
    let branch = |index: usize| {
        let ((name, own, record), (_, other, other_record)) = (runs[index], runs[1 - index]);
        let theirs =
            Vec::from_iter(milestones(other, common_events).map(|event| gists[1 - index].gist(event)));
        let only_here =
            milestones(own, common_events).filter(|event| !theirs.contains(&gists[index].gist(event)));
        Branch {
            name: name.to_owned(),
            settings: settings(own, record).difference(&settings(other, other_record)).cloned().collect(),
            first_event: behavior(own).nth(common_events).map(|event| own.roster.line(event)),
            own_milestones: only_here.take(MILESTONES_MAX).map(|event| own.roster.line(event)).collect(),
            outcome: outcome(record),
            why: record.why.as_ref().and_then(|why| why.headline()).map(str::to_owned),
        }
    };
    Parting {
        identical: a_record.trace_hash == b_record.trace_hash,
        at_ns: [a, b].into_iter().filter_map(|run| behavior(run).nth(common_events)).map(|it| it.at.0).min(),
        common_events,
        runs: [0, 1].map(branch),
    }
}

/// The events other than configs and the notes on them. A changed config only counts once it has an effect.
fn behavior(recording: &Recording) -> impl Iterator<Item = &Event> {
    recording.events.iter().filter(|event| !matches!(event.fact, Fact::Configured(_) | Fact::Decided(..)))
}

fn milestones(recording: &Recording, after: usize) -> impl Iterator<Item = &Event> {
    let is_told = |event: &&Event| {
        recording.roster.is_milestone(event)
            && !matches!(event.fact, Fact::Traced(..) | Fact::Tasks(..) | Fact::Throttled(..))
    };
    behavior(recording).skip(after).filter(is_told)
}

fn settings(Recording { roster, events }: &Recording, record: &RunRecord) -> SortedSet<String> {
    let configs = events.iter().filter_map(|event| match &event.fact {
        Fact::Configured(setting) => Some((&setting.name, &setting.value)),
        _ => None,
    });
    let all = configs.chain(&roster.settings).chain(roster.hosts.iter().flat_map(|host| &host.settings));
    all.chain(&roster.variant)
        .map(|(name, value)| format!("{name}={value}"))
        .chain([format!("seed {}", record.seed)])
        .collect()
}

impl Parting {
    /// Returns the result of each run in a few words.
    pub fn outcomes(&self) -> [&str; 2] {
        self.runs.each_ref().map(|run| run.outcome.as_str())
    }
}

impl fmt::Display for Parting {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let common = trial_text::format::counted(self.common_events as u64, "recorded event");
        match self.at_ns {
            Some(at) => write!(
                f,
                "The runs part at {}, after {common} in common.",
                trial_text::format::exact_moment(at)
            )?,
            None if self.identical => write!(f, "The runs are identical: they have the same trace hash.")?,
            None => write!(f, "The runs never part in {common}; only the contents of messages differ.")?,
        }
        for run in &self.runs {
            write!(f, "\n\n{}", run.name)?;
            if !run.settings.is_empty() {
                write!(f, "\n  has         {}", run.settings.join(", "))?;
            }
            run.first_event.iter().try_for_each(|line| write!(f, "\n  goes on   {line}"))?;
            for (index, line) in run.own_milestones.iter().enumerate() {
                write!(f, "\n  {:<10}{line}", if index == 0 { "only here" } else { "" })?;
            }
            write!(f, "\n  result      {}", run.outcome)?;
            run.why.iter().try_for_each(|why| write!(f, "\n  why         {why}"))?;
        }
        Ok(())
    }
}

/// Summarizes a run's result in a few words.
pub(crate) fn outcome(record: &RunRecord) -> String {
    let properties: SortedSet<&str> = record.violations.iter().map(|it| &*it.property).collect();
    let mut parts = Vec::new();
    if !properties.is_empty() {
        parts.push(format!("violates {}", Vec::from_iter(properties).join(", ")));
    } else if record.has_held() {
        parts.push("no violation".to_owned());
    }

    // A violation says enough, and the list of the records that it lost can fill pages.
    let unmet = record
        .expectations
        .iter()
        .find(|it| !it.met)
        .filter(|_| record.violations.iter().all(|it| it.expected));
    parts.extend(unmet.map(|it| format!("expected \"{}\", but found {}", it.what, it.found)));
    for (count, how) in [(lost(record), "lost"), (duplicated(record), "duplicated")] {
        parts.extend((count > 0).then(|| format!("{} {how}", counted(count, "record"))));
    }
    let produce = &record.latency_ns.produce;
    parts.extend((produce.count > 0).then(|| format!("produce p99 {}", span(produce.p99))));

    let verdict = record.verdict.word();
    if parts.is_empty() { verdict.to_owned() } else { format!("{verdict}: {}", parts.join("; ")) }
}

#[cfg(test)]
mod tests {
    use trial_run_record::Verdict;

    use super::*;

    #[test]
    fn only_a_green_outcome_says_that_nothing_was_violated() {
        let of = |verdict| outcome(&RunRecord { verdict, lost_records: 2, ..RunRecord::default() });
        assert_eq!(of(Verdict::Pass), "pass: no violation; 2 records lost");
        assert_eq!(of(Verdict::Fail), "FAIL: 2 records lost");
    }
}
