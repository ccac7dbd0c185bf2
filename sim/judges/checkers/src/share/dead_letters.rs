//! Finds dead letters (KIP-1191) in Produce requests. One counts once its write is acknowledged.

use trial_node::{Offset, TopicIdPartition, TopicPartition};
use trial_wire::batch::RECORDS_MAX;
use trial_wire::messages::{ProduceRequest, ProduceResponse};
use trial_wire::{Batches, RecordRef, StrBytes, TopicName, Uuid};

use super::{Scene, ShareGroups, committed_end};

#[derive(Clone, Debug)]
pub(super) struct DeadLetter {
    /// The partition that it is written to, as the request names it.
    target: (TopicName, Uuid, i32),
    group: StrBytes,
    source: TopicIdPartition,
    offset: Offset,
}

impl ShareGroups {
    pub(super) fn dead_letters_in(
        &self,
        scene: Scene<'_>,
        request: &ProduceRequest,
    ) -> Option<Vec<DeadLetter>> {
        let queues = || self.groups.values().filter_map(|group| group.settings.dead_letter_topic.as_deref());
        queues().next()?;

        let mut letters = Vec::new();
        for topic in &request.topic_data {
            for data in &topic.partition_data {
                let replica = scene
                    .broker
                    .replica(TopicIdPartition { topic_id: topic.topic_id, partition: data.index });
                let name = replica.map_or(&topic.name, |replica| replica.topic).as_str();
                if queues().all(|queue| queue != name) {
                    continue;
                }

                let target = (topic.name.clone(), topic.topic_id, data.index);
                let batches = Batches::new(data.records.clone().unwrap_or_default()).map_while(Result::ok);
                for records in batches.filter_map(|batch| batch.open(RECORDS_MAX).ok()) {
                    let records = records.iter().map_while(Result::ok);
                    letters
                        .extend(records.filter_map(|record| self.read_letter(scene, name, &target, &record)));
                }
            }
        }
        Some(letters).filter(|letters| !letters.is_empty())
    }

    fn read_letter(
        &self,
        scene: Scene<'_>,
        queue: &str,
        target: &(TopicName, Uuid, i32),
        record: &RecordRef<'_>,
    ) -> Option<DeadLetter> {
        let header = |name: &str| str::from_utf8(record.headers.find(name.as_bytes())??).ok();
        let group = StrBytes::from_string(header("__dlq.errors.group")?.to_owned());
        self.groups.get(&group)?.settings.dead_letter_topic.as_ref().filter(|own| *own == queue)?;

        let topic = StrBytes::from_string(header("__dlq.errors.topic")?.to_owned());
        let source = TopicPartition::new(topic, header("__dlq.errors.partition")?.parse().ok()?);
        let offset = Offset(header("__dlq.errors.offset")?.parse().ok()?);
        Some(DeadLetter { target: target.clone(), group, source: scene.model.id_of(&source)?, offset })
    }

    pub(super) fn dead_letters_answered(
        &mut self,
        scene: Scene<'_>,
        letters: &[DeadLetter],
        response: &ProduceResponse,
    ) {
        for DeadLetter { target: (name, topic_id, partition), group, source, offset } in letters {
            let topics = response.responses.iter();
            let topics = topics
                .filter(|it| if topic_id.is_nil() { it.name == *name } else { it.topic_id == *topic_id });
            let mut results = topics.flat_map(|topic| &topic.partition_responses);
            if results.any(|result| result.index == *partition && result.error_code == 0)
                && let Some(group) = self.groups.get_mut(group)
            {
                let end = committed_end(scene.model, *source);
                group
                    .ledger(*source)
                    .cover(*offset, *offset, end)
                    .for_each(|(_, record)| record.has_letter = true);
            }
        }
    }
}
