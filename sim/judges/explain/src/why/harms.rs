//! Gives each harm that a run's summary shows a chain, even if no rule can trace it.

use trial_node::Span;
use trial_run_record::{Mishandling, Trouble};
use trial_text::format::counted;

use super::facts::Facts;
use super::finding::{Damage, Finding};
use super::inquiry::Inquiry;

/// A write that takes longer than this, apart from lingering, is worth an explanation.
const SLOW_WRITE: Span = Span::from_secs(1);

impl<'a> Facts<'a> {
    /// Explains one case of each harm and the faults of Kafka that struck, gravest first.
    pub(super) fn all_harms(&'a self) -> Vec<Finding> {
        let record = self.record;
        let mut chains = Vec::from_iter(
            [self.lost(), self.unread(), self.duplicated(), self.reordered(), self.any_failure()]
                .into_iter()
                .flatten(),
        );
        chains.extend(
            record.mishandled.iter().filter_map(|entry| self.chain(|it| Some(it.mishandling(entry)))),
        );

        chains.extend(self.longest_outage(record, None, None));
        chains.extend(self.other_kafka_faults(&chains));

        chains.extend(self.read_again_chain());

        let waits = [self.longest_stall(None).map(|(_, chain)| chain), self.very_slow_write()];
        chains.extend(waits.into_iter().flatten().filter(|chain| !self.is_part_of_outage(chain)));
        chains
    }

    /// Returns true if a chain is about a wait during the longest outage, which has a chain of its own.
    fn is_part_of_outage(&self, chain: &Finding) -> bool {
        let Some(Trouble::Stall { from_ns, to_ns, .. } | Trouble::SlowWrite { from_ns, to_ns, .. }) =
            chain.trouble
        else {
            return false;
        };
        self.record
            .longest_outage()
            .is_some_and(|it| it.from_ns < to_ns && it.to_ns.is_none_or(|end| from_ns < end))
    }

    pub(super) fn lost(&'a self) -> Option<Finding> {
        let record = self.record;
        let count = record.lost_records + record.pipelines.iter().map(|it| it.lost).sum::<u64>();
        self.or_untraced(self.any_loss(record), Trouble::Lost, count, "lost")
    }

    /// Tells of the records that readers never got. The settings that decided it say so themselves.
    pub(super) fn unread(&'a self) -> Option<Finding> {
        let count = Some(self.record.unread_records()).filter(|count| *count > 0)?;
        let mut inquiry = Inquiry::new(self);
        inquiry.is_about(Trouble::Unread);
        inquiry.explains(Damage::Unread);
        for note in self.record.notes.iter().filter(|note| note.unread) {
            inquiry.say(self.roster.end, &note.what);
        }

        let harm = format!("{} went unread", counted(count, "record"));
        let mut finding = inquiry.report(&harm);
        finding.harm = harm;
        Some(finding)
    }

    pub(super) fn reordered(&'a self) -> Option<Finding> {
        let count = self.record.out_of_order_records;
        self.or_untraced(self.any_reordering(), Trouble::OutOfOrder, count, "written out of order")
    }

    pub(super) fn read_again_chain(&'a self) -> Option<Finding> {
        let traced = self.groups().into_iter().find_map(|group| self.any_read_again(group));
        self.or_untraced(traced, Trouble::ReadAgain, self.record.read_again_records, "read again")
    }

    /// Explains the records that consumers read again, and those that share groups delivered again.
    pub(super) fn repeats(&'a self) -> impl Iterator<Item = Finding> {
        self.read_again_chain().into_iter().chain(self.mishandled(Mishandling::Repeated))
    }

    /// Says that no record was read again, as far as Trial has looked.
    pub(super) fn no_repeats(&self) -> String {
        let mut unseen = self.other_groups();
        unseen.retain(|id| self.record.share_groups.iter().all(|it| it.group != *id));
        match crate::list(unseen.into_iter().map(str::to_owned)) {
            ids if ids.is_empty() => "no record was read again".to_owned(),
            ids => format!(
                "no record was read again by a consumer or worker; the reads of {ids} are not counted here"
            ),
        }
    }

    pub(super) fn duplicated(&'a self) -> Option<Finding> {
        let record = self.record;
        let count = record.duplicated_records + record.pipelines.iter().map(|it| it.duplicated).sum::<u64>();
        self.or_untraced(self.any_duplicate(record), Trouble::Duplicated, count, "duplicated")
    }

    /// Explains the records that people may mean by a word, whether services or clients mishandled them.
    pub(super) fn harmed(&'a self, how: Mishandling) -> Vec<Finding> {
        let others = match how {
            Mishandling::Late | Mishandling::Repeated => Vec::new(),
            Mishandling::Dropped => {
                let losing = self.record.pipelines.iter().filter(|it| it.lost > 0);
                let of_pipelines = losing.filter_map(|it| self.any_dropped(&it.group));
                let skipped = self.mishandled(Mishandling::Late).chain(self.mishandled(Mishandling::Failed));
                skipped.chain(of_pipelines).collect()
            }
            Mishandling::Surplus => Vec::from_iter(self.duplicated()),
            Mishandling::Failed => Vec::from_iter(self.any_failure()),
        };
        self.mishandled(how).chain(others).collect()
    }

    /// Explains the records that services mishandled in one way.
    pub(super) fn mishandled(&'a self, how: Mishandling) -> impl Iterator<Item = Finding> {
        let entries = self.record.mishandled.iter().filter(move |entry| entry.how == how);
        entries.filter_map(|entry| self.chain(|it| Some(it.mishandling(entry))))
    }

    fn very_slow_write(&'a self) -> Option<Finding> {
        let lingers =
            self.roster.hosts.iter().filter_map(|host| host.settings.get("linger.ms")?.parse().ok());
        let limit = SLOW_WRITE + Span::from_millis(lingers.max().unwrap_or(0));
        (self.record.latency_ns.produce.max > limit.0).then(|| self.slowest_write(None, None, None))?
    }

    /// Returns the `traced` chain, or else one that admits that `count` records were harmed for no known reason.
    fn or_untraced(
        &'a self,
        traced: Option<Finding>,
        trouble: Trouble,
        count: u64,
        harmed: &str,
    ) -> Option<Finding> {
        traced.or_else(|| {
            self.chain(|inquiry| {
                let end = self.roster.end;
                inquiry.is_about(trouble);
                inquiry.began_by(end);
                inquiry.dead_end(end, "no recorded event shows how that happened");

                let verb = if count == 1 { "was" } else { "were" };
                (count > 0).then(|| format!("{} {verb} {harmed}", counted(count, "record")))
            })
        })
    }
}

/// Says that no record was mishandled in a way.
pub(super) fn none_was(how: Mishandling) -> &'static str {
    match how {
        Mishandling::Late => "no record was dropped as late",
        Mishandling::Dropped => "no query or pipeline dropped a record",
        Mishandling::Surplus => "no surplus record was written",
        Mishandling::Failed => "no record failed",
        Mishandling::Repeated => "no record was delivered again",
    }
}
