//! Puts a campaign's totals into words, for the terminal and for its page.

use trial_reports::promise::PromiseRecord;
use trial_text::format::{counted, listed};

use super::{AllowedHarm, BuildRuns, CampaignSummary, FailureGroup, Margin, WorstCase};

/// One fact about a campaign.
pub struct Total<'a> {
    /// A word or two.
    pub label: &'static str,
    /// The fact.
    pub text: String,
    /// The command of a run that shows it.
    pub repeat: Option<&'a str>,
}

pub(super) fn total<'a>(label: &'static str, text: String, repeat: Option<&'a String>) -> Total<'a> {
    Total { label, text, repeat: repeat.map(String::as_str) }
}

impl CampaignSummary {
    /// Continues the verdict, as in `(20 runs, 0 failed), with reservations`.
    pub fn extent(&self) -> String {
        let bugs = PromiseRecord::broken_by(&Vec::from_iter(self.evidence.kafka_bugs.keys().cloned()));
        let reserved = match self.passed_with_reservations {
            0 => (!self.reservations.is_empty()).then(|| "with reservations".to_owned()),
            runs => Some(format!("with reservations in {}", counted(runs, "run"))),
        };
        let brokers = self.real.as_ref().map(|it| format!("on {} ", it.software)).unwrap_or_default();
        let counts = format!("{brokers}({}, {} failed)", counted(self.runs, "run"), self.failed);
        Vec::from_iter([counts].into_iter().chain(bugs.filter(|_| self.passed())).chain(reserved)).join(", ")
    }

    /// Lists all facts but the failures.
    pub fn totals(&self) -> Vec<Total<'_>> {
        let mut totals =
            Vec::from_iter(self.reservations.iter().map(|it| total("RESERVATION", it.what.clone(), None)));
        totals.extend(self.gaps.iter().map(|gap| total("INCOMPLETE", gap.clone(), None)));
        totals.extend(self.real.iter().flat_map(|real| real.totals(self)));
        self.add_evidence(&mut totals);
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
                          add your promise at the top of the file:\n  promise = \"at-least-once\"\n  survive = \"broker\"";
            totals.push(total("hint", advice.to_owned(), None));
        }
        totals
    }

    fn add_evidence<'a>(&'a self, totals: &mut Vec<Total<'a>>) {
        let evidence = &self.evidence;
        if let Some(promise) = &evidence.promise {
            let aimed = evidence.aimed.len() as u64;
            let runs =
                format!("{} and {}", counted(aimed, "aimed run"), counted(self.runs - aimed, "other run"));
            totals.push(total("promise", promise.clone(), None));
            totals.extend(evidence.not_checked.clone().map(|limit| total("not checked", limit, None)));
            totals.push(total("tried", format!("{} in {runs}", counted(evidence.faults, "fault")), None));
        }

        for Margin { name, runs, found, .. } in &self.weakened {
            let missed = || {
                if *runs == 0 {
                    return "not tried, because other settings rule it out".to_owned();
                }
                format!(
                    "NOT caught in {}. That does not make it safe: the aimed faults may have missed,\n\
                     or the load may be too light to show the damage",
                    counted(*runs, "run")
                )
            };
            let outcome = found.as_ref().map_or_else(missed, |found| format!("caught ({found})"));
            totals.push(total("weakened", format!("{name}: {outcome}"), None));
        }
        for Margin { name, runs, found, repeat } in &self.beyond {
            let outcome = found.as_ref().map_or_else(
                || format!("the promise holds in {}", counted(*runs, "run")),
                |it| format!("the promise breaks ({it})"),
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
            totals.push(total(
                "recovery",
                format!(
                    "at worst {}{}",
                    worst.recovery.in_words(),
                    if self.failed > 0 { ", in the runs that passed" } else { "" }
                ),
                Some(&worst.repeat),
            ));
        }
    }

    fn add_allowed<'a>(&'a self, totals: &mut Vec<Total<'a>>) {
        let evidence = &self.evidence;
        for (bug, AllowedHarm { runs, repeat, .. }) in &evidence.kafka_bugs {
            let text = format!(
                "{bug} broke the promise in {}; --fail-on-kafka-bugs counts that as a failure",
                counted(*runs, "run")
            );
            totals.push(total("Kafka's bug", text, Some(repeat)));
        }
        let tolerated = self.tolerated.iter().filter(|(cause, _)| !evidence.kafka_bugs.contains_key(*cause));
        let tolerated =
            Vec::from_iter(tolerated.map(|(cause, runs)| format!("{cause} in {}", counted(*runs, "run"))));
        if !tolerated.is_empty() {
            let text = format!(
                "Kafka's known {} {}.\nNo run failed for that reason, because none had damage that the scenario forbids.",
                if tolerated.len() == 1 { "problem" } else { "problems" },
                listed(&tolerated, usize::MAX)
            );
            totals.push(total("came up", text, None));
        }

        if self.passed_with_loss > 0 {
            let runs = counted(self.passed_with_loss, "run");
            totals.push(total(
                "allowed",
                format!("{runs} lost acknowledged records; set [expect] lost_max = 0 to fail on that"),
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
        for AllowedHarm { runs, example, repeat } in self.allowed.iter().chain(evidence.harms.values()) {
            totals.push(total(
                "allowed",
                format!("in {}, such as: {example}", counted(*runs, "run")),
                Some(repeat),
            ));
        }
        totals.extend(evidence.kinder_defaults.iter().map(|it| total("default", it.clone(), None)));
    }
}

impl FailureGroup {
    /// Names the failure with its settings and runs.
    pub fn title(&self) -> String {
        let failure = self.shrunk.as_ref().map_or(&self.failure, |saved| &saved.failure);
        let settings = trial_explain::list(self.settings.iter().cloned());
        let with = if settings.is_empty() { "" } else { ", with " };
        format!("{failure}{with}{settings}: {}, first seed {}", counted(self.runs, "run"), self.seeds[0])
    }
}
