//! Sets a group's offsets in its new cluster before a consumer joins there.

use std::task::{Poll, ready};

use trial_kit::wait::{Answer, Ask, Offsets as PartitionOffsets, all};
use trial_mirror_maker::Checkpoint;
use trial_node::{ConnId, Disk, DiskError, Input, Io, Now, Offset, OpenError, Span, Time, TopicPartition};
use trial_wire::ErrorCode;
use trial_wire::list_offsets::{EARLIEST, LATEST};

use super::Residence;
use crate::directory::StartOffset;
use crate::inspector::{Access, Inspector};
use crate::table::Offsets;

/// The time for which it waits for a group's earlier members to expire. It is above the default session timeout.
const PATIENCE: Span = Span::from_secs(60);

/// Every consumer does this, so that none depends on another. The coordinator refuses all but those that come before
/// the first member.
#[derive(Clone, Debug)]
pub(super) struct Positioner {
    inspector: Inspector,
    group: String,
    topics: Vec<String>,
    source: Source,
    /// The offsets that were given or found so far.
    offsets: PartitionOffsets,
    /// The offsets of the commit under way, which later checkpoints must not change.
    committing: Option<PartitionOffsets>,
    /// The time of the first refusal.
    refused_at: Option<Time>,
    /// The file whose existence keeps a restart from doing it again.
    marker: String,
}

/// The outcome of a commit, and of the whole work.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Positioning {
    /// The group has the offsets, or later ones.
    Done,
    /// The coordinator refused the offsets.
    GroupHasMembers,
}

/// The origin of the offsets that are not known yet.
#[derive(Clone, Debug)]
enum Source {
    /// The mirror's topic of checkpoints.
    Checkpoints(String),
    /// A time in milliseconds since the epoch.
    Timestamp(i64),
    None,
}

impl Positioner {
    /// Prepares the work for a stay, unless there is none. `given` are the directory's offsets.
    pub fn if_needed(
        residence: &Residence,
        stay: usize,
        given: &[StartOffset],
        access: &Access,
        now: Now,
        io: &mut Io<'_>,
    ) -> Result<Option<Positioner>, OpenError> {
        let marker = format!("positioned-{stay}");
        let route = residence.route();
        let stay = &route.stays[stay];
        let (Some(group), Some(step)) = (route.group(), stay.step) else { return Ok(None) };
        let step = &residence.plan.steps[step];

        let given = given.iter().filter(|start| stay.topics.contains(&start.topic));
        let offsets = PartitionOffsets::from_iter(
            given.map(|it| (TopicPartition::new(it.topic.clone(), it.partition), Offset(it.offset))),
        );
        let source = match (step.entry.offsets, residence.plan.topology.checkpoints(step.from, step.to)) {
            _ if !offsets.is_empty() => Source::None,
            (Offsets::Checkpoints, Some(topic)) => Source::Checkpoints(topic),
            (Offsets::Timestamp, _) => {
                let age = now.mono.since(step.entry.lost_at()).as_millis() + step.entry.rewind.as_millis();
                Source::Timestamp(now.wall_ms.saturating_sub_unsigned(age))
            }
            _ => return Ok(None),
        };
        if io.disk.list("")?.contains(&marker) {
            return Ok(None);
        }

        Ok(Some(Positioner {
            inspector: Inspector::new(access)?,
            group: group.to_owned(),
            topics: stay.topics.clone(),
            source,
            offsets,
            committing: None,
            refused_at: None,
            marker,
        }))
    }

    pub fn owns(&self, conn: ConnId) -> bool {
        self.inspector.owns(conn)
    }

    pub fn poll_timeout(&self) -> Option<Time> {
        self.inspector.poll_timeout()
    }

    pub fn close(&mut self, io: &mut Io<'_>) {
        self.inspector.close(io);
    }

    /// Is ready once the consumer may join. It is then closed.
    pub fn step(
        &mut self,
        now: Now,
        input: Option<Input>,
        io: &mut Io<'_>,
    ) -> Poll<Result<Positioning, DiskError>> {
        self.inspector.handle(now, input, io);
        loop {
            if self.find(now).is_ready()
                && let Poll::Ready(outcome) = self.commit(now)
            {
                self.close(io);
                return Poll::Ready(create(io.disk, &self.marker).map(|()| outcome));
            }
            if !self.inspector.poll(now, io) {
                return Poll::Pending;
            }
        }
    }

    fn find(&mut self, now: Now) -> Poll<()> {
        match &self.source {
            Source::None => {}
            Source::Timestamp(since) => {
                let partitions = ready!(self.inspector.partitions(now, &self.topics));
                let found =
                    ready!(all(partitions.iter().map(|tp| self.inspector.offset_since(now, tp, *since))));
                self.offsets.extend(partitions.into_iter().zip(found));
            }
            Source::Checkpoints(topic) => {
                let topic = [topic.clone()];
                for tp in ready!(self.inspector.partitions(now, &topic)) {
                    ready!(self.read_checkpoints(now, &tp));
                }
            }
        }
        Poll::Ready(())
    }

    /// Takes the group's last checkpoints, as `RemoteClusterUtils.translateOffsets` does.
    fn read_checkpoints(&mut self, now: Now, tp: &TopicPartition) -> Poll<()> {
        let start = self.inspector.offset(now, tp, EARLIEST);
        let end = ready!(self.inspector.offset(now, tp, LATEST));
        let (records, position) = self.inspector.read(tp, ready!(start));

        let checkpoints = records.iter().filter_map(|record| Checkpoint::decode(&record.key, &record.value));
        for Checkpoint { group, partition, downstream, .. } in checkpoints {
            if group == self.group && self.topics.iter().any(|topic| topic == partition.topic.as_str()) {
                self.offsets.insert(partition, downstream);
            }
        }
        if position >= end { Poll::Ready(()) } else { Poll::Pending }
    }

    fn commit(&mut self, now: Now) -> Poll<Positioning> {
        let committed = ready!(self.inspector.committed(now, &self.group));
        let due = self.committing.get_or_insert_with(|| {
            // Only a rewind goes back. After a refusal, offsets further on are the work of the members.
            let may_go_back = matches!(self.source, Source::Timestamp(_)) && self.refused_at.is_none();
            let mut due = self.offsets.clone();
            due.retain(|tp, offset| may_go_back || committed.get(tp).is_none_or(|own| own.offset < *offset));
            due
        });
        if due.is_empty() {
            return Poll::Ready(Positioning::Done);
        }

        let outcome = ready!(self.inspector.insist(now, |ask| commit(ask, &self.group, due)));
        if outcome == Positioning::Done
            || now.mono.since(*self.refused_at.get_or_insert(now.mono)) >= PATIENCE
        {
            return Poll::Ready(outcome);
        }

        // The members may commit meanwhile, so the next attempt also fetches their offsets again.
        self.committing = None;
        self.inspector.retry(now);
        // `retry` acts on the last call.
        ready!(self.inspector.committed(now, &self.group));
        self.inspector.retry(now);
        Poll::Pending
    }
}

fn commit(ask: &mut Ask<'_>, group: &str, offsets: &PartitionOffsets) -> Answer<Positioning> {
    Poll::Ready(match ready!(ask.commit(group, offsets)) {
        Err(error) if error.code() == Some(ErrorCode::UnknownMemberId) => Ok(Positioning::GroupHasMembers),
        other => other.map(|()| Positioning::Done),
    })
}

fn create(disk: &mut dyn Disk, path: &str) -> Result<(), DiskError> {
    let file = disk.open(path, true)?;
    disk.sync(file)?;
    disk.close(file);
    disk.sync_folder("")
}

#[cfg(test)]
mod tests;
