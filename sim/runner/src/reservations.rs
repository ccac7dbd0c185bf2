//! Finds the parts of a scenario that a run did not try or could not judge.

use trial_node::{CauseKind, Property, Time};
use trial_run_record::ReservationKind::{FaultMissed, LossAllowed, NotJudged, Unrecovered};
use trial_run_record::{Concern, Reservation, TimelineEvent};
use trial_text::format::{count, counted, listed};

use crate::view::ClusterView;

impl ClusterView<'_> {
    /// Lists the reservations of a finished run, apart from those that watchers report.
    pub(crate) fn reservations(&self) -> Vec<Reservation> {
        let mut reservations = self.run.left_out.clone();
        reservations.extend(self.run.missed_faults());
        reservations.extend(self.watch.scenario.reservations());
        reservations.extend(self.reservations_on_poison());
        reservations.extend(self.hidden_configs());
        reservations.extend(self.loss_to_one_power_cut());

        let unjudged = self.unjudged_for_loss().unwrap_or_else(|| self.unjudged());
        reservations.extend(unjudged.into_iter().map(|what| NotJudged.because(what)));
        reservations.extend(self.unread_topics());
        reservations.extend(self.lack_of_recovery());
        reservations
    }

    /// Lists the checks that the final audit left without their records. If the cluster did not recover, `liveness`
    /// has failed the run, or the user has accepted that cause.
    fn unread_topics(&self) -> Vec<Reservation> {
        if self.lost_at().is_some() {
            return Vec::new();
        }

        let is_reported = self.watch.checkers.counts().contains_key(Property::Liveness.name());
        let kind = if is_reported { Unrecovered } else { NotJudged };
        self.watch
            .checkers
            .unjudged()
            .iter()
            .map(|what| kind.because(what.clone()).about(Concern::Audit))
            .collect()
    }

    /// Most checks at the end need a run that has recovered. A replay of symptoms asks only whether they come.
    fn lack_of_recovery(&self) -> Option<Reservation> {
        let scenario = &self.watch.scenario;
        let pending = self.watch.unrecovered.as_ref()?;
        if scenario.checked_properties().contains(&Property::Liveness) || self.lost_at().is_some() {
            return None;
        }

        let kind = if scenario.symptoms.is_empty() || scenario.has_promise { NotJudged } else { Unrecovered };
        Some(
            kind.because(format!("the checks at the end are incomplete, because {pending}"))
                .about(Concern::Recovery),
        )
    }

    /// Users allow `power-loss` for the failure of several replicas at once. One should lose nothing.
    fn loss_to_one_power_cut(&self) -> Option<Reservation> {
        let partitions =
            Vec::from_iter(self.watch.checkers.lost_to_one_power_cut().iter().map(ToString::to_string));
        let is_allowed = self.watch.scenario.expect.allow.causes.contains(&CauseKind::PowerLoss);
        (is_allowed && !partitions.is_empty()).then(|| {
            let partitions = listed(&partitions, 3);
            LossAllowed
                .because(format!("{partitions} lost committed records when only one replica lost power"))
        })
    }

    /// Lists the written admin steps that failed. A nemesis may make them fail, and a scenario may expect that.
    pub(crate) fn failed_admin_steps(&self, events: &[TimelineEvent]) -> Vec<Reservation> {
        let scenario = &self.watch.scenario;
        if scenario.nemesis.is_some() || scenario.expect.reached.iter().any(|kind| kind == "client-error") {
            return Vec::new();
        }
        let failed = events.iter().filter(|event| event.admin_failure.is_some());
        failed
            .map(|event| {
                FaultMissed.because(format!("an admin step failed at {}", Time(event.at_ns).in_words()))
            })
            .collect()
    }

    /// Returns `None` unless the cluster is lost. To lose one of several is the point of a failover, so then only
    /// the services that go down with it count, and the writers that may have lost records before.
    fn unjudged_for_loss(&self) -> Option<Vec<String>> {
        let at = self.lost_at()?.in_words();
        let scenario = &self.watch.scenario;
        if !scenario.has_several_clusters() {
            return Some(vec![format!("the cluster was lost at {at}, and not judged from then on")]);
        }

        let services = scenario.services.iter().zip(&self.watch.services);
        let unjudged = services.filter(|(service, watcher)| {
            let has_checks = !service.manifest.properties.is_empty() && !service.inventory.hosts.is_empty();
            has_checks && !watcher.follows_all_clusters()
        });
        let tables = unjudged.map(|(service, _)| format!("[{}]", service.manifest.table));
        let writes =
            self.unaudited_writers().into_iter().map(|name| format!("{name}, written without acks=all,"));
        let sentence = |what| format!("{what} was not judged, because its cluster was lost at {at}");
        Some(tables.chain(writes).map(sentence).collect())
    }

    /// Names the bounds that hold only because no workload made what they count. They do not count real clients.
    fn bounds_on_nothing(&self) -> Option<String> {
        let expect = &self.watch.scenario.expect;
        let loads = || self.run.watch.clusters.iter().map(|cluster| &cluster.load);
        let (has_sent, has_read) = (loads().any(|load| load.sent > 0), loads().any(|load| load.read > 0));

        let bounds = [
            ("p99_ms_max", expect.p99_ms_max.is_some() && !has_sent),
            ("failed_max", expect.failed_max.is_some() && !has_sent),
            ("duplicated_max", expect.duplicated_max.is_some() && !has_sent),
            ("out_of_order_max", expect.out_of_order_max.is_some() && !has_sent),
            ("read_again_max", expect.read_again_max.is_some() && !has_read),
        ];
        let idle =
            Vec::from_iter(bounds.into_iter().filter(|(_, is_idle)| *is_idle).map(|(key, _)| key.to_owned()));
        (!idle.is_empty()).then(|| {
            format!(
                "{} counted nothing, because no workload sent or read such records",
                listed(&idle, usize::MAX)
            )
        })
    }

    /// A send that failed has no latency. Once those are over 1 %, the p99 of all sends is not known.
    fn latency_without_failures(&self) -> Option<String> {
        let expect = &self.watch.scenario.expect;
        let load = &self.watch.load;
        let failed: u64 = load.failed.values().sum();
        let expects_failures = expect.failed_max.is_some() || !expect.failed_min.is_empty();
        if expect.p99_ms_max.is_none() || expects_failures || failed * 100 <= load.sent {
            return None;
        }
        Some(format!(
            "p99_ms_max leaves out the {} of {} that failed; bound those with failed_max",
            count(failed),
            counted(load.sent, "send")
        ))
    }

    fn unjudged(&self) -> Vec<String> {
        let scenario = &self.watch.scenario;
        let mut unjudged = self.absent_clients();
        unjudged.extend(self.absent_services());
        unjudged
            .iter_mut()
            .for_each(|absence| absence.push_str(", so the run shows nothing about a recovery"));

        for topic in self.watch.real.iter().flat_map(|real| &real.trusted) {
            unjudged.push(format!("records that are missing from {} were put down to its retention or compaction, without a check", topic.as_str()));
        }

        unjudged.extend(self.bounds_on_nothing());
        unjudged.extend(self.latency_without_failures());
        if scenario.expect.p99_ms_max.is_some()
            && !self.run.abilities.models_costs
            && self.run.guest.is_none()
        {
            unjudged.push("p99_ms_max was not checked, because this engine has no costs".to_owned());
        }
        unjudged
    }
}
