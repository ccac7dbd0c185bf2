//! Looks up offsets in the cluster, for [`reading`] to interpret.

use trial_node::TopicPartition;

use super::{Rig, partitions};
use crate::conduct::{Conduct, Offsets};
use crate::input::Prepared;
use crate::reading::{self, Reading};

impl Rig<'_> {
    pub fn reading(&self) -> Reading<'_> {
        Reading {
            plan: self.plan,
            conducts: self.conducts(),
            usual: self.baseline.map_or(&[], |it| &it.conducts),
            commits: self.conducts().iter().map(|conduct| self.committed_by(conduct)).collect(),
            is_fed: self.is_fed(),
            last_fed: &self.clients.feeder.last_offsets,
            last_read: &self.clients.reader.last_offsets,
            given_up: reading::given_up(&self.seen, self.baseline),
        }
    }

    /// Answers [`Reading::has_fetched_all`] without the cost of looking up commits, for waits that ask at every tick.
    pub fn has_fetched_all(&self) -> bool {
        self.is_fed() && reading::has_fetched(self.conducts(), &self.clients.feeder.last_offsets)
    }

    /// Returns true if the partitions of a wave are committed to their ends.
    pub fn has_committed(&self, wave: &[Prepared]) -> bool {
        let queues = self.reading().queues(self.baseline.is_some_and(|it| it.commits_one_short));
        let mut behind = queues.iter().filter(|(_, position, end)| position < end);
        behind.all(|((topic, partition), ..)| {
            wave.iter().all(|it| it.partition != *partition || self.plan.input_in(topic) != Some(it.input))
        })
    }

    /// A share group has an offset from the moment at which it starts in a partition.
    pub fn committed_by(&self, conduct: &Conduct) -> Offsets {
        if conduct.is_in_share_group()
            && let Some(group) = &conduct.group
        {
            let topics = self.plan.topics.iter();
            let all =
                topics.flat_map(|topic| (0..partitions(self.plan, topic) as i32).map(move |it| (topic, it)));
            let position = |(topic, index): (&String, i32)| {
                let offset =
                    self.run().share_group_position(group, &TopicPartition::new(topic.clone(), index))?;
                Some(((topic.clone(), index), offset.0))
            };
            return all.filter_map(position).collect();
        }

        let all = self.run().committed_offsets().into_iter();
        let own = all.filter(|((group, tp), _)| conduct.groups.get(tp.topic.as_str()) == Some(group));
        own.map(|((_, tp), offset)| ((tp.topic.to_string(), tp.partition), offset.0)).collect()
    }

    pub fn log_ends(&self) -> Offsets {
        let all = self.run().log_ends();
        all.iter().map(|(tp, ends)| ((tp.topic.to_string(), tp.partition), ends.log_end_offset.0)).collect()
    }
}
