//! Puts a campaign's totals into words, for the terminal and for its page.

use trial_node::CauseKind;
use trial_reports::answer::WARNING;
use trial_reports::promise::PromiseRecord;
use trial_reports::{Demand, Verdict};
use trial_text::format::counted;

use super::{AllowedHarm, BuildRuns, CampaignSummary, FailureGroup, Margin, WorstCase};
use crate::Finding;

/// One fact about a campaign.
pub struct Total<'a> {
    /// A word or two.
    pub label: &'static str,
    /// The fact.
    pub text: String,
    /// The command of a run that shows it.
    pub repeat: Option<&'a str>,
    /// True if it is about the runs that passed, and no warning.
    pub is_of_passes: bool,
}

pub(super) fn total<'a>(label: &'static str, text: String, repeat: Option<&'a String>) -> Total<'a> {
    Total { label, text, repeat: repeat.map(String::as_str), is_of_passes: false }
}

pub(super) fn of_passes<'a>(label: &'static str, text: String, repeat: Option<&'a String>) -> Total<'a> {
    Total { is_of_passes: true, ..total(label, text, repeat) }
}

impl CampaignSummary {
    /// Continues the verdict, as in `(20 runs, 0 failed), with warnings`.
    pub fn extent(&self) -> String {
        let bugs = PromiseRecord::broken_by(&Vec::from_iter(self.evidence.kafka_bugs.keys().cloned()));
        let warnings = match self.passed_with_reservations {
            _ if self.verdict == Verdict::Inconclusive => None,
            0 => (!self.reservations.is_empty()).then(|| "with warnings".to_owned()),
            runs => Some(format!("with warnings in {}", counted(runs, "run"))),
        };
        let brokers = self.real.as_ref().map(|it| format!("on {} ", it.software)).unwrap_or_default();
        let counts = format!("{brokers}({}, {} failed)", counted(self.runs, "run"), self.failed);
        Vec::from_iter([counts].into_iter().chain(bugs.filter(|_| self.has_held())).chain(warnings))
            .join(", ")
    }

    /// Says what happened: a paragraph for each way of failing, or else one on what held.
    pub fn happened(&self) -> Vec<String> {
        if !self.groups.is_empty() {
            return self.groups.iter().map(|group| group.happened(self.runs)).collect();
        }
        if self.runs == 0 || !self.defects().is_empty() {
            return Vec::new();
        }

        let faults = counted(self.evidence.faults, "injected fault");
        let mut sentences = Vec::new();
        for (bug, harm) in &self.evidence.kafka_bugs {
            sentences.push(format!(
                "Kafka's bug {bug} broke the guarantee in {} of {}, and no setting avoids it.",
                harm.runs,
                counted(self.runs, "run")
            ));
        }

        let failed = if sentences.is_empty() { "No check failed" } else { "Nothing else failed" };
        sentences.push(if self.verdict == Verdict::Inconclusive {
            format!("{failed} under {faults}, but Trial could not test all that was asked.")
        } else if self.scope.is_shard {
            format!(
                "{failed} under {faults} of this shard. Only `trial campaign merge` judges the guarantee."
            )
        } else if self.import.as_ref().is_some_and(|it| it.code_test.is_some())
            && self.evidence.promise.is_some()
            && sentences.is_empty()
        {
            format!("The settings kept the guarantee under {faults}.")
        } else if self.evidence.promise.is_some() && sentences.is_empty() {
            format!("The guarantee held under {faults}.")
        } else {
            format!("{failed} under {faults}.")
        });
        vec![sentences.join(" ")]
    }

    /// Lists all facts but the failures and what is [missing](CampaignSummary::missing).
    pub fn totals(&self) -> Vec<Total<'_>> {
        let mut totals = Vec::from_iter(self.gaps.iter().map(|gap| total("INCOMPLETE", gap.clone(), None)));
        let warnings = self.reservations.iter().filter(|it| !self.is_obstacle(it));
        totals.extend(warnings.map(|it| total(WARNING, it.what.clone(), None)));
        if self.groups.iter().any(|group| group.failure.is_unaccepted_loss()) {
            totals.push(total("or accept it", Demand::TO_ACCEPT_LOSS.to_owned(), None));
        }
        totals.extend(self.real.iter().flat_map(|real| real.totals(self)));
        self.add_evidence(&mut totals);
        totals.extend(self.import.iter().flat_map(|it| it.totals(!self.has_held())));
        self.add_allowed(&mut totals);

        for BuildRuns { version, commit, runs, failed, first_seed, last_seed, .. } in
            self.versions.iter().filter(|_| !BuildRuns::are_current(&self.versions))
        {
            let runs = counted(*runs, "run");
            totals.push(total(
                "version",
                format!(
                    "{version} ({commit}): {runs}, {failed} failed, among seeds {first_seed}-{last_seed}"
                ),
                None,
            ));
        }
        if self.out_of_time {
            totals.push(total(
                "cut short",
                "--time-limit was reached; the same command goes on from here".to_owned(),
                None,
            ));
        }
        if self.evidence.promise.is_none()
            && self.failed > 0
            && self.evidence.failed_after_several == self.failed
        {
            let advice = "in each failed run, several brokers had failed together. If your design need not survive that,\n\
                          add your guarantee at the top of the file:\n  promise = \"at-least-once\"\n  survive = \"broker\"";
            totals.push(total("hint", advice.to_owned(), None));
        }
        totals
    }

    fn add_evidence<'a>(&'a self, totals: &mut Vec<Total<'a>>) {
        let evidence = &self.evidence;
        if let Some(promise) = &evidence.promise {
            let targeted = evidence.aimed.len() as u64;
            let runs = format!(
                "{} with faults targeted at this design, and {} with random ones",
                counted(targeted, "run"),
                self.runs - targeted
            );
            totals.push(total("guarantee", promise.clone(), None));
            totals.extend(evidence.not_checked.clone().map(|limit| total("not checked", limit, None)));
            totals.push(total("tested", runs, None));
            totals.extend(self.scope.totals());
        }

        for Margin { name, runs, damage, .. } in &self.weakened {
            let missed = || {
                if *runs == 0 {
                    return "nothing was run, because other settings rule that out".to_owned();
                }
                format!(
                    "the faults did NO damage in {}. That does not make it safe: they may have missed, \
                     or the load may be too light to show the damage",
                    counted(*runs, "run")
                )
            };
            // The setting that a breach names is the change itself.
            let caught = |harm: &String| {
                format!("the same faults broke the guarantee ({harm}), so this test detects such damage")
            };
            let outcome = damage.as_ref().map_or_else(missed, caught);
            totals.push(total("control run", format!("with {name}, {outcome}"), None));
        }
        for Margin { name, runs, found, repeat, .. } in &self.beyond {
            let outcome = found.as_ref().map_or_else(
                || format!("the guarantee holds in {}", counted(*runs, "run")),
                |it| format!("the guarantee breaks ({it})"),
            );
            totals.push(total("beyond", format!("with {name} down, {outcome}"), repeat.as_ref()));
        }

        for WorstCase { cost, unmeasured_runs, repeat } in &self.worst_cases {
            let runs = if *unmeasured_runs > 0 {
                format!(", in {}", counted(*unmeasured_runs, "run"))
            } else {
                String::new()
            };
            totals.push(total(
                "worst",
                format!("{}: {}{runs}", cost.name, cost.found),
                (cost.size != Some(0)).then_some(repeat),
            ));
        }
        if let Some(worst) = &evidence.worst_recovery {
            let scope = if self.failed > 0 { ", in the runs that passed" } else { "" };
            let why = worst.why.as_ref().map_or(String::new(), |why| format!(". {why}"));
            let text = format!("at worst {}{scope}{why}", worst.recovery.in_words());
            totals.push(of_passes("recovery", text, Some(&worst.repeat)));
        }
    }

    fn add_allowed<'a>(&'a self, totals: &mut Vec<Total<'a>>) {
        let evidence = &self.evidence;
        for (bug, AllowedHarm { repeat, .. }) in &evidence.kafka_bugs {
            let text = format!(
                "{} A campaign judges your design, so this is no failure without --fail-on-kafka-bugs.",
                known_cause(bug)
            );
            totals.push(total("Kafka's bug", text, Some(repeat)));
        }
        let tolerated = self.tolerated.iter().filter(|(cause, _)| !evidence.kafka_bugs.contains_key(*cause));
        for (cause, runs) in tolerated {
            if *runs == 1 && evidence.worst_recovery.as_ref().is_some_and(|worst| worst.bugs.contains(cause))
            {
                continue;
            }
            let is_bug = CauseKind::named(cause).is_none_or(|kind| !kind.depends_on_settings());
            let text = format!(
                "{} That happened in {}, without damage that the scenario forbids.",
                known_cause(cause),
                counted(*runs, "run")
            );
            totals.push(of_passes(if is_bug { "Kafka's bug" } else { "allowed" }, text, None));
        }

        if self.passed_with_loss > 0 {
            let runs = counted(self.passed_with_loss, "run");
            totals.push(total(
                "allowed",
                format!(
                    "{runs} lost acknowledged records, which the scenario accepts or a varied setting permits"
                ),
                None,
            ));
        }
        if self.passed_with_short_wait > 0 {
            let runs = counted(self.passed_with_short_wait, "run");
            totals.push(total(
                "cut short",
                format!("{runs} waited only 30 s for recovery after an allowed loss"),
                None,
            ));
        }
        if let Some(AllowedHarm { runs, example, repeat }) = &evidence.failed_sends {
            let text = format!(
                "in {}, such as {example}. A send that fails is no loss if the application handles the error; \
                 [expect] failed_max = 0 makes it a failure.",
                counted(*runs, "run")
            );
            totals.push(of_passes("failed sends", text, Some(repeat)));
        }
        for AllowedHarm { runs, example, repeat } in self.allowed.iter().chain(evidence.harms.values()) {
            totals.push(of_passes(
                "allowed",
                format!("in {}, such as: {example}", counted(*runs, "run")),
                Some(repeat),
            ));
        }
        totals.extend(evidence.kinder_defaults.iter().map(|it| total("note", it.clone(), None)));
    }
}

/// Describes a known cause in a sentence, with the name that flags and `expect.allow` take.
fn known_cause(name: &str) -> String {
    match CauseKind::named(name) {
        Some(cause) => format!("{} ({name}).", cause.title().trim_end_matches('.')),
        None => format!("{name}."),
    }
}

impl FailureGroup {
    /// Says what went wrong in how many of all `runs`, and gives the run that is explained as an example.
    pub fn happened(&self, runs: u64) -> String {
        let failure = self.shrunk.as_ref().map_or(&self.failure, |saved| &saved.failure);
        let lead = format!("In {} of {}, {}.", self.runs, counted(runs, "run"), failure.in_words());

        let example = match self.finding().0 {
            Some(finding) if !finding.happened.is_empty() => &finding.happened,
            Some(finding) if !finding.why.is_empty() => return lead,
            _ => &self.evidence,
        };
        if let Some(rest) = example.to_lowercase().strip_prefix(&failure.in_words().to_lowercase())
            && let Some(rest) = example.get(example.len().saturating_sub(rest.len())..)
        {
            // The example only adds a detail.
            return format!("{}{}.", lead.trim_end_matches('.'), rest.trim_end_matches('.'));
        }
        let which = if self.shrunk.is_some() { "The smallest run that shows it" } else { "One of them" };
        format!("{lead} {which}: {}.", example.trim_end_matches('.'))
    }

    /// Returns the explanation of one of its runs, if there is one, and the command of that run.
    pub fn finding(&self) -> (Option<&Finding>, &str) {
        match (&self.shrunk, &self.example) {
            (Some(saved), _) => (Some(&saved.finding), &saved.repeat),
            (None, Some(example)) => (Some(&example.finding), &example.repeat),
            (None, None) => (None, &self.repeat),
        }
    }

    /// Names the failure with its settings and runs.
    pub fn title(&self) -> String {
        format!("{}: {}, first seed {}", self.kind(), counted(self.runs, "run"), self.seeds[0])
    }

    /// Names the failure with its settings.
    pub(super) fn kind(&self) -> String {
        let failure = self.shrunk.as_ref().map_or(&self.failure, |saved| &saved.failure);
        let settings = trial_explain::list(self.settings.iter().cloned());
        let with = if settings.is_empty() { "" } else { ", with " };
        format!("{failure}{with}{settings}")
    }
}
