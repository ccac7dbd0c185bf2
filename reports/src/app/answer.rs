//! Answers a reader's first questions about a test: what happened, why, and what to change.

use trial_run_record::promise::HarmKind;
use trial_text::format::{count, counted, listed};

use super::{TestRecord, TryOutcome, TryRecord};
use crate::layout::{Summary, sentences};
use crate::{Answer, Badge, Verdict};

const NO_FIX: &str = "Trial recognizes no common mistake here. The report lists the application's requests and \
                      log lines around the fault.";

impl TestRecord {
    /// Answers for the whole test.
    pub(super) fn answer(&self) -> Answer {
        let mut answer = match (self.leading_case(), self.verdict) {
            (Some(case), _) => of_failure(self, case),
            (None, Verdict::Pass) => of_pass(self),
            (None, _) => Answer {
                causes: Vec::from_iter(self.why.clone()),
                warnings: self.warnings(),
                ..Answer::default()
            },
        };

        let result = match self.verdict {
            Verdict::Pass => "it passed",
            Verdict::Fail => "it failed",
            Verdict::Inconclusive => "the result is inconclusive",
        };
        let brokers = self.brokers.as_ref().map_or(String::new(), |brokers| format!(", on {brokers}"));
        answer.context.unlabelled(format!(
            "Tested for {}, {result} {}{brokers}.",
            self.promise,
            self.extent()
        ));
        answer.notes.paragraphs("timing", self.repeatability());
        answer.next.commands("repeat", &self.repeat);
        answer.next.commands("smallest", self.repetition.iter().flat_map(|again| &again.smallest));
        Answer {
            subject: self.app.clone(),
            verdict: Some(Badge::of(self.verdict, self.qualification())),
            ..answer
        }
    }

    /// Continues "pass, ".
    pub(super) fn qualification(&self) -> Option<String> {
        self.has_warnings().then(|| format!("with {}", counted(self.reservations.len() as u64, "warning")))
    }
}

impl Answer {
    /// Answers for one test case alone.
    pub(super) fn of_case(case: &TryRecord) -> Answer {
        let account = &case.account;
        if !case.outcome.is_failure() {
            return Answer { causes: Vec::from_iter(case.why.clone()), ..Answer::default() };
        }

        let lead = match case.harms.first().map(|harm| harm.kind) {
            Some(kind) if kind == HarmKind::Lost.name() => "Records were lost after this fault",
            Some(kind) if kind == HarmKind::Twice.name() => "Records were written twice after this fault",
            _ => "This followed a fault",
        };
        let mut why = vec![match &account.fault {
            Some(fault) => format!("{lead}: {fault}."),
            None => "This happened without any fault.".to_owned(),
        }];
        why.extend(account.cause.clone());
        why.extend(account.remarks.iter().cloned());
        Answer {
            happened: account.happened.iter().cloned().collect(),
            causes: vec![why.join(" ")],
            fixes: Vec::from_iter(account.fix.clone()),
            ..Answer::default()
        }
    }
}

fn of_failure(record: &TestRecord, leading: &TryRecord) -> Answer {
    let mut answer = Answer::of_case(leading);
    if answer.fixes.is_empty() {
        answer.fixes.push(NO_FIX.to_owned());
    }

    // The first line has the number of all that failed.
    let mut told = vec![leading];
    for case in record.tries.iter().filter(|case| case.outcome.is_failure()) {
        if told.iter().any(|known| fail_alike(known, case)) {
            continue;
        }
        let mut problem = case.in_words();
        if told.iter().all(|known| known.mistake != case.mistake) {
            for sentence in case.account.cause.iter().chain(&case.account.fix) {
                problem += &format!(" {sentence}");
            }
        }
        answer.other_problems.push(problem);
        told.push(case);
    }

    answer.warnings.extend(record.remarks.iter().cloned());
    answer
}

fn fail_alike(one: &TryRecord, other: &TryRecord) -> bool {
    let kinds = |case: &TryRecord| Vec::from_iter(case.harms.iter().map(|harm| harm.kind));
    // A case without a diagnosis adds nothing to one that has the same symptom.
    one.outcome == other.outcome
        && (one.mistake == other.mistake || other.mistake.is_none())
        && kinds(one) == kinds(other)
}

fn of_pass(record: &TestRecord) -> Answer {
    let mut kinds = Vec::new();
    for kind in record.tries.iter().filter_map(|case| case.account.fault_kind).map(str::to_owned) {
        if !kinds.contains(&kind) {
            kinds.push(kind);
        }
    }

    let mut happened = Vec::from_iter(record.kept.clone());
    happened.extend(tolerated(record));
    if !kinds.is_empty() {
        happened.push(format!("Trial injected {}.", listed(&kinds, kinds.len())));
    }
    if let Some(search) = record.search.as_ref().filter(|search| search.tries > 0) {
        happened
            .push(format!("It also passed {} with combined faults.", counted(search.tries, "further run")));
    }

    let mut notes = Summary::default();
    notes.paragraphs("recovery", recovery(record));
    Answer {
        happened,
        other_problems: hangs(record),
        notes,
        warnings: record.warnings(),
        ..Answer::default()
    }
}

/// Tells the damage that the guarantee allows.
fn tolerated(record: &TestRecord) -> Option<String> {
    let most = record.tries.iter().map(|case| case.account.tolerated).max().filter(|most| *most > 0)?;
    let damage = if record.promise == "at-most-once" { "lost" } else { "written twice" };
    let verb = if most == 1 { "was" } else { "were" };
    Some(format!("Up to {} {verb} {damage} in a test case, which {} allows.", count(most), record.promise))
}

/// Tells the hangs that are no mistake of the application, once for each cause.
fn hangs(record: &TestRecord) -> Vec<String> {
    let cases = Vec::from_iter(record.tries.iter().filter(|case| case.has_excused_hang()));
    let mut causes = Vec::new();
    let mut hangs = Vec::new();
    for case in &cases {
        let (Some(cause), Some(fault)) = (&case.account.cause, &case.account.fault) else { continue };
        if causes.contains(&cause) {
            continue;
        }
        causes.push(cause);

        let others = cases.iter().filter(|other| other.account.cause == case.account.cause).count() - 1;
        let more = match others {
            0 => String::new(),
            _ => format!(" (and in {})", counted(others as u64, "more test case")),
        };
        hangs.push(format!("After {fault}{more}, the application hung until Trial restarted it. {cause}"));
    }
    hangs
}

/// Tells the longest stall from which the application recovered by itself.
pub(super) fn recovery(record: &TestRecord) -> Option<String> {
    let recovered =
        record.tries.iter().filter(|case| case.outcome == TryOutcome::Held && !case.has_excused_hang());
    let slowest =
        recovered.max_by_key(|case| case.longest_stall_ns).filter(|case| case.longest_stall_ns > 0)?;

    let after = slowest
        .account
        .fault
        .as_ref()
        .map_or("without any fault".to_owned(), |fault| format!("after {fault}"));
    let has_hang =
        record.tries.iter().any(|case| case.has_excused_hang() || case.outcome == TryOutcome::Stuck);
    let scope = if has_hang { "where it recovered by itself, " } else { "" };
    let stall = format!("{scope}input waited up to {} to be processed, {after}", slowest.stall());
    Some(sentences([&stall].into_iter().chain(&slowest.account.stall_cause)))
}
