//! The words and commands that all forms of a test's record share.

use std::path::Path;

use trial_sorted::Sort;
use trial_text::format::{count, counted, seconds};

use super::{HarmRecord, TestRecord, TryOutcome, TryRecord};
use crate::Verdict;
use crate::layout::sentences;
use crate::words::shell_word;

/// `trial inspect` is pointed this far ahead of a fault, so that it shows what the fault met.
const BEFORE_FAULT_NS: u64 = 1_000_000;

impl TestRecord {
    /// The most telling failed test case.
    pub fn leading_case(&self) -> Option<&TryRecord> {
        self.tries.get(self.leading?)
    }

    pub(super) fn has_warnings(&self) -> bool {
        self.verdict == Verdict::Pass && !self.reservations.is_empty()
    }

    /// Lists the reservations as sentences, except for those that `why` tells.
    pub(super) fn warnings(&self) -> Vec<String> {
        let is_told = |it| self.verdict == Verdict::Inconclusive && self.tolerance.refuses(it);
        self.reservations.iter().filter(|it| !is_told(it)).map(|warning| sentences([&warning.what])).collect()
    }

    /// Lists what was not checked, except for the hangs that the answer tells.
    pub(super) fn limits(&self) -> Vec<String> {
        let hangs = self.tries.iter().filter(|case| case.has_excused_hang());
        let told =
            Vec::from_iter(hangs.filter_map(|case| Some(format!("{}: {}", case.name, case.why.as_ref()?))));
        let is_told = |limit: &String| self.verdict == Verdict::Pass && told.contains(limit);
        self.not_checked.iter().filter(|limit| !is_told(limit)).cloned().collect()
    }

    /// Lists the test cases: the leading one, the other failed ones, then the rest.
    pub(super) fn worst_first(&self) -> Vec<&TryRecord> {
        let mut numbered: Vec<_> = self.tries.iter().enumerate().collect();
        numbered
            .stable_sort_by_key(|(index, case)| (self.leading != Some(*index), !case.outcome.is_failure()));
        numbered.into_iter().map(|(_, case)| case).collect()
    }

    /// Names a test case, with its seed and its order of threads if it ran with several.
    pub(super) fn title(&self, case: &TryRecord) -> String {
        let alike = || self.tries.iter().filter(|other| other.name == case.name);
        let mut title = case.name.clone();
        if alike().any(|other| other.seed != case.seed) {
            title += &format!(", seed {}", case.seed);
        }
        if alike().any(|other| other.order != case.order) {
            title += &format!(", order {}", case.order);
        }
        title
    }

    /// Says whether another run would be the same, as far as Trial has seen that.
    pub(super) fn repeatability(&self) -> Option<String> {
        if let Some(why) = &self.why_real_clock {
            return Some(format!(
                "This will not repeat exactly, because the scheduler cannot hold the application: {why}."
            ));
        }

        let again = self.repetition.as_ref()?;
        if again.is_exact {
            return Some("This failure repeats exactly: a second run had the same trace hash.".to_owned());
        }
        let outcome = if again.has_failed { "failed too" } else { "did not fail in this way" };
        let cause = match &again.different_answer {
            Some(statement) => format!("The first answer that differed was that to `{statement}`."),
            None => "Something outside the schedule differs between runs, such as a file or a process id."
                .to_owned(),
        };
        Some(format!("A second run took another course, and {outcome}. {cause}"))
    }

    /// Says how many test cases the verdict rests on: `in 2 of 17 test cases`.
    pub(super) fn extent(&self) -> String {
        let all = self.tries.len() as u64;
        let cases = counted(all, "test case");
        let those = |is_counted: fn(TryOutcome) -> bool| {
            self.tries.iter().filter(|case| is_counted(case.outcome)).count() as u64
        };

        let missed = those(|outcome| outcome == TryOutcome::Missed);
        match self.verdict {
            Verdict::Fail => format!("in {} of {cases}", count(those(TryOutcome::is_failure))),
            Verdict::Pass if missed == 0 => format!("in {cases}"),
            Verdict::Pass => {
                format!("in {} of {cases}; in {} the fault never fired", count(all - missed), count(missed))
            }
            Verdict::Inconclusive if all == 0 => "before any fault".to_owned(),
            Verdict::Inconclusive => format!("after {cases}"),
        }
    }
}

impl TryOutcome {
    /// Its name on the page.
    pub(super) fn label(self) -> &'static str {
        match self {
            TryOutcome::Held => "pass",
            TryOutcome::Harmed => "FAIL",
            TryOutcome::Stuck => "FAIL (stalled)",
            TryOutcome::Missed => "no result",
        }
    }

    /// Its name in JSON and JUnit files.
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
    /// Tells what went wrong, and after which fault.
    pub fn in_words(&self) -> String {
        let happened = self.account.happened.as_deref().unwrap_or(self.finding());
        match &self.account.fault {
            Some(fault) => format!("{happened} The fault: {fault}."),
            None => happened.to_owned(),
        }
    }

    /// Returns true if the application hung, for a reason that does not fail the test.
    pub(super) fn has_excused_hang(&self) -> bool {
        self.outcome == TryOutcome::Held && self.account.happened.is_some()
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
