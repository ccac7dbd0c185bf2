//! Finds the parts of a guarantee that the faults of a run never put to the test.

use trial_run_record::promise::Survive;
use trial_run_record::{Reservation, ReservationKind};
use trial_workloads::Workload;

use crate::run::AnyRun;

impl AnyRun {
    /// Says so if the faults went beyond what the design must `survive`, or if there were none.
    pub(super) fn extent_of_faults(&self, survive: Survive) -> Option<Reservation> {
        let scenario = &self.scenario;
        if let Some(at) = self.beyond_survive
            && scenario.nemesis.is_none()
        {
            return Some(ReservationKind::Observation.because(format!(
                "at {}, more than {} had failed; the guarantee is checked all the same",
                at.in_words(),
                survive.in_words()
            )));
        }
        // Before the load, there is nothing to lose.
        if self.spans.iter().any(|span| span.to_ns >= scenario.warmup.0) {
            return self.shortfall_of_faults();
        }

        let kind = if survive != Survive::Brokers(0) {
            ReservationKind::NoFault
        } else {
            ReservationKind::Observation
        };
        let why = if self.spans.is_empty() { "" } else { ", because all had ended before the load began" };
        Some(kind.because(format!("no fault has tested the guarantee{why}")))
    }

    /// Says so if the user wrote `survive`, and faults that never took that much. Random faults get there in other runs,
    /// and Trial cannot see what a fault takes of someone else's cluster.
    fn shortfall_of_faults(&self) -> Option<Reservation> {
        let survive = self.scenario.survive?;
        if self.scenario.nemesis.is_some() || self.guest.is_some() || self.has_lost_as_much_as(survive) {
            return None;
        }
        let what = format!(
            "the guarantee must survive the loss of {}, but no fault took that much",
            survive.in_words()
        );
        Some(ReservationKind::NoFault.because(what))
    }

    /// Names the readers that the scenario stops before the first fault. Their guarantee met none.
    pub(super) fn readers_gone_before_faults(&self) -> Vec<Reservation> {
        let Some(first_fault) = self.spans.iter().map(|span| span.from_ns).min() else { return Vec::new() };
        if self.scenario.nemesis.is_some() {
            return Vec::new();
        }

        let is_gone = |workload: &Workload| {
            let is_exempt = workload.promise().is_some_and(|terms| terms.delivery.is_none());
            let stops_early = workload.lifetime().stop.is_some_and(|stop| stop.0 < first_fault);
            workload.consumer().is_some() && stops_early && !is_exempt
        };
        let mut gone = Vec::new();
        for cluster in self.watch.cluster_ids().map(|id| self.cluster(id)) {
            for team in cluster.teams() {
                if team.members.iter().all(|(workload, _)| is_gone(workload)) {
                    gone.push(
                        ReservationKind::NoFault
                            .because(format!("{} stopped before the first fault", team.name)),
                    );
                }
            }
        }
        gone
    }

    /// A recovery is timed by the records that wait, so it shows nothing once the load has ended.
    pub(super) fn untimed_recovery(&self) -> Option<Reservation> {
        let first_fault = self.spans.iter().map(|span| span.from_ns).min()?;
        let last_record = self.watch.clusters.iter().filter_map(|cluster| cluster.load.last_moved).max()?;
        if last_record.0 >= first_fault {
            return None;
        }
        let what = "no record was sent or read after the first fault, so no recovery was timed; give the fault an earlier time";
        Some(ReservationKind::NotJudged.because(what.to_owned()))
    }
}
