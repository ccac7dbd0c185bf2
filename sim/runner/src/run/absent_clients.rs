//! Finds the workloads whose clients all stay down. No client is left to say that they are behind.

use trial_node::{Offset, Pending, Symptom, TopicPartition};
use trial_scenarios::plan::{self, ClientNumbers};
use trial_sorted::SortedMap;
use trial_workloads::Workload;
use trial_world::{HostId, Role};

use crate::view::ClusterView;

/// The work that clients share in one topic.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Duty<'a> {
    Write,
    ReadInGroup(&'a str),
    /// It holds the index of the workload.
    ReadAlone(usize),
}

struct Client<'a> {
    host: HostId,
    /// The number of its consumer, if it has one.
    consumer: u32,
    workload: &'a Workload,
}

/// Clients that can do each other's work.
struct Peers<'a> {
    duty: Duty<'a>,
    topic: &'a str,
    clients: Vec<Client<'a>>,
}

impl ClusterView<'_> {
    /// Names the hosts of each group that has no member left, and of each topic that has no writer left.
    pub(crate) fn absent_clients(&self) -> Vec<String> {
        self.absent_peers().iter().map(|peers| self.absence(peers)).collect()
    }

    /// Lists the partitions in which records wait for readers that stay down.
    pub(super) fn abandoned_reads(&self) -> Vec<Pending> {
        let mut abandoned = Vec::new();
        for peers in self.absent_peers().iter().filter(|it| it.clients.iter().any(|it| self.must_finish(it)))
        {
            let remark = format!("; {}", self.absence(peers));
            abandoned.extend(self.unread_by(peers).into_iter().map(|it| it.remarking(&remark)));
        }
        abandoned
    }

    /// Returns the offset after each partition's last record that readers are owed.
    pub(crate) fn record_ends(&self) -> SortedMap<TopicPartition, Offset> {
        let known = self.watch.checkers.record_ends();
        let ends = self.log_ends().into_iter().map(|(tp, ends)| {
            // The history lacks what services write, so there the last entry could be a marker.
            let end = known.get(&tp).copied().unwrap_or(ends.last_stable_offset + -1);
            (tp, end.min(ends.last_stable_offset))
        });
        ends.collect()
    }

    fn absent_peers(&self) -> Vec<Peers<'_>> {
        if self.run.active.is_empty() {
            return Vec::new();
        }

        let (numbers, _) = ClientNumbers::of(&self.watch.scenario);
        let mut by_work = SortedMap::<_, Vec<_>>::new();
        for (index, workload) in self.watch.scenario.workloads.iter().map(|it| it.get_ref()).enumerate() {
            let has_standby = workload.is_steered() && workload.standby_hosts().is_none();
            let Some(work) = work_of(index, workload).filter(|_| workload.is_enabled() && !has_standby)
            else {
                continue;
            };

            let hosts = self.hosts().filter(|(_, row)| row.role == Role::Workload(index));
            let clients = hosts.zip(numbers[index].consumer..).map(|((host, _), consumer)| Client {
                host,
                consumer,
                workload,
            });
            by_work.entry(work).or_default().extend(clients);
        }

        let is_down = |it: &Client<'_>| self.run.world.node(it.host).is_none() && self.run.is_struck(it.host);
        let absent = by_work.into_iter().filter_map(|((duty, topic), mut clients)| {
            // One that has stopped as planned helps nobody.
            clients.retain(|it| is_down(it) || it.workload.lifetime().stop.is_none());
            (!clients.is_empty() && clients.iter().all(is_down)).then_some(Peers { duty, topic, clients })
        });
        absent.collect()
    }

    fn absence(&self, peers: &Peers<'_>) -> String {
        let names = peers.clients.iter().map(|it| self.run.world.name(it.host).to_owned());
        trial_service_api::out_of_service(&Vec::from_iter(names))
    }

    /// A reader may leave records behind if it has a `stop`, or went down with its region. One that fails over has
    /// its own judge.
    fn must_finish(&self, Client { host, workload, .. }: &Client<'_>) -> bool {
        let regions = &self.run.regions;
        let is_region_lost = regions.get(host).is_some_and(|region| {
            let mut there = self.hosts().filter(|(other, row)| {
                regions.get(other) == Some(region) && matches!(row.role, Role::Server(_) | Role::Workload(_))
            });
            there.all(|(other, _)| self.run.is_struck(other))
        });
        workload.lifetime().stop.is_none() && !workload.is_steered() && !is_region_lost
    }

    fn unread_by(&self, Peers { duty, topic, clients }: &Peers<'_>) -> Vec<Pending> {
        let checkers = &self.watch.checkers;
        let topic = plan::topic_name(topic);
        let group = match *duty {
            Duty::Write => return Vec::new(),
            Duty::ReadInGroup(group) if clients.iter().any(|it| it.workload.worker().is_some()) => {
                return checkers.share_group_pending(self.run.world.now(), &group.to_owned().into(), &topic);
            }
            Duty::ReadInGroup(group) => Some(group),
            Duty::ReadAlone(_) => None,
        };

        // A pipeline is done with a record only once it has committed.
        let committed = self.committed_offsets();
        let done_to = |tp: &TopicPartition| {
            let plain = clients.iter().filter(|it| it.workload.producer().is_none());
            let of_group = group.and_then(|group| committed.get(&(group.to_owned(), tp.clone())).copied());
            plain
                .filter_map(|it| checkers.read_to(it.consumer, tp))
                .chain(of_group)
                .fold(Offset::ZERO, Offset::max)
        };

        let who = group.map_or("a consumer".to_owned(), |group| format!("group {group}"));
        let unread =
            self.record_ends().into_iter().filter(|(tp, end)| tp.topic == topic && done_to(tp) < *end);
        unread
            .map(|(tp, _)| Pending::new(Symptom::ConsumerBehind, format!("{who} has not finished {tp}")))
            .collect()
    }
}

fn work_of(index: usize, workload: &Workload) -> Option<(Duty<'_>, &str)> {
    let duty = match (workload.worker(), workload.consumer()) {
        (Some(worker), _) => Duty::ReadInGroup(worker.group),
        (None, Some(consumer)) => consumer.group.map_or(Duty::ReadAlone(index), Duty::ReadInGroup),
        (None, None) => workload.producer().map(|_| Duty::Write)?,
    };
    let topic =
        workload.pipeline().map(|pipeline| pipeline.from).or_else(|| workload.topics().first().copied())?;
    Some((duty, topic))
}
