//! The interface between a scenario's run and a service that runs beside its cluster.
//!
//! A service is one crate and one line in the list in `trial_parts`. It has three stages:
//!
//! 1. [`Service`] names its table in the scenario file, and turns the entries into a [`Deployment`].
//! 2. The [`Deployment`] checks them, declares its hosts and topics, and gives each host a [`Process`].
//! 3. Its [`Watcher`] follows one run. It says what is still pending, and at the end what it found.
//!
//! A service knows neither the runner nor an engine. It sees a scenario through [`ScenarioView`] and a run through
//! [`RunView`]. `sim/cli/parts/tests/parts/counter.rs` is a small one to copy, and its head says how to run it.
//!
//! # Adding a service
//!
//! Faults hit a service, the network carries its messages, and its findings are part of the verdict. Its process is a
//! `Node`, a state machine without I/O, clock or thread. The watcher is optional. So are figures, which implement
//! `Presentation` of `trial-run-record` for the summary and the report, and `Serialize` for `record.json`.
//!
//! ## The table
//!
//! Give the entry `#[serde(deny_unknown_fields)]`. It is then read as leniently as the rest of the file, with errors at
//! their lines. A duration needs `#[serde(with = "trial_text::quantity::span")]`. If the entry has a field `clients`,
//! its type's name must not end in `Entry`, which marks a workload. Without expectations, use `type Expected = ()`.
//! Give each `Expectation` an id from its key, scope and bound, such as
//! `ExpectationId::key("queries.late_max").of(name).bounded(max)`.
//!
//! An error from `deploy` stops the checking of the file. Use `Deployment::check` to report several mistakes at once.
//!
//! ## The stand-in
//!
//! The core is built without the services, and has a stand-in for each. It repeats the manifest's table, plural and the
//! names of its properties, so that a misspelt key gets the same hint as in the whole binary. As soon as a file uses
//! the service, the stand-in hands the command over to that binary. If your manifest sets `kind`, `in_every_cluster` or
//! `script`, repeat those too. A test in `trial-parts` fails if a stand-in and its service differ.
//!
//! ## The port
//!
//! Set `Manifest::port`, and list the instances in `Deployment::open_ports`. `trial serve` and `trial test` then open
//! the port whenever the scenario has your table; you need no flag. `serve` listens on 127.0.0.1 at the manifest's
//! port, or at a free one if `--listen` has port 0.
//!
//! List what you read from a request. A recorded session must hold no secrets. So under `trial test` and
//! `trial serve --record`, your node gets `(hidden)` in place of every query parameter and every top-level JSON field
//! that the manifest does not name. A body that is not a JSON object is hidden too. The method and the path always
//! arrive, and of the headers only `Accept`, `Content-Type` and `Host`. Plain `trial serve` hides no field, so try your
//! service with `--record` too. The fields `parameters` and `fields` of `HttpPort` list those names, separated by
//! spaces.
//!
//! The node gets each request whole, as `Input::HttpRequest`. `Target::route` finds it in a table that `routes!`
//! writes. Answer with `Io::http_respond`, in the order of each connection's requests. Nothing times out unless the
//! node sets a deadline. `trial_service_api::stream` has the rules for streamed bodies. Read a JSON `body` with
//! `serde_json`. `trial_kit::http::response` builds an answer with a content type.
//!
//! ## The topic
//!
//! A restart calls `Node::open` with the same config, so state survives only on the node's disk or in a topic.
//! `TopicLog` creates a topic, replays it and writes to it. In each step:
//!
//! 1. Pass the inputs that are not yours to `handle`.
//! 2. Call `replay`. Change your state only there, so that a restarted node equals one that kept running.
//! 3. Once `is_loaded` is true, serve requests. `write` returns a ticket, and `outcome` is ready when the records have
//!    been replayed or the write has failed.
//! 4. Call `poll`. Your `poll_timeout` must include the log's.
//!
//! `Entry::new` sets a key, and `Entry::tombstone` deletes it. `replay` gives a tombstone as a record without a value.
//!
//! - To make admin calls and wait for them, use `trial_kit::wait`.
//! - To call another HTTP server, use `trial_kit::http::Exchange`.
//! - To elect a leader or share work, use `trial_service_api::GroupMember`.
//! - To look up schemas, use `RegistryClient` of `trial-registry-client`, at `ScenarioView::schema_registry`; offer it
//!   each input first, and poll it last.
//!
//! ## The watcher
//!
//! The watcher changes nothing. It reads your node after each step, so have the node store what it just did in a field.
//! It can also follow the steps of clients and brokers; `trial_kit::follow` reads the committed records from those. It
//! must be `Clone`, because a proof copies runs. Without a watcher, leave out `Deployment::watcher` and
//! `Manifest::properties`.
//!
//! ## Tests
//!
//! 1. Test the node in its own crate, with `trial-unit-test-rig` as a dev-dependency. A `Rig` has one broker. `start`
//!    runs your node, `json` sends it a request, and `crash` and `restart` break it.
//! 2. Test whole runs as `sim/cli/parts/tests/parts/services.rs` does, after a call of `trial_parts::install`. Each
//!    property needs a test in which it fires. If your table has required keys, give
//!    `sim/cli/parts/tests/parts/verdict.rs` an example of it.
//! 3. Add a scenario to the catalog. Then renew the golden files and the manual, which list all tables and properties.
//!
//! A release build does not optimize your crate or its dependencies.
//!
//! ## Several clusters
//!
//! Each cluster of a file is a scenario of its own, and `Service::deploy` is called once for each that has entries. The
//! service never sees their key `cluster`. Services are deployed in the order of their list, the registry first, and
//! each in all clusters before the next. Once a cluster is lost, its watchers report pending work only if they follow
//! all clusters.
//!
//! - To name a host, use `ScenarioView::own_name`, which adds the cluster's prefix.
//! - To reach another cluster, or a service that is already deployed, use `ScenarioView::cluster` and `deployments`.
//! - To get all entries in every cluster, as `[[mirror]]` does, use `Manifest::in_every_cluster`.
//! - To see the brokers and clients of all clusters, use `Watcher::follows_all_clusters`.
//! - To know whether a cluster is gone for good, use `RunView::cluster` and `is_lost`.
//! - To keep `trial why` from offering a fix that just stops the service, use `Presentation::work`.
//! - To fail the run but none of its clusters, as `[[failover]]` does, use `Manifest::is_between_clusters`.
//! - To put lines right below the verdict, use `ServiceRecord::with_placement`.
//!
//! ## What else a service can have
//!
//! - For its hosts as targets of faults, by name, as `all_clients` and for random faults: `Inventory::hosts`.
//! - For its topics, groups and transactional ids in roles such as `leader_of`: `Inventory`.
//! - For broker configs that point the brokers at it, and a place in benchmarks: `Inventory::broker_configs` and
//!   `serves_brokers`.
//! - For the role `instance_of`: `Watcher::hosts_reading`.
//! - For its properties in `[expect]`, `trial list --checkers`, `trial why` and a campaign's groups:
//!   `Manifest::properties`.
//! - For `--set TABLE.NAME.FIELD=VALUE`: its table.
//! - For its `config` values in saved scenarios, which by default keep only those that clients read:
//!   `Manifest::reader`.
//! - For Kafka configs in any spelling, which `--set NAME=VALUE` reaches: `Manifest::configs`.
//! - For its settings as causes and fixes in `trial why`: `Deployment::suspects`, and `Findings::accounts` for the
//!   chain of events.
//! - For a place in a guarantee, and targeted faults: `Watcher::stages` and `Inventory::actors`; for a reader that
//!   deletes by key, also `Watcher::passed_over`.
//! - For campaigns that keep the scenario's own faults, and report the worst case of its figures:
//!   `Deployment::rehearsal_spread` and `Manifest::costs`.
//! - For records that are written before the load starts: `Deployment::operator_workload`.
//! - For standbys of workloads in other clusters: `Inventory::workloads`.
//! - For a place in `trial serve --all`: `HttpPort::count_key`.
//! - For a place beside real brokers, with its nodes or with Apache's own programs: `Deployment::originals` and
//!   `Watcher::original_acted`.
//! - For its processes as Prometheus targets: `Deployment::exporter`, and their metrics in the catalog of
//!   `trial-monitoring`.
//!
//! `--data-dir` needs `Deployment::can_keep_data`. `trial run --bootstrap` refuses any service but the registry.

mod actor;
mod config_file;
mod deployment;
mod exporter;
mod lag;
mod manifest;
mod member;
mod original;
mod process;
mod scenario;
pub mod secret;
pub mod stream;
mod suspect;
mod tiered;
mod watcher;

use serde::de::DeserializeOwned;
pub use toml::Spanned;
pub use trial_client::properties::{ClientKind, ReadSetting};
pub use trial_run_record::{LagBound, Reservation, ReservationKind};
pub use trial_workloads::{NamedFile, UserSchema};

pub use actor::{Actor, Safeguard, SafeguardKind};
pub use config_file::ConfigFile;
pub use deployment::{Deployment, Inventory, PlacedWorkload, RealRegistry, ScenarioTopic, ServiceHost};
pub use exporter::{JmxExporter, ReadBeans, Reading, ReadingValue};
pub use lag::{GroupProgress, Processors};
pub use manifest::{ConfigNames, HttpPort, Manifest, ServiceKind};
pub use member::{GroupMember, MemberConfig, MemberProtocol};
pub use original::{Original, OriginalEvent};
pub use process::{Process, ServiceConfig, ServiceNode};
pub use scenario::{Problem, ScenarioView};
pub use suspect::{Lookup, Remedy, ServiceSuspect, SettingTable};
pub use tiered::{REMOTE_STORAGE_ENABLE, uses_tiered_storage};
pub use watcher::{
    CauseScope, Findings, LogEnds, Loss, PassedOver, RunView, RunningProcess, ServiceViolation, WatchOptions,
    WatchedStep, Watcher, out_of_service,
};

/// Something that scenarios can run beside their cluster.
pub trait Service: Send + Sync + 'static {
    /// One entry of its table. It is read as leniently as the rest of the file; unknown fields are refused.
    type Entry: DeserializeOwned;
    /// One entry of its list under `[expect]`.
    type Expected: DeserializeOwned;

    /// Its names, and the facts that do not depend on a scenario.
    const MANIFEST: Manifest;

    /// Prepares the entries of one cluster. It is called only if the cluster has any, or expectations about them.
    ///
    /// # Errors
    /// A problem that leaves its hosts or topics unknown, so that the rest of the file cannot be checked. All
    /// others are for [`Deployment::check`].
    fn deploy(
        &self,
        entries: Vec<Spanned<Self::Entry>>,
        expected: Vec<Self::Expected>,
        scenario: &dyn ScenarioView,
    ) -> Result<Box<dyn Deployment>, Problem>;
}
