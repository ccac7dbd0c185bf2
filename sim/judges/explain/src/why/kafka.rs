//! Names the known faults of Apache Kafka that struck.

use trial_node::{KafkaFault, Time};
use trial_run_record::CauseRecord;
use trial_sorted::SortedSet;

use super::facts::{Facts, pick};
use super::finding::Finding;
use super::inquiry::Inquiry;
use crate::describe::when;
use crate::{Event, Fact, HostIndex, TextFact};

impl<'a> Facts<'a> {
    /// Reports the first strike of each fault that none of `chains` blames.
    pub(super) fn other_kafka_faults(&'a self, chains: &[Finding]) -> Vec<Finding> {
        let mut seen = SortedSet::new();
        let struck =
            pick!(self.rare(Time::MAX), Fact::KafkaFault(_, note) if seen.insert(&note.kind) => &**note);
        let others =
            struck.filter(|(_, note)| !chains.iter().any(|chain| chain.kafka_faults.contains(&note.kind)));
        let report = |(event, note): (&Event, &TextFact)| {
            let mut inquiry = Inquiry::new(self);
            inquiry.tell(event);
            inquiry.circumstances(event.at);
            inquiry.report(&format!("{}, which occurred at {}", known_fault(note), when(event.at)))
        };
        others.map(report).collect()
    }
}

impl Inquiry<'_> {
    /// Names a fault as a root cause.
    pub(super) fn kafka_fault(&mut self, event: &Event, note: &TextFact) {
        if !self.is_in_time(event.at) {
            return self.tell(event);
        }
        self.blame_kafka(&note.kind, known_fault(note));
        self.tell(event);
        self.circumstances(event.at);
    }

    /// Names a flaw of Kafka's protocol as a root cause. Only the checkers see those, so no event has it.
    pub(super) fn kafka_flaw(&mut self, flaw: &CauseRecord) {
        let at = Time(flaw.at_ns);
        let title = flaw.title.trim_end_matches('.');
        self.blame_kafka(&flaw.name, format!("Kafka has the known design flaw {} (\"{title}\")", flaw.name));
        if let Some(facts) = flaw.evidence.first() {
            self.say(at, facts);
        }
        self.circumstances(at);
    }

    /// Blames the first fault that struck a host in a period.
    pub(super) fn kafka_faults_at(&mut self, host: HostIndex, from: Time, to: Time) {
        self.kafka_faults_where(&|event| event.host == host, from, to);
    }

    /// Blames the first fault in a period that meets a condition.
    pub(super) fn kafka_faults_where(&mut self, condition: &dyn Fn(&Event) -> bool, from: Time, to: Time) {
        let facts = self.facts;
        let mut struck = pick!(facts.rare(to), Fact::KafkaFault(_, note) => note);
        if let Some((event, note)) = struck.find(|(event, _)| event.at >= from && condition(event)) {
            self.kafka_fault(event, note);
        }
    }
}

fn known_fault(note: &TextFact) -> String {
    let title = note.kind.parse().map(KafkaFault::title).unwrap_or_default().trim_end_matches('.');
    format!("Apache Kafka has the known bug {} (\"{title}\")", note.kind)
}
