//! Injects and heals the faults of a run.

use trial_faults::{Fault, FaultAction, FaultEntry, Leadership, Links, Moment, ResolveError, ResolvedFault};
use trial_node::{KafkaFault, Span, Time};
use trial_run_record::FaultSpan;
use trial_sorted::{SortedMap, SortedSet};
use trial_world::{ClusterId, FaultError, HostId};

use super::effects::Turn;
use super::{Active, AnyRun, RunError};

impl AnyRun {
    /// Advances to a scheduled moment, then injects or heals its fault.
    pub(crate) fn pass(&mut self, moment: Moment, progress: &mut dyn FnMut(Time)) -> Result<(), RunError> {
        self.advance(moment.at, progress)?;
        match moment.what {
            FaultAction::Inject => self.inject(moment),
            FaultAction::Heal => self.heal(moment),
        }
    }

    pub(crate) fn inject(&mut self, moment: Moment) -> Result<(), RunError> {
        let entry = self.plan.entries[moment.entry].clone();
        match entry.when {
            Some(when) => self.arm(moment.entry, when),
            None => self.resolve_and_strike(moment, &entry.fault)?,
        }
        self.serve_firings();
        Ok(())
    }

    pub(super) fn resolve_and_strike(&mut self, moment: Moment, fault: &Fault) -> Result<(), RunError> {
        let fault = match fault.resolve(&self.cluster_of(&self.plan.entries[moment.entry])) {
            Ok(fault) => fault,
            // No host has this role right now, so just note that in the timeline.
            Err(ResolveError::Vacant { role }) => {
                let what = format!("{} (no target: there is no {role} at this time)", fault.in_words());
                self.add_span(moment.entry, without_effect(moment.at, what));
                return Ok(());
            }
            Err(error) => return Err(RunError::Fault { at: moment.at, what: error.to_string() }),
        };
        self.strike(moment, fault)
    }

    /// Injects a fault whose targets have been resolved to hosts.
    pub fn strike(&mut self, moment: Moment, fault: ResolvedFault) -> Result<(), RunError> {
        let injection = self.follow_injection(moment.entry, &fault);
        self.report_corrupted(&fault);
        let hosts = fault.hosts();
        let hit =
            hosts.names().iter().filter_map(|name| Some(self.watch.hosts[self.world.find(name)?].cluster));
        for cluster in SortedSet::from_iter(hit) {
            self.warn_judges(cluster, &fault);
        }

        // The operator's admin client requests partition leadership transfers on its own schedule.
        if !matches!(fault, Fault::TransferLeadership(Leadership::Partition(_))) {
            let files = self.files_at_risk(&fault);
            let has_struck_real_disk = self.set_real_disks(&fault, true)?;
            match self.world.apply(&fault, &mut self.watch) {
                Ok(()) => self.report_destroyed(files),
                Err(FaultError::NothingToStrike(_)) if has_struck_real_disk => self.report_destroyed(files),
                Err(FaultError::NothingToStrike(_)) => {
                    let why = "the file does not exist or has no data on the device";
                    let what = format!("{} (no effect: {why})", fault.in_words());
                    self.add_span(moment.entry, without_effect(moment.at, what));
                    return Ok(());
                }
                Err(error) => return Err(RunError::Fault { at: moment.at, what: error.to_string() }),
            }
            self.report_damaged(moment.at, &fault);
        }

        let written = self.plan.entries[moment.entry].lasts;
        let is_instant = fault.is_instant() || (fault.kind().needs_trigger() && written.is_none());
        let to = match written {
            _ if is_instant => moment.at,
            Some(lasts) => moment.at + lasts,
            None if matches!(fault, Fault::Restart(_)) => moment.at,
            None => Time::MAX,
        };
        // A nemesis may draw one host for both ends. A written fault gets its mark at the end of the run.
        let is_idle = injection.is_none() && has_one_end(&fault);
        let remark = if is_idle { " (no effect: both ends are the same host)" } else { "" };

        let span = self.spans.len();
        self.spans.push(FaultSpan {
            had_no_effect: false,
            from_ns: moment.at.0,
            to_ns: to.0,
            hosts: fault.hosts().names().to_vec(),
            what: fault.in_words() + remark,
        });
        self.turns.insert(span, Turn { entry: moment.entry, injection });
        let injected = self.injected.entries.len();
        self.injected.entries.push(FaultEntry::once(Span(moment.at.0), fault.clone(), written));

        for recorder in self.watch.recorders() {
            // A nemesis's faults are numbered as in the scenario that it leaves in the report.
            let number = match self.scenario.nemesis {
                Some(_) => self.injected.entries.len(),
                None => self.scenario.removed_faults.number(moment.entry),
            };
            recorder.injected(moment.at, number, span, &fault);
            if is_instant && !fault.is_instant() {
                recorder.healed(moment.at, span);
            }
        }
        if !is_instant {
            self.active.push(Active { moment, fault, span, injected });
            self.note_excess();
            self.watch.cluster_ids().for_each(|cluster| self.report_clocks(cluster));
        }
        Ok(())
    }

    /// Puts a turn in which nothing was injected on the timeline.
    pub(super) fn add_span(&mut self, entry: usize, span: FaultSpan) {
        self.turns.insert(self.spans.len(), Turn { entry, injection: None });
        self.spans.push(span);
    }

    /// Tells a cluster's judges of a fault that changes what they may expect.
    fn warn_judges(&mut self, cluster: ClusterId, fault: &ResolvedFault) {
        let watch = self.watch.of_mut(cluster);
        if fault.kind().harms_disks() {
            watch.checkers.enable_checksum_checks();
        }
        if trial_faults::Attack::Fault(fault.kind()).damages_data() {
            watch.checkers.data_damaged();
        }

        if let Fault::ClockSkew { on, offset, ppm } = fault {
            for error in [*offset, i64::from(*ppm)].into_iter().filter(|error| *error != 0) {
                let way = if error > 0 { KafkaFault::ClockAhead } else { KafkaFault::ClockBehind };
                watch
                    .wrong_clocks
                    .extend(on.names().iter().filter_map(|name| Some((self.world.find(name)?, way))));
            }
            watch.checkers.clock_skewed();
        }
    }

    /// Tells a cluster's checkers how far its brokers' clocks are off now.
    fn report_clocks(&mut self, cluster: ClusterId) {
        let broker = |name: &String| {
            let row = &self.watch.hosts[self.world.find(name)?];
            row.server().filter(|it| row.cluster == cluster && it.is_broker).map(|it| it.node)
        };

        let mut lag = Span::ZERO;
        let mut leads = SortedMap::new();
        for active in &self.active {
            let Fault::ClockSkew { on, offset, .. } = &active.fault else { continue };
            let by = Span(offset.unsigned_abs());
            for node in on.names().iter().filter_map(broker) {
                if *offset < 0 {
                    lag = lag.max(by);
                } else {
                    let lead = leads.entry(node).or_insert(Span::ZERO);
                    lead.0 = lead.0.saturating_add(by.0);
                }
            }
        }

        let checkers = &mut self.watch.of_mut(cluster).checkers;
        checkers.broker_clock_lags(lag);
        checkers.broker_clocks_lead(leads);
    }

    /// Heals the fault that `moment` injected.
    pub fn heal(&mut self, moment: Moment) -> Result<(), RunError> {
        let of_moment =
            |a: &Active| (a.moment.entry, a.moment.repetition) == (moment.entry, moment.repetition);
        if self.aimed.get(&moment.entry).is_some_and(|aimed| aimed.is_waiting) {
            self.disarm(moment.entry);
        }

        // A fault that had no target needs no healing.
        let Some(index) = self.active.iter().position(of_moment) else { return Ok(()) };
        self.heal_active(index)
    }

    /// Heals the active fault at `index`.
    pub fn heal_active(&mut self, index: usize) -> Result<(), RunError> {
        let Active { moment, fault, span, injected } = self.active.remove(index);
        self.watch.cluster_ids().for_each(|cluster| self.report_clocks(cluster));
        let now = self.world.now();
        for recorder in self.watch.recorders() {
            recorder.healed(now, span);
        }
        self.disarm(moment.entry);
        self.settle_effect(span);
        self.set_real_disks(&fault, false)?;
        let healed = self.world.heal(&fault, &mut self.watch);
        healed.map_err(|error| RunError::Fault { at: now, what: error.to_string() })?;
        self.spans[span].to_ns = now.0;
        // A restart with no downtime heals immediately, so leave its entry as written.
        let injected = &mut self.injected.entries[injected];
        if injected.lasts.is_some() || now > moment.at {
            injected.lasts = Some(now.since(moment.at));
        }
        self.serve_firings();
        Ok(())
    }

    /// Returns true if an unhealed fault targets this host.
    pub fn is_struck(&self, host: HostId) -> bool {
        let name = self.world.name(host);
        let mut of_hosts = self.active.iter().filter(|active| !active.fault.kind().is_of_addresses());
        of_hosts.any(|active| active.fault.hosts().names().iter().any(|n| n == name))
    }
}

pub(super) fn without_effect(at: Time, what: String) -> FaultSpan {
    FaultSpan { had_no_effect: true, from_ns: at.0, to_ns: at.0, hosts: Vec::new(), what }
}

fn has_one_end(fault: &ResolvedFault) -> bool {
    let (Fault::Partition(on) | Fault::LinkDelay { on, .. } | Fault::LinkBandwidth { on, .. }) = fault else {
        return false;
    };
    matches!(on, Links::Between(_)) && fault.hosts().names().len() == 1
}
