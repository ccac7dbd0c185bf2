//! The words and commands that all forms of a test's record share.

use std::path::Path;

use trial_sorted::Sort;
use trial_text::format::{count, counted, seconds};

use super::{HarmRecord, TestRecord, TestVerdict, TryOutcome, TryRecord};
use crate::words::shell_word;

/// `trial inspect` is pointed this far ahead of a fault, so that it shows what the fault met.
const BEFORE_FAULT_NS: u64 = 1_000_000;

impl TestRecord {
    /// The most telling failed try.
    pub fn leading_try(&self) -> Option<&TryRecord> {
        self.tries.get(self.leading?)
    }

    /// Words a pass that has reservations: `pass, with reservations: ...`.
    pub fn reserved_pass(&self) -> Option<String> {
        let sentences = Vec::from_iter(self.reservations.iter().map(|it| &*it.what));
        (self.verdict == TestVerdict::Pass && !sentences.is_empty())
            .then(|| format!("pass, with reservations: {}", sentences.join("; ")))
    }

    /// Gives the longest stall and its try.
    pub(super) fn longest_stall(&self) -> Option<String> {
        let tried = self
            .tries
            .iter()
            .max_by_key(|it| it.longest_stall_ns)
            .filter(|_| self.verdict != TestVerdict::Unjudged)?;
        Some(match tried.longest_stall_ns {
            0 => "none of more than a second".to_owned(),
            // The name of a long chain of faults would fill several lines.
            _ if tried.name.len() > 80 => {
                format!(
                    "the longest took {}, in a chain of faults; the report has its command",
                    tried.stall()
                )
            }
            _ => format!("the longest took {}, in {}", tried.stall(), tried.name),
        })
    }

    /// Lists the tries: the leading one, the other failed ones, then the rest.
    pub(super) fn worst_first(&self) -> Vec<&TryRecord> {
        let mut numbered: Vec<_> = self.tries.iter().enumerate().collect();
        numbered
            .stable_sort_by_key(|(index, tried)| (self.leading != Some(*index), !tried.outcome.is_failure()));
        numbered.into_iter().map(|(_, tried)| tried).collect()
    }

    /// Names a try, with its seed if the tries have several.
    pub(super) fn title(&self, tried: &TryRecord) -> String {
        let has_one_seed =
            self.tries.iter().all(|other| other.name != tried.name || other.seed == tried.seed);
        if has_one_seed { tried.name.clone() } else { format!("{}, seed {}", tried.name, tried.seed) }
    }

    /// Says how many tries the verdict rests on: `in 2 of 17 tries`.
    pub(super) fn extent(&self) -> String {
        let all = self.tries.len() as u64;
        let tries = format!("{} {}", count(all), if all == 1 { "try" } else { "tries" });
        let those = |is_counted: fn(TryOutcome) -> bool| {
            self.tries.iter().filter(|tried| is_counted(tried.outcome)).count() as u64
        };

        let missed = those(|outcome| outcome == TryOutcome::Missed);
        match self.verdict {
            TestVerdict::Fail => format!("in {} of {tries}", count(those(TryOutcome::is_failure))),
            TestVerdict::Pass if missed == 0 => format!("in {tries}"),
            TestVerdict::Pass => {
                format!("in {} of {tries}; {} showed nothing", count(all - missed), count(missed))
            }
            TestVerdict::Unjudged => format!("after {tries}"),
        }
    }
}

impl TestVerdict {
    pub(super) fn word(self) -> &'static str {
        match self {
            TestVerdict::Pass => "pass",
            TestVerdict::Fail => "FAIL",
            TestVerdict::Unjudged => "NOT JUDGED",
        }
    }
}

impl TryOutcome {
    pub(super) fn word(self) -> &'static str {
        match self {
            TryOutcome::Held => "held",
            TryOutcome::Harmed => "harmed",
            TryOutcome::Stuck => "stuck",
            TryOutcome::Missed => "missed",
        }
    }
}

impl TryRecord {
    /// Names the try and its result in one line.
    pub fn headline(&self) -> String {
        format!("{}: {}", self.name, self.finding())
    }

    /// Its result in one line.
    pub(super) fn finding(&self) -> &str {
        self.why.as_deref().and_then(|why| why.lines().next()).unwrap_or(self.outcome.word())
    }

    /// Its longest stall, which is known to about a second.
    pub(super) fn stall(&self) -> String {
        format!("{} s", count(self.longest_stall_ns.div_ceil(1_000_000_000)))
    }

    /// Counts its records: `120 inputs, 127 outputs`.
    pub(super) fn traffic(&self) -> String {
        format!("{}, {}", counted(self.inputs, "input"), counted(self.outputs, "output"))
    }

    /// Lists the commands that repeat it and look into its recording, each with its label.
    pub(super) fn commands(&self) -> Vec<(&'static str, String)> {
        let repeat = self.repeat.clone().map(|command| ("repeat", command));
        repeat.into_iter().chain(self.looks()).collect()
    }

    /// Lists the commands that look into its recording, each with its label.
    pub(super) fn looks(&self) -> Vec<(&'static str, String)> {
        let Some(session) = self.session.as_deref().map(argument) else { return Vec::new() };
        let place = self.harms.iter().find_map(|harm| harm.record.as_deref());
        let why =
            place.map(|place| ("explain", format!("trial why {session} --record {}", shell_word(place))));

        let at = self.fault_ns.map(|ns| format!(" --at {}s", seconds(ns.saturating_sub(BEFORE_FAULT_NS))));
        let inspect = ("inspect", format!("trial inspect {session}{}", at.unwrap_or_default()));
        why.into_iter().chain([inspect]).collect()
    }
}

impl HarmRecord {
    /// Counts the harm: `7 twice`.
    pub(super) fn tally(&self) -> String {
        format!("{} {}", count(self.count), self.kind.replace('-', " "))
    }
}

/// Returns a path as a word that no command takes for a flag.
fn argument(path: &Path) -> String {
    let path = path.to_string_lossy();
    shell_word(&if path.starts_with('-') { format!("./{path}") } else { path.into_owned() })
}
