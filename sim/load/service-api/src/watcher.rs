//! The judge that a service brings to each run.

use dyn_clone::DynClone;
use trial_node::view::BrokerView;
use trial_node::{Disk, DiskError, Effect, Offset, Pending, Property, Time, TopicPartition};
use trial_run_record::promise::Stage;
use trial_run_record::{Account, Expectation, Mishandled, Reservation, ServiceRecord};
use trial_sorted::SortedMap;
use trial_text::format::listed;
use trial_workloads::ClientNode;

use crate::ServiceNode;

dyn_clone::clone_trait_object!(Watcher);

/// Follows a service through one run. Like every observer, it changes nothing. It is cloned where a run branches.
///
/// The methods stand in the order in which a run calls them. Only [`Watcher::findings`] is required.
pub trait Watcher: DynClone + Send {
    /// Returns true to see the clients and brokers of other clusters too, and to go on judging once its own is lost.
    fn follows_all_clusters(&self) -> bool {
        false
    }

    /// Sees one of the service's nodes after each of its steps.
    fn node_stepped(&mut self, _at: Time, _node: &ServiceNode) {}

    /// Sees the same of an [`Original`](crate::Original) on one of its hosts.
    fn original_acted(&mut self, _at: Time, _host: &str, _event: crate::OriginalEvent<'_>) {}

    /// Sees each step of a node that is no broker, except the audit's. `workload` is that node, if it runs a workload.
    fn client_stepped(&mut self, _step: &WatchedStep<'_>, _workload: Option<&ClientNode>) {}

    /// Sees a broker after each of its steps.
    ///
    /// # Errors
    /// If its logs cannot be read, which ends the run.
    fn broker_stepped(
        &mut self,
        _step: &WatchedStep<'_>,
        _broker: &dyn BrokerView,
        _disk: &mut dyn Disk,
    ) -> Result<(), DiskError> {
        Ok(())
    }

    /// Takes samples for charts. It is called at least once per simulated second.
    fn sample(&mut self, _run: &dyn RunView) {}

    /// Tells how far its consumer groups are. It is called only if the scenario bounds their lag.
    fn progress(&self, _run: &dyn RunView) -> Vec<crate::GroupProgress> {
        Vec::new()
    }

    /// Names the hosts that process a partition now, which are the fault target `instance_of`.
    fn hosts_reading(&self, _run: &dyn RunView, _partition: &TopicPartition) -> Vec<String> {
        Vec::new()
    }

    /// Lists what has not recovered since the last fault. The run goes on until nothing is left or `settle` is
    /// over; what remains then violates `liveness`. Work stays on the list even if no process is left to do it.
    /// An entry with a partition is put down only to causes that touched it, or the hosts that use its topic.
    ///
    /// In a cluster that is lost, this and `violations` are called only if the watcher follows all clusters.
    fn pending(&self, _run: &dyn RunView) -> Vec<Pending> {
        Vec::new()
    }

    /// Checks the service's properties at the end. `is_drained` is false if anything in the run is still pending.
    fn violations(&mut self, _run: &dyn RunView, _is_drained: bool) -> Vec<ServiceViolation> {
        Vec::new()
    }

    /// Judges the scenario's expectations, and reports. A run that is cut short comes here without `violations`.
    fn findings(&mut self, run: &dyn RunView) -> Findings;

    /// Accounts for the records that went through the service. It is called only if the scenario has a promise.
    fn stages(&self, _run: &dyn RunView) -> Vec<Stage> {
        Vec::new()
    }

    /// Lists the records that its readers went past, where a tombstone among them would have deleted something. It is called
    /// only if the run has a compacted topic.
    fn passed_over(&self, _run: &dyn RunView) -> Vec<PassedOver> {
        Vec::new()
    }
}

/// The records of one partition that a service went past without getting them.
#[derive(Clone, Debug)]
pub struct PassedOver {
    /// The [`Stage::name`] of the reader.
    pub reader: String,
    /// The cluster of the partition, unless it is the service's own.
    pub cluster: Option<String>,
    /// The partition.
    pub partition: TopicPartition,
    /// The offsets of those records, ascending.
    pub offsets: Vec<Offset>,
}

/// A step of a client or a broker.
#[derive(Clone, Copy)]
pub struct WatchedStep<'a> {
    /// The simulated time.
    pub at: Time,
    /// The name of its host.
    pub host: &'a str,
    /// The name of the host's cluster, unless that is the watcher's own.
    pub other_cluster: Option<&'a str>,
    /// Its effects, which include a client's entries in the history.
    pub effects: &'a [Effect],
}

/// The choices of a run that concern its watchers.
#[derive(Clone, Copy, Debug, Default)]
pub struct WatchOptions {
    /// True to keep every row of the results in the record, and not just the first few.
    pub all_rows: bool,
}

/// A run at one moment, as a service sees it.
pub trait RunView {
    /// The simulated time.
    fn now(&self) -> Time;
    /// The service's processes that exist, running or paused, in the order of their hosts.
    fn processes(&self) -> Vec<RunningProcess<'_>>;
    /// The service's hosts with a node or a real process that is neither paused nor cut off.
    fn healthy_hosts(&self) -> Vec<&str>;

    /// The processes of workloads that exist and are neither paused nor cut off, with the names of their hosts.
    fn healthy_clients(&self) -> Vec<(&str, &ClientNode)>;
    /// The ends of every partition that has a running leader.
    fn log_ends(&self) -> SortedMap<TopicPartition, LogEnds>;
    /// The same without the markers and aborted records at the end. It visits every record of the run.
    fn record_ends(&self) -> SortedMap<TopicPartition, Offset>;
    /// The offsets that groups have committed, according to the running coordinators.
    fn committed_offsets(&self) -> SortedMap<(String, TopicPartition), Offset>;
    /// Another cluster, or this one, by its name in any letter case. Its processes are those of the same service.
    fn cluster(&self, name: &str) -> Option<Box<dyn RunView + '_>>;
    /// Returns true if faults that never heal have stopped all of the cluster's servers, or cut them off from the
    /// service that asks.
    fn is_lost(&self) -> bool;
    /// Returns true if those faults have stopped them. A cluster that is only cut off goes on serving its clients.
    fn is_stopped(&self) -> bool;
    /// Returns true if a failover counts the records of this topic that the cluster takes with it.
    fn is_failed_over(&self, topic: &str) -> bool;
    /// Returns true if retention, compaction or a request may have removed the record.
    fn may_be_removed(&self, partition: &TopicPartition, offset: Offset) -> bool;

    /// Returns true if a record was deleted by retention or on request, and not replaced by a later one.
    fn has_expired(&self, partition: &TopicPartition, offset: Offset) -> bool;
    /// Returns true if a log was compacted since the load began.
    fn has_compacted(&self) -> bool;
    /// Returns true if an admin step or an outside client can add partitions.
    fn may_add_partitions(&self) -> bool;
    /// Returns true if real clients take part, so that the scenario does not decide the input.
    fn has_outside_clients(&self) -> bool;
    /// Returns true if the run has any faults.
    fn has_faults(&self) -> bool;
    /// Returns true if a known cause can explain that these hosts have done no work.
    fn is_held_up(&self, hosts: &[String]) -> bool;

    /// Says that none of the service's `hosts` has a process that can work, if that is so.
    fn absence(&self, hosts: &[String]) -> Option<String> {
        let is_attended = self.healthy_hosts().iter().any(|healthy| hosts.iter().any(|host| host == healthy));
        (!is_attended && !hosts.is_empty()).then(|| out_of_service(hosts))
    }
}

/// Says that hosts are down, paused or cut off at the end of a run.
pub fn out_of_service(hosts: &[String]) -> String {
    format!("{} stayed out of service", listed(hosts, 3))
}

/// One of a service's processes.
#[derive(Clone, Copy)]
pub struct RunningProcess<'a> {
    /// The name of its host.
    pub host: &'a str,
    /// Its node.
    pub node: &'a ServiceNode,
    /// True while it is paused or cut off from its cluster. It then need not recover, but its work must get done.
    pub is_struck: bool,
}

/// The ends of a partition on its leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogEnds {
    /// The first offset that consumers can read.
    pub log_start_offset: Offset,
    /// The start of the oldest open transaction, or else the high watermark.
    pub last_stable_offset: Offset,
    /// The end of the committed records.
    pub high_watermark: Offset,
    /// The end of all records.
    pub log_end_offset: Offset,
}

/// A violation of one of [`Manifest::properties`](crate::Manifest::properties).
#[derive(Clone, Debug)]
pub struct ServiceViolation {
    /// The property.
    pub property: Property,
    /// The time at which it happened, if the watcher knows, or else the current time. `trial why` looks back from it.
    pub at: Time,
    /// The facts, one line each.
    pub evidence: Vec<String>,
    /// The known causes that can account for it.
    pub causes: CauseScope,
}

/// The place in which a known cause, such as an unclean election, must have struck to be blamed for a violation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CauseScope {
    /// In the topics that the service uses, or at its coordinators.
    Service,
    /// The same for the members of this group.
    Group(String),
    /// In this partition, or at the coordinators of its readers and writers.
    Partition(TopicPartition),
    /// Nowhere: it would happen on a flawless cluster too.
    Nowhere,
}

/// A count of lost records, which fails the run unless the user accepts it.
#[derive(Clone, Debug)]
pub struct Loss {
    /// The part of a service that lost them.
    pub part: Option<String>,
    /// Their number, which may be zero.
    pub count: u64,
    /// The figure from which `trial why` starts.
    pub subject: trial_run_record::Subject,
}

/// A service's part of a run's results.
#[derive(Debug, Default)]
pub struct Findings {
    /// Its expectations, met or not. One that is not fails the run.
    pub expectations: Vec<Expectation>,
    /// The acknowledged records that its parts lost, where no expectation of its own bounds that.
    pub losses: Vec<Loss>,
    /// Its warnings and notes.
    pub reservations: Vec<Reservation>,
    /// A sentence for each of its defaults that is kinder than the original's, and that mattered.
    pub kinder_defaults: Vec<String>,
    /// The records that it dropped, failed on or made too many of. `trial why` starts from these.
    pub mishandled: Vec<Mishandled>,
    /// The ways in which its violations came about. `trial why` starts from these too.
    pub accounts: Vec<Account>,
    /// Its figures, for `record.json`, the printed summary and the report's page.
    pub record: Option<ServiceRecord>,
    /// True if it wrote records. The run then has no compression ratio, which counts only those of workloads.
    pub has_written: bool,
}
