//! Explains why a producer's `send()` blocked.

use trial_node::Time;

use super::facts::pick;
use super::inquiry::Inquiry;
use crate::describe::when;
use crate::{Fact, HostIndex, PartitionIndex};

impl Inquiry<'_> {
    /// Explains a wait in which `send()` blocked for most of the time, in `client` or else in any producer.
    /// Returns false if it did not, or if the records that filled the buffer were those of the partition `own`.
    pub(super) fn full_buffer(
        &mut self,
        client: Option<HostIndex>,
        own: Option<PartitionIndex>,
        (from, to): (Time, Time),
    ) -> bool {
        let facts = self.facts;
        let blocked = facts.record.full_buffers.iter().find_map(|period| {
            let host = facts.host_named(&period.host).filter(|host| client.is_none_or(|it| it == *host))?;
            let shared = Time(period.to_ns).min(to).since(Time(period.from_ns).max(from));
            (shared.times(2) > to.since(from)).then_some((host, Time(period.from_ns)))
        });
        let Some((client, since)) = blocked else { return false };
        let Some((stuck, waiting_since, until)) = self.oldest_in_buffer(client, since) else { return false };
        if own == Some(stuck) {
            return false;
        }

        let name = self.roster.host(client);
        let tp = self.roster.partition(stuck);
        let [memory, block] = ["buffer.memory", "max.block.ms"]
            .map(|key| format!("{key}={}", facts.client_setting(client, key).unwrap_or_default()));
        self.stall(stuck, Some(client), waiting_since, until.min(to).max(since));
        self.say(
            since,
            format!(
                "from {}, send() blocked in {name} for every partition: records for {tp} had filled {memory}",
                when(since)
            ),
        );
        self.blame(memory, &format!("was full of records for {tp}"));
        self.blame(block, "let send() block for that long");
        true
    }

    /// Finds the partition of the oldest record that a client held at `at`, and the start and end of its wait.
    fn oldest_in_buffer(&self, client: HostIndex, at: Time) -> Option<(PartitionIndex, Time, Time)> {
        let later = || self.facts.during(at, Time::MAX).filter(|event| event.host == client);
        let acked = pick!(later(), Fact::Acked(partition, records, _) => (*partition, records.intended));
        let failed =
            pick!(later(), Fact::Failed(Some(partition), failure) => (*partition, failure.0.intended));

        let held = acked.chain(failed).filter(|(_, (_, due))| *due < at);
        held.map(|(event, (partition, due))| (partition, due, event.at)).min_by_key(|(_, due, _)| *due)
    }
}
