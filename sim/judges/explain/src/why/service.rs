//! Explains the records that a service mishandled, from the suspects that the service itself names.

use trial_node::{Offset, Time};
use trial_run_record::{
    Account, ClientPeriod, Expectation, Mishandled, Mishandling, ShareGroupRecord, SuspectInput,
    SuspectRecord, Trouble, ViolationRecord,
};
use trial_text::format::counted;

use super::facts::pick;
use super::finding::Damage;
use super::inquiry::Inquiry;
use crate::describe::when;
use crate::{Fact, Injection};

impl Inquiry<'_> {
    /// Explains one entry of the run record, and returns the harm as a clause.
    pub(super) fn mishandling(&mut self, entry: &Mishandled) -> String {
        let Mishandled { how, by, .. } = entry;
        let first = Time(entry.first_ns);
        self.is_about(Trouble::Mishandled { how: *how, by: by.clone() });
        self.explains(Damage::Mishandled { how: *how, by: by.clone() });
        self.began_by(first);

        if let Some(input) = &entry.input {
            self.suspect_input(input, first);
        }
        if let Some(period) = &entry.interrupted {
            self.interrupted_work(period);
        }
        for suspect in &entry.settings {
            self.blame(suspect.setting.clone(), &suspect.effect);
        }
        if let Some(example) = &entry.example {
            self.say(first, format!("by {}, {example}", when(first)));
        }

        if *how == Mishandling::Repeated {
            // Locks last a minute at most, so an earlier fault cannot have cost one.
            let window = super::facts::before(first, trial_node::Span::from_secs(60));
            self.tell_faults(&|it| it.overlaps(window, first));
        }

        if let Some(error) = &entry.fatal_error {
            self.say(first, format!("{by} stopped with this error: {error}"));
            if entry.input.is_none() {
                self.reason(format!("of this error: {error}"));
            }
            return format!("{by} failed");
        }
        if *how == Mishandling::Late && entry.input.is_none() {
            self.reason("records came further out of order than the grace period allows".to_owned());
        }

        let mut share_groups = self.facts.record.share_groups.iter();
        if let Some(figures) = share_groups.find(|it| ShareGroupRecord::name_of(&it.group) == *by) {
            return self.share_mishandling(figures, *how);
        }

        match how {
            Mishandling::Late => format!("{by} dropped {} as late", counted(entry.count, "record")),
            Mishandling::Dropped => format!("{by} dropped {}", counted(entry.count, "record")),
            Mishandling::Surplus => format!("{by} wrote {}", counted(entry.count, "surplus record")),
            Mishandling::Repeated => format!("{by} delivered records again {}", counted(entry.count, "time")),
            Mishandling::Failed => format!("{by} failed on {}", counted(entry.count, "record")),
        }
    }

    /// Tells a service's own account of a violation, if it has one. Returns the harm as a clause.
    pub(super) fn account_of(&mut self, violation: &ViolationRecord) -> Option<String> {
        let facts = self.facts;
        let mut accounts = facts.record.accounts.iter();
        let account = accounts.find(|it| it.property == violation.property && it.at_ns == violation.at_ns)?;
        self.tell_account(account);
        Some(violation.facts.harm.clone())
    }

    /// Tells a service's own account of an expectation that is not met, if it has one. Returns the harm as a clause.
    pub(super) fn account_of_unmet(&mut self, unmet: &Expectation) -> Option<String> {
        let Expectation { id, what, .. } = unmet;
        let facts = self.facts;
        self.tell_account(facts.record.accounts.iter().find(|it| it.expectation.as_ref() == Some(id))?);
        Some(format!("the expectation \"{what}\" was not met"))
    }

    /// Blames the settings that a stage has named.
    pub(super) fn blame_weaknesses(&mut self, settings: &[String]) {
        let weaknesses = self.facts.record.promise.iter().flat_map(|promise| &promise.weaknesses);
        for weakness in weaknesses.filter(|it| settings.contains(&it.setting)) {
            self.blame(weakness.setting.clone(), &weakness.effect);
        }
    }

    fn tell_account(&mut self, account: &Account) {
        let facts = self.facts;
        for step in &account.steps {
            self.say(Time(step.at_ns), &step.what);
        }
        for suspect in &account.settings {
            self.blame(suspect.setting.clone(), &suspect.effect);
        }
        for period in &account.hindered {
            let Some(host) = facts.host_named(&period.host) else { continue };
            let touches = |it: &Injection| {
                it.hosts.contains(&host) || it.links.iter().any(|(a, b)| [*a, *b].contains(&host))
            };
            self.tell_faults(&|it| touches(it) && it.overlaps(Time(period.from_ns), Time(period.to_ns)));
        }
    }

    /// Blames an input that a service had processed by `until`, with its producer's id if a workload sent it.
    pub(super) fn suspect_input(&mut self, input: &SuspectInput, until: Time) {
        let facts = self.facts;
        let roster = self.roster;
        let offset = Offset(input.offset);
        let place = format!("{} offset {offset}, {}", input.partition, input.marks);

        let written = roster.find_partition(&input.partition).ok().and_then(|partition| {
            let mut appends = facts.appends(partition);
            let (event, append) =
                appends.rfind(|(event, it)| event.at <= until && it.offsets.contains(offset))?;
            Some((event, facts.acknowledged_as(partition, append, offset)))
        });
        let Some((appended, Some((host, id)))) = written else {
            if let Some((appended, _)) = written {
                self.tell(appended);
            }
            return self.reason(format!(
                "the record at {} offset {offset} ({}) {}",
                input.partition, input.marks, input.effect
            ));
        };

        let producer = roster.host(host);
        let what = format!("{id} ({place})");
        self.say(appended.at, format!("at {}, {producer} wrote {what}", when(appended.at)));
        let record = SuspectRecord {
            host: producer.to_owned(),
            producer: id.producer,
            number: id.first,
            sent_ns: id.intended.0,
            what,
        };
        self.blame_record(record, &input.effect);

        // A client with a wrong clock or format writes more such records, so leaving out one would change nothing.
        let own = facts.during(Time::ZERO, Time::MAX).filter(|event| event.host == host);
        if pick!(own, Fact::Acked(_, records, _) => records.count)
            .map(|(_, count)| u64::from(count))
            .sum::<u64>()
            > 1
        {
            self.blame_client(host, format!("{producer} wrote it so"));
        }
    }

    /// Explains what took a task from a process before it had committed its work.
    fn interrupted_work(&mut self, period: &ClientPeriod) {
        let facts = self.facts;
        let roster = self.roster;
        let Some(host) = facts.host_named(&period.host) else { return };
        let from = Time(period.from_ns);
        let to = Time(period.to_ns);

        let mut own = facts.rare(to).filter(|event| event.host == host && event.at >= from);
        let end = own.find(|event| {
            matches!(&event.fact, Fact::Process(it) if it.is_down())
                || matches!(event.fact, Fact::Tasks(None, _))
        });
        let at = end.map_or(to, |end| end.at);

        let cause = self.obstacle(host, host, from, at);
        let cause =
            cause.or_else(|| roster.servers().find_map(|server| self.obstacle(server, host, from, at)));
        self.because(at, &format!("{} lost a task before it had committed its work", period.host), cause);
    }
}
