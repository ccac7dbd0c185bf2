//! `[directory]`: a server that knows in which cluster each topic and group lives.
//!
//! A client keeps to its last answer while the directory is away, but cannot start without one.
//!
//! A planned move has these stages. The directory takes one step at a time, and waits as long as it must.
//! Each minute it looks up the ends again, since the old cluster may have lost records.
//!
//! 1. Every producer of the topic delivers its records, stops, and says so.
//! 2. The copy has the last record of each partition.
//! 3. The groups have read and committed those records.
//! 4. Producers and groups start on the new cluster, the groups right after those records.
//!
//! `catch_up = false` leaves out stages 2 and 3, and groups go on as `offsets` says. Writes stop for less
//! time, but a lagging mirror lets new records overtake old ones, which violates `move-order`. `trial run
//! topic-moved` shows it.

mod handover;
mod node;
mod protocol;
#[cfg(test)]
mod tests;

use std::any::Any;
use std::sync::Arc;

use serde::Deserialize;
use trial_node::{Endpoint, Pending, Span, Symptom};
use trial_service_api::{
    Deployment, Findings, Inventory, Manifest, Original, Problem, Process, ReservationKind, RunView,
    ScenarioView, Service, ServiceHost, Spanned, WatchOptions, Watcher,
};
use trial_text::quantity;
use trial_wire::StrBytes;

use self::node::{DirectoryConfig, DirectoryNode};
pub(crate) use self::protocol::{DirectoryAddress, Listing, Query, StartOffset};
use crate::inspector::Access;
use crate::service::plan_of;

const PORT: u16 = 8500;
const REFRESH_MIN: Span = Span::from_millis(100);
const REFRESH_MAX: Span = Span::from_secs(300);

/// Runs the directory through which the clients of a `[[failover]]` find their cluster.
#[derive(Clone, Copy, Debug)]
pub struct Directory;

/// A directory. With it, clients move when it tells them to, and not by the clock. Its host is `directory`, in the
/// region of its `cluster`.
#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct DirectoryTable {
    /// The time between a client's lookups, from 100 ms to 5 minutes.
    #[serde(default = "one_second", with = "quantity::SpanText")]
    pub refresh: Span,
    /// The user to authenticate as in each cluster, from its `users`.
    pub user: Option<String>,
}

fn one_second() -> Span {
    Span::from_secs(1)
}

impl Service for Directory {
    type Entry = DirectoryTable;
    type Expected = ();

    const MANIFEST: Manifest = Manifest::new("directory", "directory");

    fn deploy(
        &self,
        entries: Vec<Spanned<DirectoryTable>>,
        _: Vec<()>,
        scenario: &dyn ScenarioView,
    ) -> Result<Box<dyn Deployment>, Problem> {
        match &entries[..] {
            [only] if address(scenario).is_none() => Ok(Box::new(DirectoryDeployment {
                from: only.span().start,
                table: only.get_ref().clone(),
                host: scenario.own_name("directory"),
            })),
            _ => {
                let from = entries.last().map_or(0, |entry| entry.span().start);
                Err(Problem::new(from, "", "a scenario can have one [directory]"))
            }
        }
    }
}

/// Finds the scenario's directory.
pub(crate) fn address(scenario: &dyn ScenarioView) -> Option<DirectoryAddress> {
    let (_, deployment) = scenario.deployments(Directory::MANIFEST.table).pop()?;
    let directory = (&*deployment as &dyn Any).downcast_ref::<DirectoryDeployment>()?;
    Some(DirectoryAddress {
        endpoint: Endpoint::new(directory.host.clone(), PORT),
        refresh: directory.table.refresh,
    })
}

#[derive(Debug)]
struct DirectoryDeployment {
    /// The offset of the table in its file.
    from: usize,
    table: DirectoryTable,
    host: String,
}

impl Deployment for DirectoryDeployment {
    fn inventory(&self) -> Inventory {
        Inventory {
            hosts: vec![ServiceHost { name: self.host.clone(), has_disk: false }],
            ..Inventory::default()
        }
    }

    fn check(&self, scenario: &dyn ScenarioView) -> Vec<Problem> {
        let Some(plan) = plan_of(scenario) else {
            return vec![Problem::new(
                self.from,
                "",
                "directory: no client would ask it; add a [[failover]]",
            )];
        };

        let mut mistakes = Vec::new();
        if !(REFRESH_MIN..=REFRESH_MAX).contains(&self.table.refresh) {
            mistakes
                .push(("refresh", format!("directory: refresh must be from {REFRESH_MIN} to {REFRESH_MAX}")));
        }
        let used = plan.steps.iter().filter(|step| step.entry.planned).flat_map(|step| [step.from, step.to]);
        let mut views = used.map(|cluster| plan.topology.view(scenario, cluster));
        mistakes.extend(views.find_map(|view| view.wrong_login(self.table.user.as_deref(), false)));
        mistakes.into_iter().map(|(key, what)| Problem::new(self.from, key, what)).collect()
    }

    fn originals(&self, _: &dyn ScenarioView) -> Result<Vec<Original>, String> {
        Ok(Vec::new())
    }

    fn processes(&self, scenario: &dyn ScenarioView) -> Vec<Process> {
        let plan = plan_of(scenario).expect("a directory without a failover is refused");
        let clusters = (0..plan.topology.clusters.len()).map(|cluster| {
            let view = plan.topology.view(scenario, cluster);
            Access {
                bootstrap: view.bootstrap(),
                login: view.login(self.table.user.as_deref()),
                behavior: view.behavior(),
                client_id: StrBytes::from_string(self.host.clone()),
            }
        });

        let config = DirectoryConfig { clusters: clusters.collect(), plan };
        vec![Process::new::<DirectoryNode>(self.host.clone(), vec![PORT], config)]
    }

    fn watcher(self: Arc<Self>, _: WatchOptions) -> Box<dyn Watcher> {
        Box::new(DirectoryWatcher { deployment: self })
    }
}

#[derive(Clone)]
struct DirectoryWatcher {
    deployment: Arc<DirectoryDeployment>,
}

impl Watcher for DirectoryWatcher {
    fn pending(&self, run: &dyn RunView) -> Vec<Pending> {
        let processes = run.processes();
        let obstacles = processes.iter().filter_map(|it| it.node.downcast::<DirectoryNode>()?.obstacle());
        let pending = obstacles.map(|(step, obstacle)| {
            Pending::new(
                Symptom::ServiceRebalancing,
                format!("the directory has not finished failover {step}"),
            )
            .because(format!("it waits for {obstacle}"))
        });
        pending.collect()
    }

    fn findings(&mut self, run: &dyn RunView) -> Findings {
        let host = &self.deployment.host;
        let is_away = run.is_lost() || run.processes().iter().all(|process| process.is_struck);
        let remark =
            is_away.then(|| format!("{host} was out of service at the end; no client moves without it"));
        let reservations = Vec::from_iter(remark.map(|it| ReservationKind::Observation.because(it)));
        Findings { reservations, ..Findings::default() }
    }
}
