//! The results of `trial test`. `docs/schemas/test.json` describes their JSON form.
//!
//! If Trial cannot run the test cases at all, as when the command does not exist, it prints only an error and exits
//! with code 2.

use std::path::PathBuf;

use serde::Serialize;

use super::Account;
use crate::layout::sentences;
use crate::{Fate, Reservation, Tolerance, Verdict};

/// The name and version of the JSON form.
pub const SCHEMA: &str = "trial.test/1";

/// All tries of one application.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct TestRecord {
    /// `trial.test/1`.
    pub schema: &'static str,
    /// The commit that the binary was built from.
    pub commit: String,
    /// The application's name, script, jar, class or program, such as `pipeline.py`. Several are joined with `+`.
    pub app: String,
    /// The promise that it was held to: `exactly-once`, `at-least-once` or `at-most-once`.
    pub promise: String,
    /// The name and release of the real brokers on which the tries ran; absent if they were simulated.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub brokers: Option<String>,
    /// The reason why the seeded scheduler could not hold the application, so that its tries will not repeat exactly.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub why_real_clock: Option<String>,
    /// The verdict.
    pub verdict: Verdict,
    /// The gaps and the warnings. Their kinds say whether the test may pass.
    pub reservations: Vec<Reservation>,
    /// Those that the user accepts.
    #[serde(skip)]
    pub tolerance: Tolerance,
    /// The harm and its moment in the most telling failed try, or what an inconclusive test lacks and what to do.
    pub why: Option<String>,
    /// The mistake behind `why` and its usual fix, if the requests show it.
    pub fix: Option<String>,
    /// The name of that mistake, such as `early-commit`.
    pub mistake: Option<String>,
    /// The command that repeats the most telling failed try.
    pub repeat: Option<String>,
    /// A second run of that try; absent if there was none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub repetition: Option<Repetition>,
    /// The position of that try in `tries`.
    #[serde(skip)]
    pub leading: Option<usize>,
    /// A sentence on what a pass means for the records.
    #[serde(skip)]
    pub kept: Option<String>,
    /// The sentences that `why` has beyond those of the leading test case.
    #[serde(skip)]
    pub remarks: Vec<String>,
    /// The comparisons that were made, as sentences.
    pub checked: Vec<String>,
    /// The limits of the verdict, as sentences.
    pub not_checked: Vec<String>,
    /// The same limits, each with its kind.
    pub typed_notes: Vec<Reservation>,
    /// The longest stall of all tries.
    pub longest_stall_ns: u64,
    /// The work of `--for`; absent if there was no search.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub search: Option<SearchRecord>,
    /// The tries, in the order of their list.
    pub tries: Vec<TryRecord>,
    /// The path of `report.html`; null if none was written.
    pub report: Option<PathBuf>,
    /// The real time of all tries.
    pub wall_ns: u64,
}

/// A second run of a failed try under the seeded scheduler, in another environment.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct Repetition {
    /// True if it had the same trace hash.
    pub is_exact: bool,
    /// True if it failed in the same way.
    pub has_failed: bool,
    /// The first statement or HTTP request that got another answer, if the runs agreed until then.
    pub different_answer: Option<String>,
    /// The fewest inputs with which Trial saw the same failure, if that is fewer than the test had.
    pub fewest_records: Option<usize>,
    /// The command that shows it with those.
    pub smallest: Option<String>,
}

/// The search with combined faults. Of its tries, only the failed ones and the one with the longest stall are listed.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct SearchRecord {
    /// The number of tries that it finished.
    pub tries: u64,
    /// The number of rounds of faults in those.
    pub rounds: u64,
    /// A sentence for each try that stalled or broke off once, but not when it was repeated.
    pub unconfirmed: Vec<String>,
}

/// One run of the application on a new cluster.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct TryRecord {
    /// The name for `--only`, such as `kill-after:EndTxn`. Tries that differ only in timing, downtime, input
    /// or seed share it.
    pub name: String,
    /// The fault, in words.
    pub about: String,
    /// The cluster's seed.
    pub seed: u64,
    /// The order of threads, for `--orders`. Each after the first also varies the cluster's seed.
    pub order: u64,
    /// The outcome.
    pub outcome: TryOutcome,
    /// The harm and its moment, or the reason why the try shows nothing.
    pub why: Option<String>,
    /// The mistake and its usual fix, if the requests show it.
    pub fix: Option<String>,
    /// The name of that mistake, such as `early-commit`.
    pub mistake: Option<String>,
    /// The command that repeats the try.
    pub repeat: Option<String>,
    /// Its share of [`TestRecord::reservations`].
    #[serde(skip)]
    pub reservations: Vec<Reservation>,
    /// Its account for the terminal and the page.
    #[serde(skip)]
    pub account: Account,
    /// The number of committed inputs. For an application that reads no topic, it counts the inputs that it accepted.
    pub inputs: u64,
    /// The number of committed outputs.
    pub outputs: u64,
    /// The harm, by kind.
    pub harms: Vec<HarmRecord>,
    /// The simulated time at which the fault first struck.
    pub fault_ns: Option<u64>,
    /// The time for which the fault kept a process down or frozen.
    pub downtime_ns: Option<u64>,
    /// The longest time for which the application left work waiting while nothing hindered it.
    pub longest_stall_ns: u64,
    /// The course of the try.
    pub events: Vec<TryEvent>,
    /// The requests around the fault, if the try failed.
    pub requests: Vec<RequestRecord>,
    /// The application's lines around the fault, if the try failed under the seeded scheduler.
    pub log: Vec<OutputLine>,
    /// The last lines of the application's output.
    pub output: Vec<OutputLine>,
    /// The path of the recording, for `trial why` and `trial inspect`.
    pub session: Option<PathBuf>,
    /// The hash of all messages, if the application ran under the seeded scheduler. It covers its databases and its HTTP too.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub trace_hash: Option<String>,
    /// The simulated time that the try took.
    pub simulated_ns: u64,
    /// The real time that it took.
    pub wall_ns: u64,
}

/// The way a try ended.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(rename_all = "lowercase")]
pub enum TryOutcome {
    /// The promise held.
    Held,
    /// Records were harmed.
    Harmed,
    /// The application stopped making progress.
    Stuck,
    /// The try shows nothing, usually because its fault never struck.
    #[default]
    Missed,
}

/// All harm of one kind in a try.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct HarmRecord {
    /// `lost`, `partial`, `twice`, `invented`, `changed` or `out-of-order`.
    pub kind: &'static str,
    /// The number of inputs, outputs or keys concerned.
    pub count: u64,
    /// The first few, in words.
    pub examples: Vec<String>,
    /// The first one's record, such as `out-0@8`, for `trial why --record`.
    pub record: Option<String>,
    /// The inputs and outputs of the first 20 cases.
    pub records: Vec<ShownRecord>,
}

/// An input or an output with its content, which is cut at 2,000 characters.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct ShownRecord {
    /// `input` or `output`.
    pub role: &'static str,
    /// The id, if it has one.
    pub id: Option<String>,
    /// A position such as `out-0@8`, or `database`, `request` or `reported`.
    pub place: String,
    /// The key.
    pub key: Option<String>,
    /// The value.
    pub value: Option<String>,
}

/// A request of the application to Kafka, or of Trial to the application.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct RequestRecord {
    /// The simulated time at which it was sent. For a fetch, it is that of the response.
    pub at_ns: u64,
    /// The sender.
    pub host: String,
    /// The request, in words.
    pub what: String,
    /// The response in words, if it reached the sender.
    pub response: Option<String>,
}

/// A try that a test would make.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct PlannedTry {
    /// The name for `--only`, such as `kill-after:EndTxn`.
    pub name: String,
    /// The fault, in words.
    pub about: String,
}

/// A step in the course of a try.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct TryEvent {
    /// The simulated time.
    pub at_ns: u64,
    /// The step, in words.
    pub what: String,
}

/// A line that the application printed.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct OutputLine {
    /// The simulated time at which Trial read it.
    pub at_ns: u64,
    /// The instance's host.
    pub host: String,
    /// The line.
    pub text: String,
}

impl TestRecord {
    /// Adds a reservation. One that cannot change the verdict is only a limit.
    pub fn add(&mut self, reservation: Reservation) {
        match reservation.kind.fate() {
            Fate::Note => {
                self.not_checked.push(reservation.what.clone());
                self.typed_notes.push(reservation);
            }
            Fate::Warning | Fate::Inconclusive => self.reservations.push(reservation),
        }
    }

    /// Fills in the verdict and its reason. An `obstacle` rules out a pass, whatever the user allows.
    pub fn decide(&mut self, obstacle: Option<String>) {
        self.verdict = self.tolerance.verdict(self.leading.is_some(), &self.reservations);
        if let Some(case) = self.leading_case() {
            (self.why, self.fix, self.mistake) = (case.why.clone(), case.fix.clone(), case.mistake.clone());
            return;
        }

        let refused = self.reservations.iter().filter(|it| self.tolerance.refuses(it));
        let mut missing = Vec::from_iter(obstacle);
        missing.extend(Reservation::explain_all(refused));
        if !missing.is_empty() {
            self.verdict = Verdict::Inconclusive;
            self.why =
                Some(Vec::from_iter(missing.iter().map(|reason| first_line_as_sentence(reason))).join("\n"));
        }
    }

    /// Adds a sentence to the reason for the verdict.
    pub fn remark(&mut self, sentence: String) {
        *self.why.get_or_insert_default() += &format!(" {sentence}");
        self.remarks.push(sentence);
    }
}

impl TryRecord {
    /// Adds a sentence to the reason for the outcome.
    pub fn remark(&mut self, sentence: String) {
        *self.why.get_or_insert_default() += &format!(" {sentence}");
        self.account.remarks.push(sentence);
    }
}

impl TryOutcome {
    /// Returns true if the try makes the verdict red.
    pub fn is_failure(self) -> bool {
        matches!(self, TryOutcome::Harmed | TryOutcome::Stuck)
    }
}

/// The application's own lines may follow a reason, and stay as they are.
fn first_line_as_sentence(reason: &str) -> String {
    let (first, rest) = reason.split_at(reason.find('\n').unwrap_or(reason.len()));
    sentences([&first.to_owned()]) + rest
}
