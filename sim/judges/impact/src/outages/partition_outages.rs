//! Finds and explains the outages of one partition.

use trial_node::{Span, TopicPartition};
use trial_run_record::ReasonKind;
use trial_text::format::counted;
use trial_world::HostId;

use super::analysis::Analysis;
use super::blame::{Harm, Suspect};
use super::connections::Awaited;
use super::explanation::{Explanation, RELAPSE, UNEXPLAINED_MIN, during};
use super::partitions::{Partition, State};
use super::period::{Period, Periods};
use crate::load::GAP_MIN;

/// The time within which a wait must follow a broker's return to be a wait for it.
const COINCIDENCE: Span = Span::from_secs(1);

impl Analysis<'_> {
    /// Lists the periods in which a partition had no leader, too few replicas, or producers waiting in vain.
    pub(super) fn partition_outages(&self, tp: &TopicPartition) -> Vec<Explanation> {
        let unknown = Partition::default();
        let partition = self.notes.partitions.get(tp).unwrap_or(&unknown);
        let mut periods = self.write_gaps(tp);
        for (part, state) in partition.states(self.run) {
            periods.extend(self.leaderless(part, state));
            periods.extend(state.unmet_min_isr.map(|_| part));
        }
        let periods: Periods = periods.into_iter().collect();
        let long = periods.iter().filter(|period| period.length() > GAP_MIN);
        let mut outages: Vec<Explanation> =
            long.filter_map(|period| self.explain_partition(tp, partition, period)).collect();
        // While one producer is cut off, each acknowledgement for another would start a new outage.
        outages.dedup_by(|next, kept| {
            let goes_on = next.period.from.since(kept.period.to) <= RELAPSE
                && next.findings.iter().all(|finding| finding.kind == ReasonKind::DeadConnection)
                && next.faults() == kept.faults();
            if goes_on {
                kept.absorb(next);
            }
            goes_on
        });
        outages
    }

    /// Returns the periods in which records waited and none was acknowledged.
    pub(super) fn write_gaps(&self, tp: &TopicPartition) -> Vec<Period> {
        let gaps = self.load.acks().get(tp).into_iter().flat_map(|acks| acks.gaps());
        gaps.map(|(from, to)| Period::new(from, to.unwrap_or(self.run.to))).collect()
    }

    /// Returns the parts of `window` in which a partition in this state had no working leader.
    pub(super) fn leaderless(&self, window: Period, state: &State) -> Vec<Period> {
        let Some(leader) = state.leader else { return vec![window] };
        let cuts = self.faults.during(window).filter(|fault| {
            fault.harm == Harm::Cuts
                && state.isr.iter().any(|follower| fault.separates(leader, *follower))
                && self.faults.isolates(fault, leader)
        });
        let cut_off = cuts.filter_map(|cut| cut.period.overlap(window));
        self.host(leader).away.within(window).chain(cut_off).collect::<Periods>().iter().collect()
    }

    /// Returns the producers that ever had to wait for a partition.
    fn producers(&self, tp: &TopicPartition) -> Vec<HostId> {
        self.load.acks().get(tp).into_iter().flat_map(|acks| &acks.kept_waiting).copied().collect()
    }

    /// Returns the faults during `window` that concern a partition's ISR or its producers.
    pub(super) fn faults_near(&self, tp: &TopicPartition, window: Period) -> Vec<usize> {
        let mut hosts = self.producers(tp);
        let states = self.notes.partitions.get(tp).into_iter().flat_map(|partition| partition.states(window));
        hosts.extend(states.flat_map(|(_, state)| &state.isr));
        self.faults.matching(window, &|fault| match &fault.harm {
            Harm::Unknown => true,
            Harm::MovesLeader(moved) => moved == tp,
            Harm::Cuts | Harm::SlowsLinks => {
                hosts.iter().any(|a| fault.names(*a) && hosts.iter().any(|b| fault.separates(*a, *b)))
            }
            _ => hosts.iter().any(|host| fault.names(*host)),
        })
    }

    fn explain_partition(
        &self,
        tp: &TopicPartition,
        partition: &Partition,
        period: Period,
    ) -> Option<Explanation> {
        let mut outage = Explanation::new(period);
        let producers = self.producers(tp);

        // The order matters: most steps explain only the time that earlier ones have left.
        for (part, state) in partition.states(period) {
            self.explain_state(&mut outage, part, state);
        }
        for (part, state) in unexplained_states(&outage, partition) {
            self.explain_replication(&mut outage, part, state);
        }

        for producer in &producers {
            self.explain_dead_connections(&mut outage, *producer, &|wait, broker| {
                wait.awaited != Awaited::Fetch && self.led(broker, tp, period.with_lead(GAP_MIN))
            });
        }
        for producer in &producers {
            self.explain_transaction_coordinator(&mut outage, *producer);
        }

        for (part, state) in unexplained_states(&outage, partition) {
            self.explain_catching_up(&mut outage, part, state);
        }
        for producer in &producers {
            for (part, state) in unexplained_states(&outage, partition) {
                self.explain_queueing(&mut outage, part, state, *producer);
            }
        }
        for producer in &producers {
            self.explain_full_buffer(&mut outage, tp, *producer);
        }

        // Producers go on waiting for a slow leader after it has been replaced.
        let first_leader = partition.states(period).next().and_then(|(_, state)| state.leader);
        for (part, state) in unexplained_states(&outage, partition) {
            let involved = [&state.isr, &producers, first_leader.as_slice()].concat();
            self.explain_slowness(&mut outage, part, state, &involved);
        }

        // Any broker can hold up a producer's metadata.
        for producer in &producers {
            self.explain_dead_connections(&mut outage, *producer, &|wait, _| wait.awaited == Awaited::Other);
        }
        self.explain_refusals(&mut outage, tp, partition);

        self.conclude(tp, outage)
    }

    /// Settles the end of an outage and accounts for what has no reason. Returns `None` if it was none after all.
    fn conclude(&self, tp: &TopicPartition, mut outage: Explanation) -> Option<Explanation> {
        let period = outage.period;
        // The cluster was still forming.
        if period.to <= self.notes.load_begins && outage.faults().is_empty() {
            return None;
        }
        if period.to == self.run.to
            && self.notes.partitions.get(tp).is_some()
            && let Some(acks) = self.load.acks().get(tp)
        {
            // A producer with nothing left to send still dials for its metadata now and then.
            let is_dialling = |kind| {
                matches!(
                    kind,
                    ReasonKind::UnresolvedName | ReasonKind::StaleAddress | ReasonKind::WrongListener
                )
            };
            let last_wait = if acks.last_failure > period.from { acks.last_failure } else { period.to };
            outage.findings.retain(|it| !is_dialling(it.kind) || it.period.from <= last_wait);

            // No acknowledgement followed, but that may be because the load ended before the recovery.
            outage.period.to =
                outage.explained().map_or(period.from, |explained| explained.to).max(acks.last_failure);
        }
        let faults = if outage.findings.is_empty() {
            self.faults_near(tp, Period::new(period.from, period.from + GAP_MIN).with_lead(GAP_MIN))
        } else {
            Vec::new()
        };
        for part in outage.unexplained() {
            if !faults.is_empty() || part.length() >= UNEXPLAINED_MIN {
                let what = "records waited and none was acknowledged".to_owned();
                outage.add(ReasonKind::Unknown, part, what, faults.clone());
            }
        }
        outage.order_causes(&self.faults);
        (!outage.findings.is_empty()).then_some(outage)
    }

    /// Adds the reasons that the metadata shows: no leader, or too few replicas in sync.
    fn explain_state(&self, outage: &mut Explanation, part: Period, state: &State) {
        let mut missing: Vec<HostId> = Vec::new();
        if let Some(leader) = state.leader {
            for away in self.host(leader).away.within(part) {
                let faults = self.faults.that_stopped(leader, away);
                outage.add(ReasonKind::NoLeader, away, "no leader".to_owned(), faults);
                if state.isr.len() > 1 {
                    self.explain_quorum(outage, away);
                }
            }

            if let Some(min) = state.unmet_min_isr {
                missing.extend(state.out_of_sync());
                let what = format!(
                    "below min.insync.replicas: {} in sync, {min} needed",
                    counted(state.isr.len() as u64, "replica")
                );
                outage.add(ReasonKind::BelowMinIsr, part, what, self.that_sidelined(&missing, part));
                for follower in &missing {
                    self.explain_addresses(outage, (*follower, part), &|peer, _| peer == leader);
                }
            }
        } else {
            missing.clone_from(&state.replicas);
            let faults = self.that_sidelined(&missing, part);
            outage.add(ReasonKind::NoLeader, part, "no leader".to_owned(), faults);
        }

        // A replica that is back needs the controller to let it in.
        for back in missing.iter().flat_map(|replica| self.host(*replica).stopped.gaps(part)) {
            self.explain_quorum(outage, back);
        }
    }

    fn that_sidelined(&self, replicas: &[HostId], part: Period) -> Vec<usize> {
        replicas.iter().flat_map(|replica| self.faults.that_sidelined(*replica, part)).collect()
    }

    /// Adds the reasons that the metadata does not show yet: members of the ISR that cannot reach each other.
    pub(super) fn explain_replication(&self, outage: &mut Explanation, part: Period, state: &State) {
        let Some(leader) = state.leader else { return };
        for follower in &state.isr {
            self.explain_addresses(outage, (*follower, part), &|peer, _| peer == leader);
        }

        let mut add = |kind, period, what, faults| {
            outage.add(kind, period, what, faults);
            self.explain_quorum(outage, period);
        };

        for follower in state.isr.iter().copied().filter(|replica| *replica != leader) {
            let waits = || {
                format!(
                    "the leader waited for {}, which was gone but still in the ISR",
                    self.host(follower).name
                )
            };
            for away in self.host(follower).away.within(part) {
                add(ReasonKind::FollowerGone, away, waits(), self.faults.that_stopped(follower, away));
            }

            let parts_them = |fault: &&Suspect| fault.harm == Harm::Cuts && fault.separates(leader, follower);
            for cut in self.faults.during(part).filter(parts_them) {
                // A short cut changes nothing while the leader waits for a stopped follower anyway.
                let matters = |period: &Period| {
                    period.length() > GAP_MIN
                        || state.isr.iter().all(|host| self.host(*host).away.within(*period).next().is_none())
                };
                let Some(period) = cut.period.overlap(part).filter(matters) else { continue };

                if self.faults.isolates(cut, leader) {
                    let what = format!("no leader within reach: {} was cut off", self.host(leader).name);
                    add(ReasonKind::LeaderCutOff, period, what, vec![cut.index]);
                } else {
                    add(ReasonKind::FollowerGone, period, waits(), vec![cut.index]);
                }
            }
        }
    }

    /// Adds the wait for a follower outside the ISR. As soon as one that was caught up within
    /// `replica.lag.time.max.ms` is unfenced, the high watermark waits for it (`Partition.maybeIncrementLeaderHW`).
    pub(super) fn explain_catching_up(&self, outage: &mut Explanation, part: Period, state: &State) {
        if state.leader.is_none() || state.unmet_min_isr.is_some() {
            return;
        }
        for follower in state.out_of_sync() {
            let host = self.host(follower);
            let mut returns = host.unfenced.iter().filter(|at| **at > state.period.from);
            let Some(&back) = returns.rfind(|at| **at <= part.from + GAP_MIN) else { continue };
            let Some(period) = host.away.gaps(part).pop() else { continue };

            let ends_with_state = state.period.to.since(part.to) <= GAP_MIN;
            if part.from.since(back) <= COINCIDENCE || ends_with_state {
                // Only the times link the wait to this follower.
                let what = format!("{} was back but not yet in sync, which can hold up writes", host.name);
                let faults = self.faults.that_sidelined(follower, Period::new(state.period.from, back));
                outage.add(ReasonKind::FollowerCatchingUp, period, what, faults);
            }
        }
    }

    /// Adds the quorum's outages during a period in which the partition needed the controller.
    fn explain_quorum(&self, outage: &mut Explanation, period: Period) {
        outage.findings.extend(during(&self.quorum, period).flat_map(|quorum| quorum.findings));
    }

    /// Adds the slow disks of the `involved` hosts, and their slow links to the leader.
    fn explain_slowness(&self, outage: &mut Explanation, part: Period, state: &State, involved: &[HostId]) {
        let Some(leader) = state.leader else { return };
        let on_disk = |fault: &Suspect| {
            involved.iter().find(|host| fault.names(**host)).map(|host| &self.host(*host).name)
        };
        for fault in self.faults.during(part) {
            let what = match fault.harm {
                Harm::SlowsDisk => on_disk(fault).map(|host| format!("slow disk on {host}")),
                Harm::SlowsLinks if involved.iter().any(|peer| fault.separates(leader, *peer)) => {
                    Some("slow network".to_owned())
                }
                _ => None,
            };
            if let Some((what, period)) = what.zip(fault.period.overlap(part)) {
                outage.add(ReasonKind::Slow, period, what, vec![fault.index]);
            }
        }
    }

    /// Adds the errors that producers kept getting. They take blame only if nothing else has.
    fn explain_refusals(&self, outage: &mut Explanation, tp: &TopicPartition, partition: &Partition) {
        let is_explained = !outage.findings.is_empty();
        for (run, error) in &partition.refusals {
            if let Some(period) = run.overlap(outage.period) {
                let faults =
                    if is_explained { Vec::new() } else { self.faults_near(tp, period.with_lead(GAP_MIN)) };
                outage.add(ReasonKind::Refused, period, format!("the broker answered {error}"), faults);
            }
        }
    }
}

/// Returns a partition's states during the parts of an outage that have no reason yet.
fn unexplained_states<'a>(outage: &Explanation, partition: &'a Partition) -> Vec<(Period, &'a State)> {
    outage.unexplained().into_iter().flat_map(|part| partition.states(part)).collect()
}
