//! `[[mirror]]` as a service of scenarios.

mod flow;
mod original;
mod routes;
mod secret;
pub(crate) mod suspects;
mod table;

use std::sync::Arc;

use trial_connect_api::TaskId;
use trial_java::WholePattern;
use trial_node::Span;
use trial_service_api::{
    ConfigNames, Deployment, Inventory, JmxExporter, Manifest, Original, Problem, Process, ReservationKind,
    ScenarioView, Service, ServiceHost, ServiceSuspect, SettingTable, Spanned, WatchOptions, Watcher,
};
use trial_text::format::listed;

pub use self::flow::Flow;
use self::routes::Copies;
pub(crate) use self::table::ExpectedMirror;
use self::table::MirrorTable;
use crate::connectors::Class;
use crate::settings::is_own;
use crate::watcher::{MirrorWatcher, properties};
use crate::{ConfigUse, config_use, is_unobeyed};

const NAMES_MAX: usize = 10;

/// Runs MirrorMaker 2 between a scenario's clusters.
#[derive(Clone, Copy, Debug)]
pub struct Mirrors;

impl Service for Mirrors {
    type Entry = MirrorTable;
    type Expected = ExpectedMirror;

    const MANIFEST: Manifest = Manifest {
        properties: properties::ALL,
        shared_properties: &[trial_connect_worker::FAILED_TASK],
        configs: Some(ConfigNames { is_own, standard: |written| written.trim().to_owned() }),
        in_every_cluster: true,
        reader: Some(secret::settings),
        ..Manifest::new("mirror", "mirrors")
    };

    fn deploy(
        &self,
        entries: Vec<Spanned<MirrorTable>>,
        expected: Vec<ExpectedMirror>,
        scenario: &dyn ScenarioView,
    ) -> Result<Box<dyn Deployment>, Problem> {
        let all = flows(&entries, scenario)?;
        if !expected.iter().all(|it| all.iter().any(|flow| it.fits(&flow.from, &flow.to))) {
            let what = "expect.mirrors: no [[mirror]] has this `from` and `to`";
            return Err(Problem::new(0, "mirrors", what));
        }

        let cluster = scenario.cluster_name().unwrap_or_default();
        let inventory = inventory(cluster, &all, &routes::copies(&all, scenario)?);
        let flows = all.into_iter().filter(|flow| flow.to == cluster).collect();
        Ok(Box::new(MirrorDeployment { flows, expected, inventory }))
    }
}

/// Lists the flows of all clusters.
fn flows(entries: &[Spanned<MirrorTable>], scenario: &dyn ScenarioView) -> Result<Vec<Arc<Flow>>, Problem> {
    let mut flows: Vec<Arc<Flow>> = Vec::new();
    for entry in entries {
        let (position, table) = (entry.span().start, entry.get_ref());
        let find = |key, name: &str| {
            scenario.cluster(name).ok_or_else(|| Problem::new(position, key, no_such_cluster(name, scenario)))
        };
        let (from, to) = (find("from", &table.from)?, find("to", &table.to)?);
        if from.cluster_name() == to.cluster_name() {
            return Err(Problem::new(
                position,
                "to",
                "a mirror cannot copy a cluster to itself; name another in `to`",
            ));
        }

        for clusters in [[from, to]].into_iter().chain(table.both_ways.then_some([to, from])) {
            let flow = Flow::new(position, table, clusters);
            if flows.iter().any(|other| other.from == flow.from && other.to == flow.to) {
                let what = format!("{flow} is there twice; list all its topics in one `topics`");
                return Err(Problem::new(position, "from", what));
            }
            flows.push(Arc::new(flow));
        }
    }
    Ok(flows)
}

fn no_such_cluster(name: &str, scenario: &dyn ScenarioView) -> String {
    match &scenario.clusters()[..] {
        [] | [_] => "a mirror needs two clusters; write a [[cluster]] with a name for each".to_owned(),
        names => format!("there is no cluster {name:?}; the scenario has {}", listed(names, NAMES_MAX)),
    }
}

fn inventory(cluster: &str, flows: &[Arc<Flow>], copies: &Copies) -> Inventory {
    let mut inventory = Inventory::default();
    let mut topics = copies.clone();
    for flow in flows {
        let own = flow.own_topics().into_iter();
        topics.extend(own.map(|(side, name, ..)| ((flow.settings.alias(side).to_owned(), name), 1)));
        let of_workers = flow.workers.topics.iter().filter(|topic| !topic.is_declared);
        topics.extend(of_workers.map(|it| ((flow.to.clone(), it.name.clone()), it.partitions.max(1) as u32)));
    }
    inventory
        .internal_topics
        .extend(topics.into_iter().filter(|((on, _), _)| on == cluster).map(|((_, name), n)| (name, n)));

    for flow in flows.iter().filter(|flow| flow.to == cluster) {
        inventory
            .hosts
            .extend(flow.hosts.iter().map(|name| ServiceHost { name: name.clone(), has_disk: false }));
        inventory.groups.push(flow.workers.group.clone());
        inventory.actors.push(flow.actor());
        if flow.is_exactly_once {
            let first = TaskId { connector: Class::Source.simple_name().to_owned(), task: 0 };
            inventory
                .transactional_ids
                .push(trial_connect_worker::task::transactional_id(&flow.workers.group, &first));
        }

        // A lost worker's tasks wait, and a connector that starts during an outage waits for its next refresh.
        let refreshes = [flow.settings.refresh_topics, flow.settings.refresh_groups];
        let recovery =
            flow.workers.rebalance_delay + refreshes.into_iter().flatten().max().unwrap_or(Span::ZERO);
        inventory.recovery = inventory.recovery.max(recovery);

        let not_obeyed = flow.config.iter().filter(|(name, value)| {
            is_unobeyed(name, value) || (*name == "source.cluster.alias" && **value != flow.from)
        });
        inventory.reservations.extend(not_obeyed.map(|(name, _)| {
            ReservationKind::SettingIgnored
                .because(format!("{name} is not supported: it can change what {flow} copies"))
        }));

        for (name, value) in &flow.config {
            inventory.notes.extend(
                WholePattern::note_on(value)
                    .map(|note| ReservationKind::Reading.because(format!("{flow}: {name}: {note}"))),
            );
        }

        let idle = Vec::from_iter(
            flow.config.keys().filter(|name| config_use(name) == ConfigUse::NoEffect).cloned(),
        );
        inventory.notes.extend((!idle.is_empty()).then(|| {
            let names = idle.join(", ");
            ReservationKind::NoEffect.because(format!(
                "{flow} ignores {names}; configs of its clients have Java's names, and start with consumer. or producer.override."
            ))
        }));
    }
    inventory
}

/// The mirrors that copy to one cluster.
#[derive(Debug)]
pub struct MirrorDeployment {
    flows: Vec<Arc<Flow>>,
    pub(crate) expected: Vec<ExpectedMirror>,
    inventory: Inventory,
}

impl MirrorDeployment {
    /// Lists the flows into its cluster.
    pub fn flows(&self) -> &[Arc<Flow>] {
        &self.flows
    }
}

impl Deployment for MirrorDeployment {
    fn peers(&self) -> Vec<Vec<String>> {
        self.flows.iter().map(|flow| flow.hosts.clone()).collect()
    }

    fn inventory(&self) -> Inventory {
        self.inventory.clone()
    }

    fn check(&self, scenario: &dyn ScenarioView) -> Vec<Problem> {
        let with_source = self.flows.iter().filter_map(|flow| Some((flow, scenario.cluster(&flow.from)?)));
        with_source.flat_map(|(flow, source)| flow.check([source, scenario])).collect()
    }

    fn processes(&self, scenario: &dyn ScenarioView) -> Vec<Process> {
        self.flows.iter().flat_map(|flow| flow.processes(scenario)).collect()
    }

    fn originals(&self, scenario: &dyn ScenarioView) -> Result<Vec<Original>, String> {
        self.flows
            .iter()
            .flat_map(|flow| flow.hosts.iter().map(|host| flow.original(host, scenario)))
            .collect()
    }

    /// Copies keep the ids of their originals, which the target's checkers must not take for their own clients'.
    fn writes_for_outside_clients(&self) -> bool {
        !self.flows.is_empty()
    }

    fn watcher(self: Arc<Self>, _: WatchOptions) -> Box<dyn Watcher> {
        Box::new(MirrorWatcher::new(self))
    }

    fn exporter(&self) -> Option<JmxExporter> {
        let hosts = Vec::from_iter(self.flows.iter().flat_map(|flow| flow.hosts.clone()));
        (!hosts.is_empty()).then(|| trial_connect_worker::exporter("mirrormaker2", hosts))
    }

    fn settings(&self, scenario: &dyn ScenarioView) -> Vec<SettingTable> {
        self.flows.iter().flat_map(|flow| flow.setting_tables(scenario)).collect()
    }

    fn suspects(&self) -> Vec<ServiceSuspect> {
        self.flows.iter().flat_map(|flow| flow.suspects.clone()).collect()
    }
}
