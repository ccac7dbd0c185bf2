//! Finds the groups whose members all stay down. No client is left to say that they are behind.

use trial_node::{Offset, Pending, Symptom};
use trial_scenarios::plan;
use trial_sorted::SortedMap;
use trial_workloads::Workload;
use trial_world::Role;

use crate::view::ClusterView;

/// The readers of a topic, all of which a fault keeps down.
pub(crate) struct AbsentReaders<'a> {
    /// One of their workloads.
    workload: &'a Workload,
    /// A clause that names their hosts.
    pub absence: String,
}

impl ClusterView<'_> {
    /// Lists the groups, and the workloads without one, that have no reader left.
    pub(crate) fn absent_readers(&self) -> Vec<AbsentReaders<'_>> {
        let mut peers = SortedMap::<_, Vec<_>>::new();
        for (host, row) in self.hosts().filter(|_| !self.run.active.is_empty()) {
            let Role::Workload(index) = row.role else { continue };
            let workload = self.watch.scenario.workloads[index].get_ref();

            let reads = workload.consumer().is_some() || workload.worker().is_some();
            let has_standby = workload.is_steered() && workload.standby_hosts().is_none();
            if reads && !has_standby && workload.is_enabled() {
                let key = (group_of(workload).ok_or(index), input_of(workload));
                peers.entry(key).or_default().push((host, &row.name, workload));
            }
        }

        let is_down = |host| self.run.world.node(host).is_none() && self.run.is_struck(host);
        let absent = peers.into_values().filter(|readers| readers.iter().all(|(host, ..)| is_down(*host)));
        let absent = absent.map(|readers| {
            let names = Vec::from_iter(readers.iter().map(|(_, name, _)| (*name).clone()));
            let (.., workload) = readers[0];
            AbsentReaders { workload, absence: trial_service::out_of_service(&names) }
        });
        absent.collect()
    }

    /// Lists the partitions that groups without a reader have left unfinished.
    pub(super) fn abandoned_reads(&self) -> Vec<Pending> {
        // The clients of a lost region need not finish.
        if !self.watch.scenario.cluster.regions.is_empty() {
            return Vec::new();
        }

        let mut abandoned = Vec::new();
        for AbsentReaders { workload, absence } in self.absent_readers() {
            abandoned
                .extend(self.unread_by(workload).into_iter().map(|it| it.remarking(format!("; {absence}"))));
        }
        abandoned
    }

    fn unread_by(&self, workload: &Workload) -> Vec<Pending> {
        // A reader with a `stop` may leave records behind. One that fails over has its own judge.
        let must_finish = workload.lifetime().stop.is_none() && !workload.is_steered();
        let Some(group) = group_of(workload).filter(|_| must_finish) else { return Vec::new() };
        let topic = plan::topic_name(input_of(workload));
        if workload.worker().is_some() {
            return self.watch.checkers.share_group_pending(
                self.run.world.now(),
                &group.to_owned().into(),
                &topic,
            );
        }

        let committed = self.committed_offsets();
        let unread = self.log_ends().into_iter().filter(|(tp, ends)| {
            let offset = committed.get(&(group.to_owned(), tp.clone())).copied().unwrap_or(Offset::ZERO);
            tp.topic == topic && ends.has_records_from(offset)
        });
        unread
            .map(|(tp, _)| {
                Pending::new(
                    Symptom::ConsumerBehind,
                    format!("group {group} has not committed the end of {tp}"),
                )
            })
            .collect()
    }
}

fn group_of(workload: &Workload) -> Option<&str> {
    workload.worker().map(|worker| worker.group).or_else(|| workload.consumer()?.group)
}

fn input_of(workload: &Workload) -> &str {
    workload.pipeline().map_or_else(|| workload.topics()[0], |pipeline| pipeline.from)
}
