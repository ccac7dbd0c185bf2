//! Explains the tiny runs in `runs/`, and asks each of them every kind of question.

use serde::Deserialize;
use trial_explain::{Recording, WhyQuestion, answer};
use trial_node::{Span, Time};
use trial_run_record::{Mishandling, RunRecord};
use trial_runner::{Detail, ReadScenario, Run, RunOptions};
use trial_scenarios::{Scenario, catalog};

use crate::table::Table;

/// Short timers and small internal topics, so that a run needs few events.
const QUICK: [&str; 6] = [
    "broker.session.timeout.ms=2000",
    "broker.heartbeat.interval.ms=500",
    "replica.lag.time.max.ms=4000",
    "group.initial.rebalance.delay.ms=0",
    "offsets.topic.num.partitions=1",
    "transaction.state.log.num.partitions=1",
];

#[derive(Deserialize)]
struct Cases {
    case: Vec<Case>,
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Case {
    title: String,
    /// The text of a scenario, which gets [`QUICK`].
    scenario: String,
    /// The name of a scenario in the catalog, in place of a text.
    catalog: Option<String>,
    set: Vec<String>,
    /// The records to follow.
    records: Vec<String>,
    /// The times at which to ask about outages and slow writes.
    at_ms: Vec<u64>,
}

impl Case {
    fn scenario(&self) -> Scenario {
        let listed = catalog::FILES.iter().find(|(name, _)| Some(*name) == self.catalog.as_deref());
        let (text, quick) = match listed {
            Some((_, text)) => (*text, &[][..]),
            None => (self.scenario.as_str(), &QUICK[..]),
        };

        let settings = quick.iter().copied().chain(self.set.iter().map(String::as_str));
        let settings = Vec::from_iter(settings.map(|setting| setting.parse().unwrap()));
        Scenario::from_toml(&self.title, text).unwrap().with_settings(&settings).unwrap()
    }

    fn questions(&self) -> Vec<(String, WhyQuestion)> {
        let general = [
            ("lost", WhyQuestion::Lost),
            ("duplicated", WhyQuestion::Duplicated),
            ("out of order", WhyQuestion::OutOfOrder),
            ("failed", WhyQuestion::Mishandled(Mishandling::Failed)),
            ("dropped", WhyQuestion::Mishandled(Mishandling::Dropped)),
            ("outage", WhyQuestion::Outage { partition: None, at: None }),
            ("slow", WhyQuestion::Slow { partition: None, at: None }),
            ("stall", WhyQuestion::Stall(None)),
        ];
        let mut questions = Vec::from_iter(general.map(|(name, question)| (name.to_owned(), question)));

        for record in &self.records {
            questions.push((record.clone(), WhyQuestion::Record(record.clone())));
        }
        for millis in &self.at_ms {
            let at = Some(Time::ZERO + Span::from_millis(*millis));
            questions.push((format!("outage at {millis}"), WhyQuestion::Outage { partition: None, at }));
            questions.push((format!("slow at {millis}"), WhyQuestion::Slow { partition: None, at }));
        }
        questions
    }
}

pub fn simulate(scenario: Scenario) -> (Recording, RunRecord) {
    let options = RunOptions { detail: Detail::Full, seed: 1, ..RunOptions::default() };
    let finished = Run::new(scenario, options).unwrap().finish(&mut |_| {}).unwrap();
    (finished.recording.unwrap(), finished.record)
}

fn check(name: &str) {
    let path = format!("{}/tests/explain/runs/{name}.toml", env!("CARGO_MANIFEST_DIR"));
    let cases: Cases = toml::from_str(&std::fs::read_to_string(path).unwrap()).unwrap();
    let scenarios = Vec::from_iter(cases.case.iter().map(Case::scenario));

    let mut table = Table::default();
    for (case, scenario) in cases.case.iter().zip(scenarios) {
        let (recording, record) = simulate(scenario);
        table.case(&case.title);
        table.answer("run", Ok(record.why.clone().unwrap()));

        for (label, question) in case.questions() {
            let answer = answer(&recording, &record, &question);
            let is_empty =
                answer.as_ref().is_ok_and(|why| why.chains.iter().all(|chain| chain.steps.is_empty()));
            if !is_empty {
                table.answer(&label, answer);
            }
        }
    }
    table.check(&format!("simulated-{name}"));
}

#[test]
fn writes() {
    check("writes");
}

#[test]
fn waits() {
    check("waits");
}

#[test]
fn groups() {
    check("groups");
}

#[test]
fn recovery() {
    check("recovery");
}
