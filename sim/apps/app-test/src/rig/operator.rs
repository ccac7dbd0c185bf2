//! Changes the cluster as an operator does: it moves leaders, sets quotas and configs, and ends faults.

use trial_client::admin::{AdminCall, AlterConfig, AlterQuota, ConfigTarget, ElectionType, OffsetCall};
use trial_node::{Offset, Span, TopicPartition};
use trial_serve::FaultId;
use trial_wire::{ResponseKind, StrBytes};
use trial_workloads::topic_name;
use trial_world::pushback::for_each_error;

use super::clients::{FEEDER_ID, READER_ID};
use super::{Reader, Rig};
use crate::conduct::Conduct;
use crate::feed::CLUSTER_PATIENCE;
use crate::obstacle::Halt;

/// A broker averages a client's bytes over this many seconds.
const QUOTA_WINDOW: usize = 10;

/// The lowest quota, in bytes per second. Below it, empty answers would keep a client throttled for minutes.
const QUOTA_MIN: usize = 20;

impl Rig<'_> {
    /// Hands each partition to its next replica, while all connections stay open. Returns false if none has one.
    pub fn move_leaders(&mut self) -> Result<bool, Halt> {
        let mut moves = Vec::new();
        self.run().each_partition(&mut |it| {
            if let Some(leader) =
                it.replicas.iter().position(|node| *node == it.leader).filter(|_| it.isr.len() > 1)
            {
                let mut replicas = it.replicas.to_vec();
                replicas.rotate_left(leader + 1);
                moves.push((
                    TopicPartition { topic: it.topic.clone(), partition: it.id.partition },
                    Some(replicas),
                ));
            }
        });

        Ok(!moves.is_empty()
            && self.call(AdminCall::Reassign(moves))?.is_some()
            && self.call(AdminCall::ElectLeaders(ElectionType::Preferred, None))?.is_some())
    }

    /// Sets quotas that about one of the target's requests uses up. Returns false if the cluster refuses them.
    pub fn throttle(&mut self, usual: &Conduct) -> Result<bool, Halt> {
        let sizes = if self.seen.starts == 0 { usual } else { &self.conducts()[self.target] }.largest_batches;
        let rates = sizes.map(|bytes| u32::try_from((bytes / QUOTA_WINDOW).max(QUOTA_MIN)).ok());
        self.is_throttled = true;
        self.set_quotas(rates)
    }

    pub fn end_throttle(&mut self) -> Result<(), Halt> {
        self.is_throttled = false;
        self.set_quotas([None; 2])?
            .then_some(())
            .ok_or_else(|| Halt::because("the cluster did not remove a quota"))
    }

    /// Sets configs of a topic, or resets those without a value. Returns false if the cluster refuses that.
    pub fn configure(
        &mut self,
        topic: &str,
        configs: &[(&'static str, Option<&'static str>)],
    ) -> Result<bool, Halt> {
        let changes = configs
            .iter()
            .map(|&(name, value)| AlterConfig { name: name.into(), value: value.map(Into::into) });
        let answer = self.call(AdminCall::AlterConfigs(vec![(
            ConfigTarget::Topic(topic_name(topic)),
            changes.collect(),
        )]))?;

        // The brokers hear of it after the controller has answered.
        self.pass(Span::from_secs(1))?;
        Ok(
            matches!(answer, Some(ResponseKind::IncrementalAlterConfigs(it)) if it.responses.iter().all(|it| it.error_code == 0)),
        )
    }

    /// Gives a new group the first offsets of a topic, whatever its `auto.offset.reset`.
    pub fn commit_start(&mut self, group: &str, topic: &str) -> Result<(), Halt> {
        let starts = (0..super::partitions(self.plan, topic) as i32)
            .map(|it| (TopicPartition::new(topic.to_owned(), it), Offset(0)));
        let answer =
            self.call(AdminCall::Offsets(OffsetCall::Commit(group.to_owned().into(), starts.collect())))?;

        let mut is_done = answer.is_some();
        answer.inspect(|answer| for_each_error(answer, &mut |code| is_done &= code == 0));
        is_done
            .then_some(())
            .ok_or_else(|| Halt::because("the cluster refused offsets; leave those out with --skip cold"))
    }

    /// Counts the committed records of a topic. The outputs are then read again from their start.
    pub fn count_records(&mut self, topic: &String) -> Result<usize, Halt> {
        self.clients.reader = Reader::new(self.run(), self.plan, [topic].into_iter());
        self.wait(CLUSTER_PATIENCE, |rig| rig.is_output_read())?;
        let of_outputs = Reader::new(self.run(), self.plan, self.plan.sink.topics.iter());
        Ok(std::mem::replace(&mut self.clients.reader, of_outputs).entries.len())
    }

    /// Heals the faults without an end under which no application could finish its work, and notes them. Also calls off those that
    /// still wait for a request.
    pub fn heal_unbearable(&mut self) -> Result<(), Halt> {
        for (id, what) in self.run().faults_in_the_way() {
            self.heal(FaultId(id))?;
            self.seen.healed.extend(what);
        }
        Ok(())
    }

    /// The rates are those of producers and of consumers. Trial's own clients are exempt.
    fn set_quotas(&mut self, rates: [Option<u32>; 2]) -> Result<bool, Halt> {
        let mut quotas = Vec::new();
        for ((key, own), value) in
            [("producer_byte_rate", FEEDER_ID), ("consumer_byte_rate", READER_ID)].into_iter().zip(rates)
        {
            quotas.push(AlterQuota { client_id: None, key: key.into(), value });
            quotas.push(AlterQuota {
                client_id: Some(StrBytes::from(own)),
                key: key.into(),
                value: Some(u32::MAX),
            });
        }

        let answer = self.call(AdminCall::AlterQuotas(quotas))?;
        Ok(
            matches!(answer, Some(ResponseKind::AlterClientQuotas(it)) if it.entries.iter().all(|it| it.error_code == 0)),
        )
    }

    fn call(&mut self, call: AdminCall) -> Result<Option<ResponseKind>, Halt> {
        self.clients.call(&self.cluster, call);
        loop {
            self.tick()?;
            if let Some((_, answer)) = self.clients.admin.as_mut().and_then(|admin| admin.answers().next()) {
                return Ok(answer.ok());
            }
        }
    }
}
