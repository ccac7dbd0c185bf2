//! Runs the probes of a calibration on a real cluster.

use trial_bench::load::{Load, Properties};
use trial_bench::session::{LoadPart, ProgressListener};
use trial_bench::simulated::Setup;
use trial_node::Span;
use trial_scenarios::machines::Fleet;
use trial_scenarios::write::ClusterSpec;
use trial_sorted::SortedSet;
use trial_text::format::bytes;

use crate::calibrate::{self, Budget, CostProbe, Latencies, Measurement, PacedProbe};
use crate::cluster::{BenchCluster, BenchClusterError, Result, prefix};

/// A probe produces as much as fits into half of the free space, within these bounds.
const PROBE_BYTES_MIN: u64 = 256 << 20;
const PROBE_BYTES_MAX: u64 = 8 << 30;

impl BenchCluster {
    /// Names a sign that someone else uses the cluster.
    pub fn other_users(&mut self) -> Option<String> {
        let cluster = &mut self.remote;
        if let Some(topic) = cluster.info().topics.iter().find(|topic| !topic.internal) {
            return Some(format!("topic {:?}", topic.name));
        }
        match (cluster.admin().groups(), cluster.admin().log_dirs()) {
            (Ok(groups), Ok(_)) => groups.first().map(|group| format!("group {group:?}")),
            _ => Some("this login may not describe the cluster".to_owned()),
        }
    }

    /// Returns a simulated cluster of the same shape, on the machines of `fleet`.
    pub fn simulation(&self, fleet: &Fleet) -> Setup {
        let racks: SortedSet<_> = self.remote.info().brokers.iter().map(|broker| &broker.rack).collect();
        let cluster = ClusterSpec::new(self.remote.brokers(), Properties::new());
        Setup {
            zones: racks.len().min(9) as u32,
            tls: self.remote.address().security.tls().is_some(),
            ..Setup::on(cluster, fleet)
        }
    }

    /// Divides `duration` and the free disk space among the probes. Those for latency get half of the time, and
    /// the space of one other probe.
    pub fn budget(&mut self, duration: Span) -> Result<Budget> {
        let probes = CostProbe::ALL.len() as u64;
        let shares = probes + 1;
        // At worst, one broker has a replica of everything.
        let room = self.remote.free_space().room(1).map_or(PROBE_BYTES_MAX, |room| room / 2 / shares);
        if room < PROBE_BYTES_MIN {
            let needed = bytes(PROBE_BYTES_MIN * 2 * shares);
            return Err(BenchClusterError::Unfit(format!("each broker needs {needed} of free disk space")));
        }
        Ok(Budget { time: Span(duration.0 / 2 / probes), bytes: room.min(PROBE_BYTES_MAX) })
    }

    /// Runs one probe on a temporary topic.
    pub fn probe(
        &mut self,
        probe: CostProbe,
        budget: Budget,
        progress: &mut dyn ProgressListener,
    ) -> Result<Measurement> {
        let loads = self.set_up(probe.load(&prefix(crate::cluster::STEM), self.brokers()))?;
        let measurement = self.measure(&loads, calibrate::TIMING, LoadPart::Whole, |session| {
            calibrate::measure(session, budget, progress)
        });
        self.clean();
        measurement
    }

    /// Runs one paced probe on a temporary topic, for `step` at each of its rates.
    pub fn paced_probe(
        &mut self,
        probe: PacedProbe,
        step: Span,
        progress: &mut dyn ProgressListener,
    ) -> Result<Vec<Latencies>> {
        let loads = self.set_up(probe.load(&prefix(crate::cluster::STEM), self.brokers()))?;
        let latencies = self.measure(&loads, calibrate::TIMING, LoadPart::Whole, |session| {
            probe.measure(session, step, progress)
        });
        self.clean();
        latencies
    }

    /// Gives a load's clients the login, and creates its topic.
    fn set_up(&mut self, mut load: Load) -> Result<[Load; 1]> {
        load.producer.extend(self.login());
        for group in &mut load.groups {
            group.config.extend(self.login());
        }

        let mut loads = [load];
        self.create_topics(&mut loads)?;
        Ok(loads)
    }
}
