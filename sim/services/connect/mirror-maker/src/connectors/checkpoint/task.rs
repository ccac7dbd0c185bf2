//! `MirrorCheckpointTask`: translates its groups' committed offsets, and writes them to the target as checkpoints.
//!
//! It first reads the checkpoints of earlier tasks, so that none goes backwards, and then the offset syncs.

use std::sync::Arc;
use std::task::Poll;

use serde_json::json;
use trial_client::timeout;
use trial_connect_api::{
    Acknowledged, ConnectError, Machine, MetricSink, SourcePartition, SourceRecord, SourceTask,
};
use trial_kit::log::{LogReader, Partitions};
use trial_kit::wait::{Committed, GroupOffsets, all};
use trial_node::{ConnId, Input, Io, Now, Time, TopicPartition};
use trial_sorted::SortedMap;
use trial_workloads::conn_of;

use super::ASSIGNED_GROUPS;
use super::group_sync::{Checkpoints, GroupSync};
use super::store::SyncStore;
use crate::connectors::scheduler::{Admins, Every};
use crate::connectors::statistic::Statistic;
use crate::connectors::{Class, Clients, own_record, topic_name};
use crate::{Checkpoint, FlowSettings, OffsetSync, Side};

const LATENCY: [&str; 4] = [
    "checkpoint-latency-ms",
    "checkpoint-latency-ms-min",
    "checkpoint-latency-ms-max",
    "checkpoint-latency-ms-avg",
];

#[derive(Clone, Debug)]
pub(in crate::connectors) struct CheckpointTask {
    groups: Vec<String>,
    /// Reads the earlier checkpoints; `None` once that is over.
    earlier: Option<LogReader>,
    /// True if they could not be read. Old syncs could then move a checkpoint back, so only the last one is loaded.
    lacks_earlier: bool,
    syncs: LogReader,
    translator: Translator,
    source: Admins,
    timer: Option<Every>,
    is_fetching: bool,
    group_sync: Option<GroupSync>,
    /// The checkpoints that Connect has not taken yet.
    ready: Vec<SourceRecord>,
    latencies: SortedMap<SourcePartition, Statistic>,
}

#[derive(Clone, Debug)]
struct Translator {
    settings: Arc<FlowSettings>,
    store: SyncStore,
    checkpoints: Checkpoints,
}

impl Translator {
    /// Returns the checkpoints that say something new about a group, and remembers them.
    fn update(&mut self, group: &str, mut offsets: GroupOffsets) -> Vec<Checkpoint> {
        offsets.retain(|partition, _| self.settings.admits(&partition.topic));

        let mut new = Vec::new();
        for (partition, Committed { offset: upstream, metadata }) in offsets {
            let Some(downstream) = self.store.translate(&partition, upstream) else { continue };
            let partition =
                TopicPartition::new(self.settings.remote_topic(&partition.topic), partition.partition);

            // A checkpoint goes backwards only if its group has.
            let last = self.checkpoints.get(group).and_then(|known| known.get(&partition));
            if last.is_none_or(|last| upstream < last.upstream || downstream > last.downstream) {
                let metadata = metadata.to_string();
                let checkpoint =
                    Checkpoint { group: group.to_owned(), partition, upstream, downstream, metadata };
                self.remember(checkpoint.clone());
                new.push(checkpoint);
            }
        }
        new
    }

    fn remember(&mut self, checkpoint: Checkpoint) {
        self.checkpoints
            .entry(checkpoint.group.clone())
            .or_default()
            .insert(checkpoint.partition.clone(), checkpoint);
    }

    fn record(&self, checkpoint: &Checkpoint, now: Now) -> SourceRecord {
        let Checkpoint { group, partition, .. } = checkpoint;
        let origin =
            json!({ "group": group, "partition": partition.partition, "topic": partition.topic.as_str() });
        let topic = topic_name(self.settings.checkpoints_topic());
        own_record(SourcePartition::new(&origin), &topic, [checkpoint.key(), checkpoint.value()], now.wall_ms)
    }
}

impl CheckpointTask {
    pub fn new(clients: &Clients<'_>) -> Result<CheckpointTask, ConnectError> {
        let settings = Arc::clone(&clients.settings);
        let side = settings.offset_syncs_on.unwrap_or(Side::Source);
        let syncs = clients.consumer(side, &format!("offset-syncs-{}-consumer", side.name()))?;
        let earlier = clients.consumer(Side::Target, "checkpoints-target-consumer")?;

        Ok(CheckpointTask {
            groups: clients.list(ASSIGNED_GROUPS),
            earlier: Some(LogReader::new(
                earlier,
                &[topic_name(settings.checkpoints_topic())],
                Partitions::First,
            )),
            lacks_earlier: false,
            syncs: LogReader::new(syncs, &[topic_name(settings.offset_syncs_topic())], Partitions::First),
            source: Admins::new(clients, &[Side::Source], "checkpoint")?,
            timer: None,
            is_fetching: false,
            group_sync: settings.sync_group_offsets.map(|_| GroupSync::new(clients)).transpose()?,
            ready: Vec::new(),
            latencies: SortedMap::new(),
            translator: Translator { settings, store: SyncStore::default(), checkpoints: Checkpoints::new() },
        })
    }

    /// Reads the earlier checkpoints or, after those, the offset syncs.
    fn read(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        let translator = &mut self.translator;
        if let Some(earlier) = &mut self.earlier {
            replay(earlier, now, input, io, &mut |key, value| {
                if let Some(checkpoint) =
                    Checkpoint::decode(key, value).filter(|it| self.groups.contains(&it.group))
                {
                    translator.remember(checkpoint);
                }
            });
            if let Some(mut earlier) = self.earlier.take_if(|it| it.has_read_backlog() || it.is_refused()) {
                self.lacks_earlier = earlier.is_refused();
                earlier.close(now, io);
            }
            return;
        }

        let was_loaded = self.syncs.has_read_backlog();
        replay(&mut self.syncs, now, input, io, &mut |key, value| {
            if let Some(sync) = OffsetSync::decode(key, value) {
                translator.store.add(sync, self.lacks_earlier && !was_loaded);
            }
        });
        if let Some(group_sync) =
            self.group_sync.as_mut().filter(|_| !was_loaded && self.syncs.has_read_backlog())
        {
            group_sync.timer = Every::after(now.mono, translator.settings.sync_group_offsets);
        }
    }

    fn emit(&mut self, now: Now, io: &mut Io<'_>) {
        let translator = &mut self.translator;
        let timer = self.timer.get_or_insert(Every::after(now.mono, translator.settings.emit_checkpoints));
        while self.source.poll(now, io) {
            // A paused task takes no checkpoints, so it makes no more.
            self.is_fetching = self.is_fetching || (timer.fires(now.mono) && self.ready.is_empty());
            if !self.is_fetching {
                break;
            }

            let mut source = self.source.on(now, Side::Source);
            let Poll::Ready(fetched) = all(self.groups.iter().map(|it| source.committed(it))) else {
                continue;
            };
            self.source.clear();
            self.is_fetching = false;

            for (group, offsets) in self.groups.iter().zip(fetched).filter(|_| self.syncs.has_read_backlog())
            {
                let new = translator.update(group, offsets.unwrap_or_default());
                self.ready.extend(new.iter().map(|checkpoint| translator.record(checkpoint, now)));
            }
        }
    }

    fn reader(&self) -> &LogReader {
        self.earlier.as_ref().unwrap_or(&self.syncs)
    }
}

/// Gives a reader its step, and passes the key and value of each record to `each`.
fn replay(
    reader: &mut LogReader,
    now: Now,
    input: Input,
    io: &mut Io<'_>,
    each: &mut dyn FnMut(&[u8], &[u8]),
) {
    reader.handle(now, input, io);
    reader
        .replay(now, &mut |_, record| each(record.key.unwrap_or_default(), record.value.unwrap_or_default()));
    reader.poll(now, io);
}

impl Machine for CheckpointTask {
    fn owns(&self, conn: ConnId) -> bool {
        self.reader().owns(conn)
            || self.source.owns(conn)
            || self.group_sync.as_ref().is_some_and(|it| it.admins.owns(conn))
    }

    fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        match (conn_of(&input), &mut self.group_sync) {
            (Some(conn), _) if self.source.owns(conn) => self.source.handle(now, input, io),
            (Some(conn), Some(group_sync)) if group_sync.admins.owns(conn) => {
                group_sync.admins.handle(now, input, io)
            }
            _ => self.read(now, input, io),
        }

        self.emit(now, io);
        if let Some(group_sync) = &mut self.group_sync {
            group_sync.drive(now, io, &self.translator.checkpoints);
        }
    }

    fn poll_timeout(&self) -> Option<Time> {
        timeout::first([
            self.reader().poll_timeout(),
            self.source.poll_timeout(self.timer.and_then(|timer| timer.next)),
            self.group_sync.as_ref().and_then(GroupSync::poll_timeout),
        ])
    }

    fn metrics(&self, now: Now, out: &mut MetricSink<'_>) {
        let settings = &self.translator.settings;
        for (origin, latency) in &self.latencies {
            let origin = origin.to_value();
            let partition = origin["partition"].to_string();
            let tags = [
                ("source", settings.source.as_str()),
                ("target", &settings.target),
                ("group", origin["group"].as_str().unwrap_or_default()),
                ("topic", origin["topic"].as_str().unwrap_or_default()),
                ("partition", &partition),
            ];
            latency.report(now.mono, LATENCY, &mut |name, value| {
                out(Class::Checkpoint.simple_name(), &tags, name, value)
            });
        }
    }

    fn stop(&mut self, now: Now, io: &mut Io<'_>) {
        for reader in self.earlier.iter_mut().chain([&mut self.syncs]) {
            reader.close(now, io);
        }
        self.source.close(io);
        if let Some(group_sync) = &mut self.group_sync {
            group_sync.admins.close(io);
        }
    }
}

impl SourceTask for CheckpointTask {
    fn take(&mut self, _: Now, _: &mut Io<'_>, records: &mut Vec<SourceRecord>) -> Result<(), ConnectError> {
        records.append(&mut self.ready);
        Ok(())
    }

    fn commit_record(&mut self, now: Now, record: &Acknowledged, _: &mut Io<'_>) {
        let latency = record.timestamp.map_or(0, |made| now.wall_ms - made);
        self.latencies.entry(record.source_partition.clone()).or_default().record(now.mono, latency);
    }
}

#[cfg(test)]
mod tests {
    use trial_node::Offset;

    use super::*;
    use crate::settings::tests::settings;

    #[test]
    fn a_checkpoint_goes_backwards_only_with_its_group() {
        let partition = TopicPartition::new("orders", 0);
        let settings = Arc::new(settings(&[]).unwrap());
        let mut translator =
            Translator { settings, store: SyncStore::default(), checkpoints: Checkpoints::new() };
        let mut step = |sync: Option<i64>, upstream| {
            if let Some(offset) = sync.map(Offset) {
                translator.store.add(
                    OffsetSync { partition: partition.clone(), upstream: offset, downstream: offset },
                    false,
                );
            }
            let committed = Committed { offset: Offset(upstream), metadata: "".into() };
            let offsets = GroupOffsets::from([(partition.clone(), committed)]);
            translator.update("billing", offsets).pop().map(|checkpoint| checkpoint.downstream.0)
        };

        assert_eq!(step(None, 5), None);
        assert_eq!(step(Some(0), 5), Some(1));
        assert_eq!(step(None, 50), None);
        assert_eq!(step(Some(101), 150), Some(102));
        assert_eq!(step(Some(20), 160), None);
        assert_eq!(step(None, 30), Some(21));
    }
}
