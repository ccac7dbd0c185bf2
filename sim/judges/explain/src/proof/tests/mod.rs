//! Tests of proofs, in made-up systems whose true causes are known.
//!
//! A [`Table`] has two snapshots. `causes/` has whole sets of suspects, causes and fixes as data, and `wording/` has
//! their sentences.

mod made_up;
mod measures;
mod planted;
mod proofs;
mod suspects;

use expect_test::expect_file;
use trial_node::{DecisionEffect, Pending, Property, Symptom};
use trial_run_record::{
    Blame, DecidedSetting, Expectation, ExpectationId, FaultSpan, FaultWeight, GroupLag, LagBound, LagSample,
    Outage, OutageKind, RunEdit, Subject, Trouble, ViolationFacts, ViolationRecord,
};

use super::*;
pub(super) use made_up::SCENARIO;

const SECOND: u64 = 1_000_000_000;

#[derive(Default)]
pub(super) struct Table {
    causes: String,
    wording: String,
}

impl Table {
    pub(super) fn case(&mut self, title: &str) {
        self.fact(format!("# {title}"));
        self.words(format!("# {title}"));
    }

    fn fact(&mut self, line: String) {
        self.causes += &format!("{}\n", line.trim_end());
    }

    fn words(&mut self, line: String) {
        self.wording += &format!("{}\n", line.trim_end());
    }

    pub(super) fn check(self, name: &str) {
        let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/src/proof/tests");
        expect_file![format!("{folder}/causes/{name}.txt")].assert_eq(&self.causes);
        if self.wording.lines().any(|line| !line.starts_with('#')) {
            expect_file![format!("{folder}/wording/{name}.txt")].assert_eq(&self.wording);
        }
    }
}

pub(super) fn read(text: &str) -> Scenario {
    trial_scenarios::Services::default().read("s.toml", text).unwrap()
}

/// Lists the parts of an edit as flags would have them.
fn parts(edit: &RunEdit) -> Vec<String> {
    let set = edit.set.iter().map(ToString::to_string);
    let faults = edit.without_faults.iter().map(|number| format!("-fault.{number}"));
    set.chain(faults).chain(edit.fix_bugs.iter().map(|bug| format!("-{bug}"))).collect()
}

fn text(edit: &RunEdit) -> String {
    parts(edit).join(" ")
}

fn edited<T>(mut value: T, edit: impl FnOnce(&mut T)) -> T {
    edit(&mut value);
    value
}

pub(super) fn chain(trouble: Trouble) -> Chain {
    Chain {
        harm: "It went wrong".to_owned(),
        trouble: Some(trouble),
        began_ns: Some(25 * SECOND),
        ..Chain::default()
    }
}

fn blame(chain: &mut Chain, suspect: &str) {
    if suspect.contains('=') {
        chain.settings.push(suspect.to_owned());
    }
    chain.blames.push(Blame { suspect: Some(suspect.to_owned()), clause: format!("{suspect} allowed it") });
}

/// Notes a decision such as `linger.ms=5`.
fn decide(chain: &mut Chain, setting: &str, other: &str, effect: DecisionEffect, clients: &[&str]) {
    let (name, value) = setting.split_once('=').unwrap();
    chain.decided.push(DecidedSetting {
        name: name.to_owned(),
        value: value.to_owned(),
        other: other.to_owned(),
        effect,
        clients: clients.iter().map(|client| (*client).to_owned()).collect(),
    });
}

fn fault(from_s: u64, to_s: u64, hosts: &[&str]) -> FaultSpan {
    FaultSpan {
        from_ns: from_s * SECOND,
        to_ns: to_s * SECOND,
        hosts: hosts.iter().map(|host| (*host).to_owned()).collect(),
        what: format!("stop {}", hosts.join(" ")),
        had_no_effect: false,
    }
}

/// Gives each fault of a run a number of its own.
fn weights(record: &RunRecord) -> Vec<FaultWeight> {
    let weight = |(index, span): (usize, &FaultSpan)| FaultWeight {
        number: index + 1,
        spans: vec![index],
        what: format!("{} died", span.hosts.join(", ")),
        ..FaultWeight::default()
    };
    record.timeline.faults.iter().enumerate().map(weight).collect()
}

fn outage(from_s: u64, to_s: u64) -> Outage {
    Outage {
        kind: OutageKind::Topic,
        name: "orders".to_owned(),
        partitions: vec!["orders-0".to_owned()],
        from_ns: from_s * SECOND,
        to_ns: Some(to_s * SECOND),
        reasons: Vec::new(),
        faults: Vec::new(),
        unnoticed: false,
    }
}

fn outage_trouble(from_s: u64, to_s: u64) -> Trouble {
    let Outage { kind, name, from_ns, .. } = outage(from_s, to_s);
    Trouble::Outage { kind, name, partition: None, from_ns, to_ns: to_s * SECOND }
}

fn unavailable(from_s: u64, to_s: u64) -> trial_run_record::Unavailability {
    trial_run_record::Unavailability {
        partition: "orders-0".to_owned(),
        fault: String::new(),
        reason: String::new(),
        from_ns: from_s * SECOND,
        to_ns: Some(to_s * SECOND),
    }
}

fn bound_id(limit: u64) -> ExpectationId {
    ExpectationId::key("max").bounded(limit)
}

fn bound(subject: Subject, limit: u64, met: bool) -> Expectation {
    Expectation {
        id: bound_id(limit),
        what: "the bound".to_owned(),
        met,
        found: "too much".to_owned(),
        subject,
    }
}

fn unmet(limit: u64) -> Chain {
    Chain { expectations: vec![bound_id(limit)], ..chain(Trouble::Unmet { what: "the bound".to_owned() }) }
}

fn violation(property: Property, symptom: Option<Symptom>) -> ViolationRecord {
    ViolationRecord {
        property: property.to_string(),
        at_ns: 0,
        evidence: Vec::new(),
        trace: Vec::new(),
        expected: false,
        cause: None,
        facts: ViolationFacts::new(property, symptom.map(|symptom| Pending::new(symptom, "it is stuck"))),
    }
}

fn violated(property: Property) -> Chain {
    Chain {
        explains: vec![property.to_string()],
        ..chain(Trouble::Violation { property: property.to_string() })
    }
}

/// Describes a group that gets 100 records a second from 5 s on, and whose lag peaks at 25 s.
fn lag(group: &str, peak: u64) -> GroupLag {
    let sample = |(at_s, records): (u64, u64)| LagSample {
        at_ns: at_s * SECOND,
        records,
        wait_ns: records * SECOND / 100,
        written: at_s.saturating_sub(5) * 100,
    };
    GroupLag {
        group: group.to_owned(),
        name: format!("group {group}"),
        topics: vec!["orders".to_owned()],
        bound: LagBound::Records(100),
        expected: false,
        samples: [(0, 0), (5, 0), (10, 0), (15, 0), (25, peak)].map(sample).to_vec(),
        partitions: vec![("orders-0".to_owned(), 0), ("orders-1".to_owned(), 0)],
        changes: Vec::new(),
    }
}
