//! Compares explanations with their snapshots.

use std::fmt::Debug;

use expect_test::expect_file;
use trial_explain::LookupError;
use trial_node::Time;
use trial_run_record::{Chain, Explanation, Trouble};

/// The explanations of several cases.
#[derive(Default)]
pub struct Table {
    causes: String,
    wording: String,
    /// The chains whose sentences the current case has already.
    told: Vec<Chain>,
}

impl Table {
    /// Starts the next case.
    pub fn case(&mut self, title: &str) {
        self.causes += &format!("# {title}\n");
        self.wording += &format!("# {title}\n");
        self.told.clear();
    }

    /// Adds the answer to a question of the current case.
    pub fn answer(&mut self, question: &str, answer: Result<Explanation, LookupError>) {
        let explanation = match answer {
            Ok(explanation) => explanation,
            Err(error) => {
                self.causes += &format!("{question}: refused\n");
                self.wording += &format!("{question}: {error}\n");
                return;
            }
        };

        if explanation.chains.is_empty() {
            self.causes += &format!("{question}: nothing\n");
        }
        for chain in explanation.outside.iter().chain(&explanation.chains) {
            assert_causes_came_first(chain, &explanation);
            self.causes += &format!("{question}: {}\n", suspects(chain));
            self.tell(question, chain);
        }
    }

    fn tell(&mut self, question: &str, chain: &Chain) {
        if self.told.iter().any(|told| told.headline == chain.headline && told.steps == chain.steps) {
            return;
        }

        self.wording += &format!("{question}: {}\n", chain.headline);
        for step in &chain.steps {
            self.wording += &format!("  {:>6} {}\n", step.at_ns / 1_000_000, step.what);
        }
        self.told.push(chain.clone());
    }

    /// Adds sentences that are not part of a chain's own text.
    pub fn remark(&mut self, text: &str) {
        self.wording += &format!("{text}\n");
    }

    /// Adds data that is not part of a chain's row.
    pub fn fact(&mut self, text: &str) {
        self.causes += &format!("{text}\n");
    }

    /// Compares the causes, and then the wording.
    pub fn check(self, name: &str) {
        let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/explain");
        expect_file![format!("{folder}/causes/{name}.txt")].assert_eq(&self.causes);
        expect_file![format!("{folder}/wording/{name}.txt")].assert_eq(&self.wording);
    }
}

fn assert_causes_came_first(chain: &Chain, explanation: &Explanation) {
    for number in &chain.faults {
        let fault = explanation.faults.iter().find(|fault| fault.number == *number);
        assert!(chain.harm.is_empty() || fault.is_some_and(|fault| fault.in_chain), "{chain:?}");
    }
    for record in &chain.records {
        assert!(Some(record.sent_ns) <= chain.began_ns, "{chain:?}");
    }
}

/// Lists all that a chain claims, without any sentence.
fn suspects(chain: &Chain) -> String {
    let mut row = vec![chain.trouble.as_ref().map_or("story".to_owned(), trouble)];
    if let Some(began) = chain.began_ns {
        row.push(format!("by {}", Time(began).in_words()));
    }

    let named = chain.blames.iter().filter_map(|blame| blame.suspect.clone());
    let others = Vec::from_iter(named.filter(|name| !chain.settings.contains(name)));
    column(&mut row, "faults", &chain.faults);
    column(&mut row, "settings", &chain.settings);
    column(&mut row, "others", &others);
    column(&mut row, "clients", &chain.clients);
    column(&mut row, "bugs", &chain.kafka_faults);
    column(&mut row, "records", &Vec::from_iter(chain.records.iter().map(|record| record.id())));
    column(&mut row, "explains", &chain.explains);
    column(&mut row, "not in", &chain.apart_from.places);
    let periods = chain.apart_from.periods.iter().map(|(from, to)| period(*from, *to));
    column(&mut row, "not during", &Vec::from_iter(periods));

    let reasons = chain.blames.iter().filter(|blame| blame.suspect.is_none()).count();
    if reasons > 0 {
        row.push(format!("reasons {reasons}"));
    }
    if chain.expectations.len() > 1 {
        row.push(format!("expectations {}", chain.expectations.len()));
    }
    if chain.error.is_some() {
        row.push("error".to_owned());
    }
    if !chain.complete {
        row.push("incomplete".to_owned());
    }
    row.join(" | ")
}

fn column(row: &mut Vec<String>, name: &str, values: &[impl Debug]) {
    if !values.is_empty() {
        row.push(format!("{name} {values:?}").replace('"', ""));
    }
}

fn trouble(trouble: &Trouble) -> String {
    match trouble {
        Trouble::Violation { property, .. } => format!("violation of {property}"),
        Trouble::Unmet { .. } => "unmet".to_owned(),
        Trouble::Outage { name, partition, from_ns, to_ns, .. } => {
            format!("outage of {} {}", partition.as_ref().unwrap_or(name), period(*from_ns, *to_ns))
        }
        Trouble::Stall { group, from_ns, to_ns } => format!("stall of {group} {}", period(*from_ns, *to_ns)),
        Trouble::SlowWrite { partition, from_ns, to_ns } => {
            format!("slow write to {partition} {}", period(*from_ns, *to_ns))
        }
        Trouble::Lag { group } => format!("lag of {group}"),
        Trouble::Mishandled { how, by } => format!("{how:?} by {by}"),
        other => format!("{other:?}"),
    }
}

fn period(from_ns: u64, to_ns: u64) -> String {
    format!("{}..{} ms", from_ns / 1_000_000, to_ns / 1_000_000)
}
