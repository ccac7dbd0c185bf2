//! The rules for which replicas a broker has, in which role, with which settings, and in which directory (KIP-858).

use trial_broker::replica::inspect::{DirectoryStatus, Inspector};
use trial_log::TimestampType;
use trial_metadata::{PartitionRegistration, RESERVED_DIRECTORIES};
use trial_node::{Effect, Message, TopicIdPartition};
use trial_sorted::SortedSet;
use trial_wire::{RequestKind, ResponseKind, Uuid};

use super::admission::{has_policy, stamps};
use super::replicas::Replica;
use super::scene::Scene;
use super::throttle::lists;
use crate::Breaches;

/// The partition folders that a broker found at its start: the directory, the folder's name, and the topic id.
#[derive(Clone)]
pub(super) struct Folders(Vec<(usize, String, Option<Uuid>)>);

#[derive(Clone, Default)]
pub(super) struct Hosting {
    /// The replicas whose directory the controller has yet to accept.
    unreported: SortedSet<TopicIdPartition>,
}

impl Folders {
    pub fn of(broker: Inspector<'_>) -> Folders {
        let name = |path: &str| path.rsplit('/').next().unwrap_or(path).to_owned();
        Folders(broker.unclaimed_folders().map(|(place, path, owner)| (place, name(path), owner)).collect())
    }

    fn holding(&self, name: &str, topic_id: Uuid) -> Vec<usize> {
        let own = self
            .0
            .iter()
            .filter(|(_, folder, owner)| folder == name && owner.is_none_or(|it| it == topic_id));
        own.map(|(place, ..)| *place).collect()
    }
}

impl Hosting {
    pub fn hears(&mut self, response: &ResponseKind) {
        let ResponseKind::AssignReplicasToDirs(response) = response else { return };
        for topic in response.directories.iter().flat_map(|directory| &directory.topics) {
            for accepted in topic.partitions.iter().filter(|it| it.error_code == 0) {
                self.unreported.remove(&TopicIdPartition {
                    topic_id: topic.topic_id,
                    partition: accepted.partition_index,
                });
            }
        }
    }

    /// Judges the replicas that a step has added. `folders` is set for the step that loads them.
    pub fn stepped(
        &mut self,
        scene: &Scene<'_>,
        folders: Option<&Folders>,
        effects: &[Effect],
        out: &mut Breaches,
    ) {
        for (_, replica) in scene.replicas.changes().filter(|(before, _)| before.is_none()) {
            let Some(state) = scene.image.partition(replica.tp) else { continue };
            let directories = Vec::from_iter(scene.broker.directories());
            let id = directories[replica.directory].id;
            if state.directory(scene.me) != id {
                self.unreported.insert(replica.tp);
            }

            let holding = folders.map(|it| it.holding(&scene.name(replica.tp), replica.tp.topic_id));
            let is_new = folders.is_none() || state.partition_epoch == 0;
            let allowed =
                places(&directories, state.directory(scene.me), &holding.unwrap_or_default(), is_new);
            // A directory may have failed since, but the step that loads the replicas has no earlier count to compare.
            if !allowed.contains(&replica.directory) && !effects.iter().any(is_directory_failure) {
                out.push(format!(
                    "put {} into directory {}; due: one of {allowed:?}",
                    scene.name(replica.tp),
                    replica.directory
                ));
            }
        }

        for effect in effects {
            if let Effect::Send { message: Message::Request(request), .. } = effect
                && let RequestKind::AssignReplicasToDirs(request) = &*request.body
                && request.directories.is_empty()
            {
                out.push("sent AssignReplicasToDirs without a replica".to_owned());
            }
        }
        for replica in
            scene.replicas.all().iter().filter(|it| scene.replicas.resolved.contains(&it.tp.topic_id))
        {
            check_settings(scene, replica, out);
        }
    }

    /// Compares the replicas with the metadata.
    pub fn check_roles(&mut self, scene: &Scene<'_>, out: &mut Breaches) {
        for replica in scene.replicas.all() {
            let state = scene.image.partition(replica.tp).filter(|state| state.replicas.contains(&scene.me));
            let is_online = scene.broker.directories().nth(replica.directory).is_some_and(|it| it.online);
            if !is_online || !state.is_some_and(|state| has_role(scene, replica, state)) {
                out.push(format!(
                    "has {replica:?} of {}; the metadata says {state:?}",
                    scene.name(replica.tp)
                ));
            }
        }

        if scene.broker.directories().all(|directory| directory.online) {
            let all = scene.image.topics().values().flat_map(|topic| topic.partitions.values());
            let assigned = all.filter(|state| state.replicas.contains(&scene.me)).count();
            if assigned != scene.replicas.all().len() {
                out.push(format!("has {} replicas, but is assigned {assigned}", scene.replicas.all().len()));
            }
        }

        self.unreported.retain(|tp| {
            let (Some(replica), Some(state)) = (scene.replicas.now(*tp), scene.image.partition(*tp)) else {
                return false;
            };
            let is_known = scene
                .broker
                .directories()
                .nth(replica.directory)
                .is_some_and(|it| it.id == state.directory(scene.me));
            let is_forgotten = !is_known && !scene.broker.reports_directory(*tp);
            if is_forgotten {
                out.push(format!("does not tell the controller the directory of {}", scene.name(*tp)));
            }
            !is_known && !is_forgotten
        });
    }
}

fn is_directory_failure(effect: &Effect) -> bool {
    matches!(effect, Effect::Trace(trial_node::TraceEvent::LogDirOffline { .. }))
}

/// Returns the directories in which a replica may be opened, given those that hold a log of it.
///
/// A replica that may have a log in a failed directory must stay offline, or it would come back empty.
pub(super) fn places(
    directories: &[DirectoryStatus],
    assigned: Uuid,
    holding: &[usize],
    is_new: bool,
) -> Vec<usize> {
    let online = || (0..directories.len()).filter(|place| directories[*place].online);
    let is_assigned = |place: &usize| directories[*place].id == assigned;
    let is_free =
        online().count() == directories.len() || (is_new && assigned.as_u128() < RESERVED_DIRECTORIES);
    let choices: [Vec<usize>; 4] = [
        online().filter(|place| holding.contains(place) && is_assigned(place)).collect(),
        online().filter(|place| holding.contains(place)).collect(),
        online().filter(is_assigned).collect(),
        online().filter(|_| is_free).collect(),
    ];
    choices.into_iter().find(|choice| !choice.is_empty()).unwrap_or_default()
}

fn has_role(scene: &Scene<'_>, replica: &Replica, state: &PartitionRegistration) -> bool {
    // The controller's answer to a proposal may come before the metadata.
    if replica.partition_epoch != state.partition_epoch {
        return replica.partition_epoch > state.partition_epoch && replica.leads;
    }

    let has_members = replica.isr.len() == state.isr.len()
        && state.isr.iter().all(|id| replica.isr.contains(id))
        && replica.followers.len() + 1 == state.replicas.len()
        && replica.followers.iter().all(|it| it.id != scene.me && state.replicas.contains(&it.id));
    (replica.leader, replica.leader_epoch) == (state.leader, state.leader_epoch)
        && replica.leads == (state.leader == scene.me)
        && (!replica.leads || has_members)
}

fn check_settings(scene: &Scene<'_>, replica: &Replica, out: &mut Breaches) {
    let (Some(config), Some(inspected)) =
        (scene.replicas.config(replica.tp), scene.broker.replica(replica.tp))
    else {
        return;
    };
    let log = inspected.log().config();
    let is_listed = |list| lists(list, replica.tp.partition, scene.me);
    let throttled = (
        is_listed(&config.leader_replication_throttled_replicas),
        is_listed(&config.follower_replication_throttled_replicas),
    );

    let stamped = log.message_timestamp_type == TimestampType::LogAppendTime;
    let used = (
        replica.min_insync_replicas,
        inspected.throttled(),
        log.max_message_bytes,
        stamped,
        log.compact,
        log.delete,
    );
    let policies = (has_policy(config, "compact"), has_policy(config, "delete"));
    let due = (
        config.min_insync_replicas,
        throttled,
        config.max_message_bytes,
        stamps(config),
        policies.0,
        policies.1,
    );
    if used != due {
        out.push(format!(
            "has the minimum ISR, throttles, size limit, LogAppendTime and policies {used:?} for {}; due: {due:?}",
            scene.name(replica.tp)
        ));
    }
}
