//! Injects and heals the faults of a run.

use trial_faults::{Fault, FaultAction, FaultEntry, Leadership, Moment, ResolveError, ResolvedFault};
use trial_node::{KafkaFault, Span, Time};
use trial_reports::FaultSpan;
use trial_world::{Engine, FaultError, HostId};

use super::{Active, Run, RunError};
use crate::member::Member;
use crate::roles::RoleResolver;

impl<E: Engine<Member>> Run<E> {
    /// Advances to a scheduled moment, then injects or heals its fault.
    pub(crate) fn pass(&mut self, moment: Moment, progress: &mut dyn FnMut(Time)) -> Result<(), RunError> {
        self.advance(moment.at, progress)?;
        match moment.what {
            FaultAction::Inject => self.inject(moment),
            FaultAction::Heal => self.heal(moment),
        }
    }

    pub(crate) fn inject(&mut self, moment: Moment) -> Result<(), RunError> {
        let entry = &self.plan.entries[moment.entry];
        let roles = RoleResolver { world: &self.world, cluster: &self.scenario.cluster };
        let fault = match entry.fault.resolve(&roles) {
            Ok(fault) => fault,
            // No host has this role right now, so just note that in the timeline.
            Err(ResolveError::Vacant { role }) => {
                let what = format!("{} (no target: there is no {role} at this time)", entry.fault);
                self.spans.push(FaultSpan { from_ns: moment.at.0, to_ns: moment.at.0, hosts: vec![], what });
                return Ok(());
            }
            Err(error) => return Err(RunError::Fault { at: moment.at, what: error.to_string() }),
        };
        self.strike(moment, fault)
    }

    /// Injects a fault whose targets have been resolved to hosts.
    pub fn strike(&mut self, moment: Moment, fault: ResolvedFault) -> Result<(), RunError> {
        let entry = &self.plan.entries[moment.entry];
        let lasts = match fault {
            Fault::Restart(_) => Some(entry.lasts.unwrap_or(Span::ZERO)),
            _ => entry.lasts,
        };
        if fault.kind().harms_disks() {
            self.watch.checkers.enable_checksum_checks();
        }
        if trial_faults::Attack::Fault(fault.kind()).damages_data() {
            self.watch.checkers.data_damaged();
        }
        if let Fault::ClockSkew { on, offset, ppm } = &fault {
            for error in [*offset, i64::from(*ppm)].into_iter().filter(|error| *error != 0) {
                let way = if error > 0 { KafkaFault::ClockAhead } else { KafkaFault::ClockBehind };
                self.watch
                    .wrong_clocks
                    .extend(on.names().iter().filter_map(|name| Some((self.world.find(name)?, way))));
            }
            self.watch.checkers.clock_skewed();
        }
        // The operator's admin client requests partition leadership transfers on its own schedule.
        if !matches!(fault, Fault::TransferLeadership(Leadership::Partition(_))) {
            match self.world.apply(&fault, &mut self.watch) {
                Ok(()) => {}
                Err(FaultError::NothingToStrike(what)) => {
                    let what =
                        format!("{what} (no effect: the file does not exist or has no data on the device)");
                    self.spans.push(FaultSpan {
                        from_ns: moment.at.0,
                        to_ns: moment.at.0,
                        hosts: vec![],
                        what,
                    });
                    return Ok(());
                }
                Err(error) => return Err(RunError::Fault { at: moment.at, what: error.to_string() }),
            }
        }
        let to =
            if fault.is_instant() { moment.at } else { lasts.map_or(Time::MAX, |lasts| moment.at + lasts) };
        self.spans.push(FaultSpan {
            from_ns: moment.at.0,
            to_ns: to.0,
            hosts: fault.hosts().names().to_vec(),
            what: fault.to_string(),
        });
        self.injected.entries.push(FaultEntry::once(Span(moment.at.0), fault.clone(), entry.lasts));
        if let Some(recorder) = &mut self.watch.recorder {
            // A nemesis's faults are numbered as in the scenario that it leaves in the report.
            let number = match self.scenario.nemesis {
                Some(_) => self.injected.entries.len(),
                None => self.scenario.removed_faults.number(moment.entry),
            };
            recorder.injected(moment.at, number, self.spans.len() - 1, &fault);
        }
        if !fault.is_instant() {
            let (span, injected) = (self.spans.len() - 1, self.injected.entries.len() - 1);
            self.active.push(Active { moment, fault, span, injected });
        }
        Ok(())
    }

    /// Heals the fault that `moment` injected.
    pub fn heal(&mut self, moment: Moment) -> Result<(), RunError> {
        let of_moment =
            |a: &Active| (a.moment.entry, a.moment.repetition) == (moment.entry, moment.repetition);
        // A fault that had no target needs no healing.
        let Some(index) = self.active.iter().position(of_moment) else { return Ok(()) };
        self.heal_active(index)
    }

    /// Heals the active fault at `index`.
    pub fn heal_active(&mut self, index: usize) -> Result<(), RunError> {
        let Active { moment, fault, span, injected } = self.active.remove(index);
        let now = self.world.now();
        if let Some(recorder) = &mut self.watch.recorder {
            recorder.healed(now, span);
        }
        let healed = self.world.heal(&fault, &mut self.watch);
        healed.map_err(|error| RunError::Fault { at: now, what: error.to_string() })?;
        self.spans[span].to_ns = now.0;
        // A restart with no downtime heals immediately, so leave its entry as written.
        let injected = &mut self.injected.entries[injected];
        if injected.lasts.is_some() || now > moment.at {
            injected.lasts = Some(now.since(moment.at));
        }
        Ok(())
    }

    /// Returns true if an unhealed fault targets this host.
    pub fn is_struck(&self, host: HostId) -> bool {
        let name = self.world.name(host);
        self.active.iter().any(|active| active.fault.hosts().names().iter().any(|n| n == name))
    }
}
