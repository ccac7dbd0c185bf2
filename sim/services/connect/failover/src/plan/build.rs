//! Builds a plan step by step, and refuses a step that cannot work.

use trial_node::Time;
use trial_service_api::{Problem, ScenarioView, Spanned};
use trial_sorted::{SortedMap, SortedSet};
use trial_text::format::listed;
use trial_workloads::Workload;

use super::{Plan, Route, Stay, Step, Topology};
use crate::table::{FailoverStep, Offsets};

const STEPS_MAX: usize = 100;

/// The key of a mistake, and its message.
type Mistake = (&'static str, String);

impl Plan {
    pub fn new(
        entries: Vec<Spanned<FailoverStep>>,
        scenario: &dyn ScenarioView,
        has_directory: bool,
    ) -> Result<Plan, Problem> {
        let topology = Topology::of(scenario);
        let mut plan = Plan { routes: routes(&topology, scenario), topology, steps: Vec::new() };

        for entry in entries {
            let from = entry.span().start;
            let added = plan.add(entry.into_inner(), scenario, has_directory);
            added.map_err(|(key, what)| Problem::new(from, key, format!("failover: {what}")))?;
        }
        Ok(plan)
    }

    fn add(
        &mut self,
        entry: FailoverStep,
        scenario: &dyn ScenarioView,
        has_directory: bool,
    ) -> Result<(), Mistake> {
        let from = entry.from.as_deref().map_or(Ok(0), |name| self.cluster("from", name))?;
        let to = entry.to.as_deref().map_or(Ok(from), |name| self.cluster("to", name))?;
        let (producers, groups) = Default::default();
        let mut step = Step { entry, from, to, producers, groups, left_behind: Vec::new() };
        self.check_times(&step.entry, scenario)?;
        self.check_means(&step, has_directory)?;

        for route in self.select(&step)? {
            self.take_along(route, &mut step, scenario)?;
        }
        if step.entry.catches_up() {
            self.check_copies(&step)?;
        }
        if step.moves() {
            let moves_all = step.entry.topics.is_none() && step.entry.groups.is_none();
            let topics = step.topics();
            let mut hosted = self.topology.view(scenario, from).hosted_workloads();
            hosted.retain(|(it, _)| {
                let is_meant = moves_all || it.topics().iter().any(|name| topics.contains(name));
                is_meant && !can_move(it)
            });
            step.left_behind = hosted.into_iter().flat_map(|(_, hosts)| hosts).collect();
        }

        self.steps.push(step);
        Ok(())
    }

    fn cluster(&self, key: &'static str, name: &str) -> Result<usize, Mistake> {
        self.topology.find(name).ok_or_else(|| {
            let advice = match &self.topology.clusters[..] {
                [only] if only.is_empty() => "write a [[cluster]] with a name for each".to_owned(),
                names => format!("the scenario has {}", listed(names, 10)),
            };
            (key, format!("there is no cluster {name:?}; {advice}"))
        })
    }

    fn check_times(&self, entry: &FailoverStep, scenario: &dyn ScenarioView) -> Result<(), Mistake> {
        let (warmup, duration) = (scenario.warmup(), scenario.duration());
        if self.steps.len() == STEPS_MAX {
            return Err(("", format!("a scenario can have at most {STEPS_MAX} steps")));
        }
        if entry.at < warmup {
            return Err(("at", format!("at must not be before the load starts (warmup {warmup})")));
        }
        if entry.acts_at() >= Time::ZERO + duration {
            let key = if entry.at < duration { "notice" } else { "at" };
            let acts_at = entry.acts_at().in_words();
            let what = format!("it acts at {acts_at}, but must before the load ends (duration {duration})");
            return Err((key, what));
        }

        let earlier = self.steps.last().map(|step| &step.entry);
        if earlier.is_some_and(|it| it.at > entry.at || it.acts_at() > entry.acts_at()) {
            return Err((
                "at",
                "it would come before the step above it; list them in order of time".to_owned(),
            ));
        }
        Ok(())
    }

    /// Checks that the scenario has what the step's settings rely on.
    fn check_means(&self, step: &Step, has_directory: bool) -> Result<(), Mistake> {
        let entry = &step.entry;
        let [from, to] = [step.from, step.to].map(|cluster| self.topology.name(cluster));
        if entry.to.is_some() && !step.moves() {
            return Err(("to", format!("from and to are both {from}; leave `to` out if the clients stay")));
        }
        if !step.moves() && (entry.planned || entry.acts_at() > entry.lost_at()) {
            return Err(("", "it needs `to`, the cluster that the clients move to".to_owned()));
        }
        if entry.planned && !has_directory {
            let what = "a planned move needs a directory that stops the writes; add a line [directory]";
            return Err(("planned", what.to_owned()));
        }

        let has_checkpoints = self.topology.checkpoints(step.from, step.to).is_some();
        if entry.offsets == Offsets::Checkpoints && step.moves() && !has_checkpoints {
            let what = format!(
                "no mirror from {from} to {to} writes checkpoints; add one, or use offsets = \"timestamp\""
            );
            return Err(("offsets", what));
        }
        Ok(())
    }

    /// Lists the routes that a step concerns.
    fn select(&self, step: &Step) -> Result<Vec<usize>, Mistake> {
        let from = self.topology.name(step.from);
        let present = || self.routes.iter().filter(|route| route.last_stay().cluster == step.from);
        let uses = |route: &Route, topic: &String| route.last_stay().topics.contains(topic);
        let FailoverStep { topics, groups, .. } = &step.entry;

        if let Some(topic) = topics.iter().flatten().find(|it| !present().any(|route| uses(route, it))) {
            let what =
                format!("no produce workload or group on {from} uses the topic {topic:?} at that time");
            return Err(("topics", what));
        }
        let is_present = |group: &String| present().any(|route| route.group() == Some(group));
        if let Some(group) = groups.iter().flatten().find(|group| !is_present(group)) {
            return Err((
                "groups",
                format!("no consume workload on {from} has the group {group:?} at that time"),
            ));
        }

        let came_from_target =
            |route: &Route| step.moves() && route.stays.iter().any(|it| it.cluster == step.to);
        let goes_back = present().any(came_from_target);
        let is_asked_for = |route: &Route| match (topics, groups, route.group()) {
            (None, None, _) => !goes_back || came_from_target(route),
            (_, Some(groups), Some(group)) => groups.iter().any(|it| it == group),
            (topics, ..) => topics.iter().flatten().any(|topic| uses(route, topic)),
        };

        // The workloads of one group and one home stay together.
        let member = |route: &'_ Route| Some((route.group()?.to_owned(), route.stays[0].cluster));
        let members = SortedSet::from_iter(present().filter(|route| is_asked_for(route)).filter_map(member));
        let selected = (0..self.routes.len()).filter(|index| {
            let route = &self.routes[*index];
            route.last_stay().cluster == step.from
                && (is_asked_for(route) || member(route).is_some_and(|it| members.contains(&it)))
        });

        Some(Vec::from_iter(selected)).filter(|routes| !routes.is_empty()).ok_or_else(|| {
            (
                "from",
                format!("{from} has no produce workload and no group at that time, so nothing would move"),
            )
        })
    }

    /// Adds a route to a step, and a stay to the route if the step moves it.
    fn take_along(
        &mut self,
        index: usize,
        step: &mut Step,
        scenario: &dyn ScenarioView,
    ) -> Result<(), Mistake> {
        let before = self.routes[index].last_stay().topics.clone();
        let after = if step.moves() { self.topics_after(&self.routes[index], step)? } else { before.clone() };

        let route = &mut self.routes[index];
        let target = self.topology.view(scenario, step.to);
        let own_hosts = &route.hosts[&route.stays[0].cluster];
        let standbys = own_hosts.iter().map(|host| target.own_name(&format!("standby-{host}"))).collect();
        let hosts = route.hosts.entry(step.to).or_insert(standbys).clone();

        match route.group() {
            Some(group) => {
                let moved = step.groups.entry(group.to_owned()).or_default();
                moved.topics_before.extend(before);
                moved.topics_after.extend(after.iter().cloned());
                moved.hosts.extend(hosts);
            }
            None => step.producers.entry(after[0].clone()).or_default().extend(hosts),
        }
        if step.moves() {
            route.stays.push(Stay { step: Some(self.steps.len()), cluster: step.to, topics: after });
        }
        Ok(())
    }

    /// Lists the topics that a workload uses in its next cluster.
    fn topics_after(&self, route: &Route, step: &Step) -> Result<Vec<String>, Mistake> {
        let [from, to] = [step.from, step.to].map(|cluster| self.topology.name(cluster));
        let topics = &route.last_stay().topics;

        let Some(group) = route.group() else {
            let topic = &topics[0];
            if self.topology.has(step.to, topic) {
                return Ok(topics.clone());
            }
            let copy = self.topology.copy(step.from, topic, step.to);
            let copy = copy.map_or(String::new(), |copy| format!(", only the mirror's copy {copy:?}"));
            let what = format!(
                "{to} has no topic {topic:?} for the producers to write to{copy}; add a [[topic]] with cluster = {to:?}"
            );
            return Err(("to", what));
        };

        // Copies that it has taken on in an earlier step need not exist everywhere.
        let is_needed = |topic: &String| route.stays[0].topics.contains(topic);
        let mut after = SortedSet::new();
        for topic in topics {
            let counterparts = self.topology.counterparts(step.from, topic, step.to);
            if counterparts.is_empty() && (is_needed(topic) || !topics.iter().any(is_needed)) {
                let what = format!(
                    "{to} has neither the topic {topic:?} nor a copy of it for the group {group:?} to read; \
                     add a [[mirror]] from {from} to {to} that copies it"
                );
                return Err(("to", what));
            }
            after.extend(counterparts);
        }
        Ok(after.into_iter().collect())
    }

    fn check_copies(&self, step: &Step) -> Result<(), Mistake> {
        let [from, to] = [step.from, step.to].map(|cluster| self.topology.name(cluster));
        let is_uncopied = |topic: &&String| self.topology.copy(step.from, topic, step.to).is_none();
        step.producers.keys().find(is_uncopied).map_or(Ok(()), |topic| {
            let what =
                format!("no mirror copies {topic:?} from {from} to {to}, so the move would wait forever");
            Err(("planned", format!("{what}; add a [[mirror]]")))
        })
    }
}

fn can_move(workload: &Workload) -> bool {
    match workload {
        Workload::Produce(_) => true,
        Workload::Consume(entry) => entry.group.is_some(),
        _ => false,
    }
}

/// Begins a route for each workload that can move.
fn routes(topology: &Topology, scenario: &dyn ScenarioView) -> Vec<Route> {
    let mut routes = Vec::new();
    for cluster in 0..topology.clusters.len() {
        let hosted = topology.view(scenario, cluster).hosted_workloads().into_iter().enumerate();
        for (index, (workload, hosts)) in hosted.filter(|(_, (workload, _))| can_move(workload)) {
            let topics = workload.topics().into_iter().map(str::to_owned).collect();
            routes.push(Route {
                workload: workload.clone(),
                index,
                hosts: SortedMap::from([(cluster, hosts)]),
                stays: vec![Stay { step: None, cluster, topics }],
            });
        }
    }
    routes
}
