//! The object store to which brokers upload the segments of tiered topics (KIP-405), as a service of scenarios.
//!
//! The `node` keeps objects on its host's disk and speaks HTTP. The `watcher` compares them with the brokers' logs.
//!
//! A scenario gets a store as soon as one of its topics is tiered. Its host takes `kill`, `power_off`, `restart`,
//! `pause` and network faults, but no disk faults, and its objects survive them. `--data-dir` keeps the objects between
//! sessions.

mod ledger;
mod node;
mod outline;
mod record;
mod table;
mod watcher;

use std::sync::Arc;

use trial_broker::OBJECT_STORE_PORT;
use trial_node::{Property, Span};
use trial_run_record::SettingEdit;
use trial_service_api::{
    Deployment, Inventory, Manifest, Problem, Process, REMOTE_STORAGE_ENABLE, Remedy, ScenarioView, Service,
    ServiceHost, ServiceKind, ServiceSuspect, Spanned, WatchOptions, Watcher, uses_tiered_storage,
};
use trial_sorted::SortedMap;

use node::Store;
pub use record::StoreRecord;
use table::{ExpectedStore, StoreTable};
use watcher::StoreWatcher;

const TASK_INTERVAL: &str = "remote.log.manager.task.interval.ms";
/// The shortest interval of the brokers' tasks that is worth a suspicion.
const TASK_INTERVAL_LONG_MS: u64 = 10_000;
/// The longest interval of the brokers' tasks for which a run still waits for uploads.
const TASK_INTERVAL_MAX_MS: u64 = 600_000;

/// Runs an object store beside a scenario's cluster.
#[derive(Clone, Copy, Debug)]
pub struct ObjectStore;

impl Service for ObjectStore {
    type Entry = StoreTable;
    type Expected = ExpectedStore;

    const MANIFEST: Manifest = Manifest {
        properties: ledger::PROPERTIES,
        on_a_real_cluster: "and its tiered topics only run on a simulated cluster; remove them",
        kind: ServiceKind::Implied { is_needed: uses_tiered_storage },
        ..Manifest::new("object_store", "object_store")
    };

    fn deploy(
        &self,
        entries: Vec<Spanned<StoreTable>>,
        expected: Vec<ExpectedStore>,
        scenario: &dyn ScenarioView,
    ) -> Result<Box<dyn Deployment>, Problem> {
        if let Some(second) = entries.get(1) {
            return Err(Problem::new(second.span().start, "", "a cluster can have one [object_store]"));
        }
        let entry = entries.into_iter().next();
        let ms = |name| scenario.broker_limit(name);
        let interval_ms = Some(ms(TASK_INTERVAL)).filter(|it| *it <= TASK_INTERVAL_MAX_MS);
        let timeouts_ms = ms("rsm.config.request.timeout.ms").saturating_add(ms("request.timeout.ms"));

        Ok(Box::new(StoreDeployment {
            from: entry.as_ref().map_or(0, |entry| entry.span().start),
            table: entry.map(Spanned::into_inner).unwrap_or_default(),
            expected,
            host: scenario.own_name("object-store"),
            brokers: scenario.broker_count(),
            catch_up: interval_ms.map(|ms| Span::from_millis(2 * ms + timeouts_ms.min(TASK_INTERVAL_MAX_MS))),
            task_interval_ms: ms(TASK_INTERVAL),
        }))
    }
}

#[derive(Debug)]
struct StoreDeployment {
    /// The offset of the table in its file.
    from: usize,
    table: StoreTable,
    expected: Vec<ExpectedStore>,
    host: String,
    brokers: u32,
    /// The time within which uploads resume after a fault. `None` if that is too long to wait for.
    catch_up: Option<Span>,
    task_interval_ms: u64,
}

impl Deployment for StoreDeployment {
    fn inventory(&self) -> Inventory {
        let configs = [
            (REMOTE_STORAGE_ENABLE, "true".to_owned()),
            ("rsm.config.host", self.host.clone()),
            (
                "rlmm.config.remote.log.metadata.topic.replication.factor",
                self.brokers.clamp(1, 3).to_string(),
            ),
        ];
        Inventory {
            // A store keeps many copies, so disk faults do not reach it.
            hosts: vec![ServiceHost { name: self.host.clone(), has_disk: false }],
            broker_configs: SortedMap::from(configs.map(|(name, value)| (name.to_owned(), value))),
            serves_brokers: true,
            recovery: self.catch_up.unwrap_or_default(),
            ..Inventory::default()
        }
    }

    fn check(&self, scenario: &dyn ScenarioView) -> Vec<Problem> {
        let mistakes = self.table.mistakes(scenario).into_iter();
        mistakes.map(|(key, what)| Problem::new(self.from, key, format!("object_store: {what}"))).collect()
    }

    fn processes(&self, _: &dyn ScenarioView) -> Vec<Process> {
        vec![Process::new::<Store>(self.host.clone(), vec![OBJECT_STORE_PORT], self.table.speed())]
    }

    fn can_keep_data(&self) -> bool {
        true
    }

    fn watcher(self: Arc<Self>, _: WatchOptions) -> Box<dyn Watcher> {
        Box::new(StoreWatcher::new(self))
    }

    fn suspects(&self) -> Vec<ServiceSuspect> {
        let setting = |ms: u64| SettingEdit::new(TASK_INTERVAL, ms);
        let suspect = ServiceSuspect {
            setting: setting(self.task_interval_ms).to_string(),
            effect: "kept closed segments on the disks until the next round of uploads".to_owned(),
            properties: vec![Property::Liveness],
            remedies: vec![Remedy {
                setting: setting(self.task_interval_ms / 10),
                price: "the brokers look through their remote segments more often",
            }],
        };
        Vec::from_iter((self.task_interval_ms >= TASK_INTERVAL_LONG_MS).then_some(suspect))
    }
}
