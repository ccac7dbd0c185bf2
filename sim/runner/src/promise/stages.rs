//! Gives an account of each workload's records, and gathers those of the services.

use trial_checkers::Received;
use trial_client::producer::ProducerConfig;
use trial_node::Promise;
use trial_node::config::{Value, properties};
use trial_promises::PlacedStage;
use trial_run_record::promise::{HarmKind, Stage, Weakness};
use trial_run_record::{GroupFigures, Outage, OutageKind, RunRecord, ShareGroupRecord, Subject};
use trial_scenarios::plan::ClientNumbers;

use trial_workloads::Workload;

use crate::view::ClusterView;

const RESET: &str = "auto.offset.reset";
const SHARE_RESET: &str = "share.auto.offset.reset";
/// The topic configs that limit retention, each with the brokers' names for it in their order of precedence.
const RETENTION: [(&str, &[&str]); 2] = [
    ("retention.bytes", &["log.retention.bytes"]),
    ("retention.ms", &["log.retention.ms", "log.retention.minutes", "log.retention.hours"]),
];

/// Workloads that share a group and its topics, or else one workload.
pub(super) struct Team<'a> {
    pub name: String,
    group: Option<String>,
    /// Each with the prefix by which `--set` finds it.
    pub members: Vec<(&'a Workload, String)>,
    pub producers: Vec<u32>,
    pub consumers: Vec<u32>,
}

impl ClusterView<'_> {
    pub(super) fn stages(&self, record: &RunRecord) -> Vec<PlacedStage> {
        // Only a failover or a mirror can account for a cluster that was lost.
        let is_lost = self.lost_at().is_some();
        let teams = self.teams().into_iter().filter(|_| !is_lost);
        let mut stages = Vec::from_iter(teams.filter_map(|team| self.stage_of(&team, record)));

        for (watcher, view) in self.services().filter(|(it, _)| !is_lost || it.follows_all_clusters()) {
            // Two services may know one part, as Connect and a database know a connector. The later knows more.
            let mut own = watcher.stages(&view);
            for earlier in Vec::from_iter(
                stages
                    .extract_if(.., |it| it.unjudged.is_some() && own.iter().any(|own| own.name == it.name)),
            ) {
                for stage in own.iter_mut().filter(|stage| stage.name == earlier.name) {
                    stage.promise = earlier.promise;
                    stage.damage.splice(..0, earlier.damage.iter().cloned());
                }
            }
            stages.extend(own);
        }
        for missed in self.missed_deletions() {
            missed.add_to(&mut stages);
        }
        stages.into_iter().map(|stage| self.placed(stage, record)).collect()
    }

    /// Says which workloads with a guarantee were lost with this cluster, unless one of the `stages` accounts for them.
    pub(super) fn orphans(&self, stages: &[PlacedStage]) -> Vec<String> {
        let is_mirrored = |topic: &&str| {
            let mut readers = stages.iter().filter(|it| it.source_cluster == self.index());
            readers.any(|it| it.stage.reads.iter().any(|read| read == topic))
        };
        let orphans = self.lost_teams(|workload| {
            let terms = workload.promise().or(self.run.scenario.promise);
            let is_copied =
                matches!(workload, Workload::Produce(_)) && workload.topics().iter().all(is_mirrored);
            terms.is_some_and(|it| it.delivery.is_some()) && !is_copied
        });

        let sentence = |name| {
            format!(
                "the guarantee was not checked for {name}, because no failover moved its clients out of a lost cluster"
            )
        };
        orphans.into_iter().map(sentence).collect()
    }

    /// Names the writers whose acknowledged records may have vanished unseen before this cluster was lost. Only the final
    /// audit finds those that were never committed.
    pub(crate) fn unaudited_writers(&self) -> Vec<String> {
        self.lost_teams(|workload| producer_config(workload).is_some_and(|it| it.acks != -1))
    }

    /// Names the teams that were lost with this cluster, and that have a chosen workload.
    fn lost_teams(&self, is_chosen: impl Fn(&Workload) -> bool) -> Vec<String> {
        // The loss of the only cluster has a reservation of its own.
        if self.lost_at().is_none() || !self.watch.scenario.has_several_clusters() {
            return Vec::new();
        }

        let is_lost = |team: &Team<'_>| team.members.iter().any(|(it, _)| !it.moves_away() && is_chosen(it));
        self.teams().into_iter().filter(is_lost).map(|team| team.name).collect()
    }

    fn index(&self) -> usize {
        self.run.watch.cluster_ids().take_while(|id| *id != self.watch.id).count()
    }

    /// Names the workloads that read records only because they start earlier than Kafka's clients would.
    pub(crate) fn kinder_defaults(&self, record: &RunRecord) -> Vec<String> {
        let scenario = &self.watch.scenario;
        let sentence = |Team { name, group, members, .. }: Team<'_>| {
            let (workload, _) = members[0];
            let setting = match workload.consumer() {
                Some(role) => {
                    let figures = record.groups.iter().find(|it| it.name == name || it.group == group)?;
                    let matters = figures.backlog_records > 0 && !role.config.contains_key(RESET);
                    matters.then_some(RESET)?
                }
                None => {
                    let group = group.filter(|group| self.watch.checkers.share_group_had_backlog(group))?;
                    let mut entries = scenario.share_groups.iter().map(|it| it.get_ref());
                    let is_set = entries.any(|it| it.name == group && it.config.contains_key(SHARE_RESET));
                    (!is_set).then_some(SHARE_RESET)?
                }
            };
            Some(format!(
                "Trial started {name} at the earliest offset; with Kafka's default, {setting}=latest, it would have skipped records"
            ))
        };
        self.teams()
            .into_iter()
            .filter(|team| team.group.is_some() && !scenario.has_promise)
            .filter_map(sentence)
            .collect()
    }

    fn placed(&self, mut stage: Stage, record: &RunRecord) -> PlacedStage {
        let other = stage.reads_from.as_ref().and_then(|name| self.run.cluster_called(name));
        let source = other.as_ref().unwrap_or(self);

        stage.waits.extend(stage.group.iter().flat_map(|group| self.watch.lag.waits(group)));
        let limits = source.retention_limits(&stage.reads);
        if let Some(damage) = stage.harmed(HarmKind::Lost, stage.expired, "came too late for {}") {
            damage.weaknesses = limits;
        }

        let exposed = stage.reads.iter().filter(|_| stage.reads_uncommitted.is_some());
        let aborted_inputs = exposed.map(|topic| source.watch.checkers.aborted_records(topic)).sum();

        let is_needed = |it: &&Outage| match it.kind {
            OutageKind::Topic => {
                stage.writes.contains(&it.name) || stage.dead_letters.as_ref() == Some(&it.name)
            }
            // Without the remote metadata, segments only stay on the brokers for longer.
            OutageKind::InternalTopic => {
                stage.group.is_some() && !it.unnoticed && it.name != trial_coordinator::REMOTE_LOG_METADATA
            }
            _ => false,
        };
        let outages = record.outages.iter().filter(is_needed);
        let blocked = outages.map(|it| (it.from_ns, it.to_ns.unwrap_or(record.simulated_ns))).collect();
        PlacedStage { cluster: self.index(), blocked, source_cluster: source.index(), aborted_inputs, stage }
    }

    /// Lists the settings that limit the retention of these topics. One that another overrides is no suspect.
    pub(super) fn retention_limits(&self, names: &[String]) -> Vec<Weakness> {
        let scenario = &self.watch.scenario;
        let topics = scenario.topics.iter().map(|it| it.get_ref()).filter(|it| names.contains(&it.name));

        let mut given = Vec::new();
        for topic in topics.clone() {
            let own = RETENTION.iter().filter_map(|(name, _)| topic.config.get_key_value(*name));
            given.extend(own.map(|setting| (format!("topic.{}.", topic.name), setting)));
        }
        for (own, of_brokers) in RETENTION {
            let has_own =
                |name: &String| topics.clone().any(|it| it.name == *name && it.config.contains_key(own));
            if !names.iter().all(has_own) {
                let first = of_brokers.iter().find_map(|name| scenario.cluster.config.get_key_value(*name));
                given.extend(first.map(|setting| (String::new(), setting)));
            }
        }

        let mut limits = Vec::new();
        for (prefix, (name, value)) in given {
            let value = value.text();
            if value != "-1" {
                limits.push(Weakness::new(&prefix, (name, &value), "-1", "deleted unread records"));
            }
        }
        limits
    }

    pub(super) fn teams(&self) -> Vec<Team<'_>> {
        let scenario = &self.watch.scenario;
        let workloads =
            scenario.workloads.iter().map(|it| it.get_ref()).zip(ClientNumbers::of(scenario).0).enumerate();

        let mut teams: Vec<Team<'_>> = Vec::new();
        for (index, (workload, first)) in workloads.filter(|(_, (it, _))| it.is_enabled()) {
            let topic = workload.topics().first().copied().unwrap_or_default();
            let name = match workload {
                Workload::Probe(_) => continue,
                Workload::Pipeline(it) => format!("pipeline {}", it.group),
                Workload::Share(it) => ShareGroupRecord::name_of(&it.group),
                Workload::Consume(it) => {
                    it.group.as_deref().map_or(format!("the reader of {topic}"), GroupFigures::name_of)
                }
                Workload::Produce(_) | Workload::Bank(_) | Workload::Lists(_) => Stage::name_of_topic(topic),
            };

            let group = trial_explain::group_of(scenario, index);
            let known = teams.iter().position(|it| group.is_some() && it.group == group && it.name == name);
            let place = known.unwrap_or_else(|| {
                teams.push(Team {
                    name,
                    group,
                    members: Vec::new(),
                    producers: Vec::new(),
                    consumers: Vec::new(),
                });
                teams.len() - 1
            });

            let team = &mut teams[place];
            team.members
                .push((workload, format!("workload.{}.", scenario.workload_number(index).unwrap_or(0))));
            team.producers.extend(first.producer..first.producer + workload.clients());
            team.consumers.extend(first.consumer..first.consumer + workload.clients());
        }
        teams
    }

    fn stage_of(&self, team: &Team<'_>, record: &RunRecord) -> Option<Stage> {
        let (workload, _) = team.members[0];
        let promise = team.members.iter().find_map(|(it, _)| it.promise());
        let mut stage =
            Stage { name: team.name.clone(), group: team.group.clone(), promise, ..Stage::default() };

        match workload {
            Workload::Consume(_) => {
                stage.only_reads = true;
                stage.dead_letters =
                    team.members.iter().find_map(|(it, _)| it.poison()?.dead_letter_topic.clone());
                self.add_reads(team, &mut stage);
            }
            Workload::Share(it) => self.add_shared_reads(team, &it.group, &mut stage),
            Workload::Pipeline(_) => {
                self.add_reads(team, &mut stage);
                self.add_copies(team, record, &mut stage);
            }
            _ => self.add_writes(team, record, &mut stage),
        }

        // A failover accounts for the reads and the waits of the clients that it moves.
        if workload.is_steered() {
            stage.waits.clear();
            return Some(stage).filter(|it| it.is_origin && it.delivered > 0);
        }
        Some(stage)
    }

    fn add_writes(&self, team: &Team<'_>, record: &RunRecord, stage: &mut Stage) {
        let topic = team.members[0].0.topics()[0];
        let written = self.watch.checkers.written(&team.producers, topic);
        let gaps = record
            .unavailability
            .iter()
            .filter(|it| it.partition.rsplit_once('-').is_some_and(|(own, _)| own == topic));
        stage.is_origin = true;
        stage.drops_aborted = team.members[0].0.transacts();
        stage.delivered = written.acked;
        stage.waits = gaps.map(|it| (it.from_ns, it.to_ns.unwrap_or(record.simulated_ns))).collect();

        team.harmed(stage, HarmKind::Lost, written.lost, "lost {} after the acknowledgement", Subject::Lost);
        team.harmed(stage, HarmKind::Twice, written.repeated, "got {} again", Subject::Duplicated);
        self.add_output(team, topic, stage);
    }

    fn add_copies(&self, team: &Team<'_>, record: &RunRecord, stage: &mut Stage) {
        for counts in record.pipelines.iter().filter(|it| Some(&it.group) == team.group.as_ref()) {
            let group = || counts.group.clone();
            stage.delivered = counts.outputs;
            team.harmed(
                stage,
                HarmKind::Lost,
                counts.lost,
                "lost {}",
                Subject::PipelineLost { group: group() },
            );
            team.harmed(
                stage,
                HarmKind::Twice,
                counts.duplicated,
                "wrote {} twice",
                Subject::PipelineDuplicated { group: group() },
            );
            self.add_output(team, &counts.to, stage);
        }
    }

    fn add_output(&self, team: &Team<'_>, topic: &str, stage: &mut Stage) {
        stage.writes.push(topic.to_owned());
        let overtaken = self.watch.checkers.overtaken(&team.producers, topic);
        team.harmed(stage, HarmKind::OutOfOrder, overtaken, "has {} out of order", Subject::OutOfOrder);
    }

    fn add_reads(&self, team: &Team<'_>, stage: &mut Stage) {
        let mut resets = Vec::new();
        for (workload, prefix) in &team.members {
            let Some(role) = workload.consumer() else { continue };
            let prefix = format!("{prefix}consumer.");
            let reset = role.config.get(RESET).map(Value::text).filter(|it| it != "earliest");
            resets.extend(reset.map(|value| match value.as_str() {
                "none" => {
                    Weakness::new(&prefix, (RESET, &value), "earliest", "stopped a reader that had no offset")
                }
                _ => Weakness::skipping(&prefix, RESET, &value),
            }));
            if !role.reads_committed() {
                stage.reads_uncommitted = Some(Weakness::uncommitted(&prefix, "isolation.level"));
            }
        }

        stage.reads = team.inputs();
        let stops = team.members.iter().all(|(it, _)| it.lifetime().stop.is_some());
        add_received(stage, &self.watch.checkers.received_by(&team.consumers, &stage.reads, stops), resets);
    }

    fn add_shared_reads(&self, team: &Team<'_>, group: &str, stage: &mut Stage) {
        let config = self.watch.scenario.share_group_configs().remove(group).unwrap_or_default();
        let reads_committed = config.get("share.isolation.level").is_some_and(|it| it == "read_committed");
        stage.reads = team.inputs();
        stage.reads_uncommitted =
            (!reads_committed).then(|| Weakness::uncommitted("", "share.isolation.level"));
        stage.dead_letters = config.get("errors.deadletterqueue.topic.name").cloned();

        let received = self.watch.checkers.received_by_workers(self.run.world.now(), group, &stage.reads);
        let reset =
            Some(config.get(SHARE_RESET).map_or("latest", String::as_str)).filter(|it| *it != "earliest");
        add_received(
            stage,
            &received,
            Vec::from_iter(reset.map(|it| Weakness::skipping("", SHARE_RESET, it))),
        );
        stage.harmed(HarmKind::OutOfOrder, received.read, "took {} in no fixed order, as share groups do");

        if let Some(damage) =
            stage.harmed(HarmKind::Lost, received.given_up, "gave up on {} without a dead letter")
        {
            const LIMIT: &str = "group.share.delivery.count.limit";
            let of_brokers = self.watch.scenario.limit(LIMIT).to_string();
            let own = config.get_key_value("share.delivery.count.limit");
            let limit =
                own.map_or((LIMIT, of_brokers.as_str()), |(name, value)| (name.as_str(), value.as_str()));
            damage.weaknesses.push(Weakness::new("", limit, "10", "ended the deliveries of a record"));
        }
    }
}

fn add_received(stage: &mut Stage, received: &Received, resets: Vec<Weakness>) {
    stage.delivered = received.read;
    stage.expired = received.expired;
    if let Some(damage) = stage.harmed(HarmKind::Lost, received.skipped, "never got {}") {
        damage.weaknesses = resets;
    }
}

impl Team<'_> {
    pub fn inputs(&self) -> Vec<String> {
        let topics = self
            .members
            .iter()
            .flat_map(|(it, _)| it.pipeline().map_or_else(|| it.topics(), |it| vec![it.from]));
        trial_sorted::SortedSet::from_iter(topics).into_iter().map(str::to_owned).collect()
    }

    /// Notes harm to the records that it wrote, with the settings that allow such harm.
    fn harmed(&self, stage: &mut Stage, kind: HarmKind, count: u64, what: &str, subject: Subject) {
        if let Some(damage) = stage.harmed(kind, count, what) {
            damage.subject = subject;
            damage
                .weaknesses
                .extend(self.members.iter().find_map(|(workload, prefix)| allowing(kind, workload, prefix)));
        }
    }
}

fn producer_config(workload: &Workload) -> Option<ProducerConfig> {
    ProducerConfig::from_properties(&properties(workload.producer()?.config)).ok()
}

fn allowing(harm: HarmKind, workload: &Workload, prefix: &str) -> Option<Weakness> {
    let producer = producer_config(workload)?;
    let semantics =
        |own: Promise, effect| Weakness::new(prefix, ("semantics", own.name()), "exactly-once", effect);
    let prefix = format!("{prefix}producer.");

    match (harm, workload.pipeline().map(|it| it.semantics)) {
        (HarmKind::Lost, Some(own @ Promise::AtMostOnce)) => {
            Some(semantics(own, "committed offsets before the output"))
        }
        (HarmKind::Twice, Some(own @ Promise::AtLeastOnce)) => {
            Some(semantics(own, "committed offsets apart from the output"))
        }
        _ if producer.acks != -1 => {
            let effect = if harm == HarmKind::Lost {
                "did not wait for the followers"
            } else {
                "ruled out idempotence"
            };
            Some(Weakness::new(&prefix, ("acks", &producer.acks.to_string()), "all", effect))
        }
        (HarmKind::Twice | HarmKind::OutOfOrder, _) if !producer.idempotence => Some(Weakness::new(
            &prefix,
            ("enable.idempotence", "false"),
            "true",
            "let brokers take retries for new records",
        )),
        _ => None,
    }
}
