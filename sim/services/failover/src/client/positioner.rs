//! Sets a group's offsets in its new cluster before a consumer joins there.

use trial_mirror::Checkpoint;
use trial_node::{ConnId, Disk, DiskError, Input, Io, Now, Offset, OpenError, Span, Time, TopicPartition};

use super::Residence;
use crate::directory::StartOffset;
use crate::inspector::{Access, EARLIEST, Inspector, LATEST, PartitionOffsets, Question};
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
    /// The time of the first refusal.
    refused_at: Option<Time>,
    /// The file whose existence keeps a restart from doing it again.
    marker: String,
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

    /// Returns true once the consumer may join. It is then closed.
    pub fn step(&mut self, now: Now, input: Option<Input>, io: &mut Io<'_>) -> Result<bool, DiskError> {
        self.inspector.handle(now, input, io);
        if self.find(now).and_then(|()| self.commit(now)).is_none() {
            self.inspector.poll(now, io);
            return Ok(false);
        }

        self.close(io);
        create(io.disk, &self.marker)?;
        Ok(true)
    }

    fn find(&mut self, now: Now) -> Option<()> {
        match &self.source {
            Source::None => {}
            Source::Timestamp(since) => {
                let partitions = self.inspector.partitions(now, &self.topics)?;
                let look_up = |tp| Some((self.inspector.offset_since(now, &tp, *since)?, tp));
                // All are asked before any answer is needed.
                for found in Vec::from_iter(partitions.into_iter().map(look_up)) {
                    let (offset, tp) = found?;
                    self.offsets.insert(tp, offset);
                }
            }
            Source::Checkpoints(topic) => {
                let topic = [topic.clone()];
                for tp in self.inspector.partitions(now, &topic)? {
                    self.read_checkpoints(now, &tp)?;
                }
            }
        }
        Some(())
    }

    /// Takes the group's last checkpoints, as `RemoteClusterUtils.translateOffsets` does.
    fn read_checkpoints(&mut self, now: Now, tp: &TopicPartition) -> Option<()> {
        let start = self.inspector.offset(now, tp, EARLIEST);
        let end = self.inspector.offset(now, tp, LATEST)?;
        let (records, position) = self.inspector.read(tp, start?);

        let checkpoints = records.iter().filter_map(|record| Checkpoint::decode(&record.key, &record.value));
        for Checkpoint { group, partition, downstream, .. } in checkpoints {
            if group == self.group && self.topics.iter().any(|topic| topic == partition.topic.as_str()) {
                self.offsets.insert(partition, downstream);
            }
        }
        (position >= end).then_some(())
    }

    fn commit(&mut self, now: Now) -> Option<()> {
        let committed = self.inspector.committed(now, &self.group)?;
        // Only a rewind goes back. After a refusal, offsets further on are the work of the members.
        let may_go_back = matches!(self.source, Source::Timestamp(_)) && self.refused_at.is_none();
        let mut due = self.offsets.clone();
        due.retain(|tp, offset| may_go_back || committed.get(tp).is_none_or(|own| own < offset));

        if due.is_empty() || self.inspector.commit(now, &self.group, due)? {
            return Some(());
        }
        if now.mono.since(*self.refused_at.get_or_insert(now.mono)) >= PATIENCE {
            return Some(());
        }
        self.inspector.forget(now, Question::Committed(self.group.clone()));
        self.inspector.forget(now, Question::Commit(self.group.clone()));
        None
    }
}

fn create(disk: &mut dyn Disk, path: &str) -> Result<(), DiskError> {
    let file = disk.open(path, true)?;
    disk.sync(file)?;
    disk.close(file);
    disk.sync_folder("")
}
