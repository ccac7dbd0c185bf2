//! Generates a random fault plan from a seed.

use trial_disk::{DiskFault, DiskPart, FailingOps};
use trial_node::{Rng, Span};

use crate::fault::{Fault, Leadership, Links};
use crate::plan::{FaultEntry, FaultPlan};
use crate::syntax::FaultKind;
use crate::target::Target;

/// Settings for a random fault plan. The result is an ordinary plan that can be replayed, edited and shrunk.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Nemesis {
    /// Fault kinds to choose from. Listing a kind twice doubles its weight.
    pub kinds: Vec<FaultKind>,
    /// Number of brokers in the cluster, at least 1.
    pub brokers: u32,
    /// Partitions whose leaders may be targeted, in addition to the controller and brokers picked by index.
    pub partitions: Vec<trial_node::TopicPartition>,
    /// Earliest time for a fault.
    pub start: Span,
    /// Time by which all faults have healed.
    pub end: Span,
    /// Mean time between injections. Each gap is drawn from 0.5 to 1.5 times this value.
    pub gap: Span,
    /// Minimum duration of a fault.
    pub lasts_min: Span,
    /// Maximum duration of a fault.
    pub lasts_max: Span,
    /// Maximum number of concurrent faults. Each affects one broker. To preserve a quorum and a large enough
    /// ISR, keep this below half the brokers and at most the replication factor minus `min.insync.replicas`.
    pub at_once_max: u32,
}

/// Invalid nemesis settings.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("nemesis: {0}")]
pub struct NemesisError(pub &'static str);

/// All fault kinds except `exec`, which needs a command from the user.
fn kinds() -> impl Iterator<Item = FaultKind> {
    FaultKind::ALL.into_iter().filter(|kind| *kind != FaultKind::Exec)
}

impl Nemesis {
    /// Mild defaults: one fault at a time, of any kind that leaves stored data intact. Faults start after 5
    /// s, occur about every 5 s, last 1 to 10 s and all heal by `end`.
    pub fn gentle(brokers: u32, end: Span) -> Nemesis {
        Nemesis {
            kinds: kinds().filter(|kind| !kind.harms_disks()).collect(),
            brokers,
            partitions: Vec::new(),
            start: Span::from_secs(5),
            end,
            gap: Span::from_secs(5),
            lasts_min: Span::from_secs(1),
            lasts_max: Span::from_secs(10),
            at_once_max: 1,
        }
    }

    /// Generates a plan. The same seed and settings give the same plan on every machine.
    ///
    /// # Errors
    /// [`NemesisError`] if the settings are invalid.
    pub fn plan(&self, seed: u64) -> Result<FaultPlan, NemesisError> {
        self.check()?;
        let mut rng = Rng::named(seed, "nemesis");
        let mut plan = FaultPlan::default();
        // Heal times of the active faults.
        let mut heals: Vec<Span> = Vec::new();
        let mut at = self.start;
        loop {
            at += Span(rng.between(self.gap.0 / 2, self.gap.0 + self.gap.0 / 2));
            heals.retain(|heal| *heal > at);
            if heals.len() >= self.at_once_max as usize {
                // Wait until one of them heals.
                at = at.max(heals.iter().copied().min().expect("at least one fault is active"));
                heals.retain(|heal| *heal > at);
            }
            let lasts = whole_millis(rng.between(self.lasts_min.0, self.lasts_max.0));
            let begin = whole_millis(at.0);
            if begin + lasts > self.end {
                return Ok(plan);
            }
            let fault = self.fault(&mut rng);
            let lasts = (!fault.is_instant()).then_some(lasts);
            heals.extend(lasts.map(|lasts| begin + lasts));
            plan.entries.push(FaultEntry::once(begin, fault, lasts));
        }
    }

    fn check(&self) -> Result<(), NemesisError> {
        let wrong = [
            (self.kinds.is_empty(), "list at least one fault kind"),
            (
                self.kinds.contains(&FaultKind::Exec),
                "exec faults need a command, so they cannot be generated",
            ),
            (self.brokers == 0, "the cluster must have at least one broker"),
            (self.gap.0 < 2_000_000, "the gap must be at least 2 ms"),
            (self.lasts_min > self.lasts_max, "lasts_min must not exceed lasts_max"),
            (self.at_once_max == 0, "at_once_max must be at least 1"),
        ];
        match wrong.iter().find(|(wrong, _)| *wrong) {
            Some((_, what)) => Err(NemesisError(what)),
            None => Ok(()),
        }
    }

    /// Picks a target: a broker by index, the controller or a partition leader.
    fn broker(&self, rng: &mut Rng) -> Target {
        match rng.below(4) {
            0 => Target::Controller,
            1 if !self.partitions.is_empty() => {
                let index = rng.below(self.partitions.len() as u64);
                Target::LeaderOf(self.partitions[index as usize].clone())
            }
            _ => Target::Broker(rng.below(u64::from(self.brokers)) as u32),
        }
    }

    fn links(&self, rng: &mut Rng) -> Links {
        let broker = self.broker(rng);
        match rng.below(4) {
            0 => Links::OutOf(broker),
            1 => Links::Into(broker),
            _ => Links::Around(broker),
        }
    }

    fn fault(&self, rng: &mut Rng) -> Fault {
        let kind = self.kinds[rng.below(self.kinds.len() as u64) as usize];
        match kind {
            FaultKind::Kill => Fault::Kill(self.broker(rng)),
            FaultKind::PowerOff => Fault::PowerOff(self.broker(rng)),
            FaultKind::Restart => Fault::Restart(self.broker(rng)),
            FaultKind::Pause => Fault::Pause(self.broker(rng)),
            FaultKind::Partition => Fault::Partition(self.links(rng)),
            FaultKind::LinkDelay => {
                let add = Span::from_millis(rng.between(1, 200));
                let jitter = Span::from_millis(rng.between(0, add.as_millis()));
                Fault::LinkDelay { on: self.links(rng), add, jitter }
            }
            FaultKind::LinkBandwidth => {
                Fault::LinkBandwidth { on: self.links(rng), limit: rng.between(1, 100) * 100_000 }
            }
            FaultKind::SlowDisk => {
                Fault::SlowDisk { on: self.broker(rng), factor: rng.between(2, 100) as u32 }
            }
            FaultKind::FsyncStall => Fault::FsyncStall(self.broker(rng)),
            FaultKind::ClockSkew => {
                let offset = rng.between(0, 120_000) as i64 - 60_000;
                let ppm = rng.between(1, 1_000) as i32 - 500;
                Fault::ClockSkew { on: self.broker(rng), offset: offset * 1_000_000, ppm: ppm.max(1) }
            }
            FaultKind::TransferLeadership => match rng.below(2) {
                0 if !self.partitions.is_empty() => {
                    let index = rng.below(self.partitions.len() as u64);
                    let tp = self.partitions[index as usize].clone();
                    Fault::TransferLeadership(Leadership::Partition(tp))
                }
                _ => Fault::TransferLeadership(Leadership::Quorum(Target::Controller)),
            },
            FaultKind::DiskError => self.disk(DiskFault::Error(FailingOps::ALL), rng),
            FaultKind::DiskFull => self.disk(DiskFault::Full(None), rng),
            FaultKind::TornWrite => self.disk(DiskFault::TornWrite, rng),
            FaultKind::LostFsync => self.disk(DiskFault::LostFsync, rng),
            FaultKind::BitRot => self.disk(DiskFault::BitRot { file: "log".to_owned(), bits: 1 }, rng),
            FaultKind::MisdirectedWrite => self.disk(DiskFault::MisdirectedWrite, rng),
            FaultKind::FileLost => self.disk(DiskFault::FileLost { file: "log".to_owned() }, rng),
            FaultKind::Exec => unreachable!("rejected by check"),
        }
    }

    /// Builds a disk fault on one broker, limited to one partition's files if any partitions are configured.
    fn disk(&self, what: DiskFault, rng: &mut Rng) -> Fault {
        let part = match self.partitions.len() as u64 {
            0 => DiskPart::Everything,
            n => DiskPart::Partition(self.partitions[rng.below(n) as usize].clone()),
        };
        Fault::Disk { on: self.broker(rng), part, what }
    }
}

/// Rounds up to milliseconds to keep the plan readable.
fn whole_millis(nanos: u64) -> Span {
    Span::from_millis(nanos.div_ceil(1_000_000))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use trial_node::TopicPartition;
    use trial_wire::StrBytes;

    use super::*;
    use crate::plan::FaultAction;

    fn busy() -> Nemesis {
        Nemesis {
            partitions: vec![TopicPartition::new(StrBytes::from_static_str("orders"), 0)],
            kinds: kinds().collect(),
            gap: Span::from_millis(500),
            at_once_max: 2,
            ..Nemesis::gentle(5, Span::from_secs(120))
        }
    }

    #[test]
    fn same_seed_same_plan_other_seed_other_plan() {
        assert_eq!(busy().plan(7), busy().plan(7));
        assert_ne!(busy().plan(7), busy().plan(8));
    }

    /// Users rely on a seed giving the same plan, just as it gives the same random streams.
    #[test]
    fn plan_is_pinned() {
        let plan = Nemesis::gentle(3, Span::from_secs(30)).plan(1).unwrap();
        expect_test::expect_file!["../tests/golden/nemesis.toml"].assert_eq(&plan.to_toml());
    }

    #[test]
    fn every_kind_is_generated() {
        let plan = Nemesis { end: Span::from_secs(2_000), ..busy() }.plan(1).unwrap();
        for kind in kinds() {
            assert!(plan.entries.iter().any(|entry| entry.fault.kind() == kind), "{kind:?}");
        }
    }

    #[test]
    fn settings_that_contradict_each_other_are_errors() {
        let none = Nemesis { kinds: vec![], ..busy() };
        assert_eq!(none.plan(1), Err(NemesisError("list at least one fault kind")));
        assert!(Nemesis { at_once_max: 0, ..busy() }.plan(1).is_err());
        assert!(Nemesis { kinds: FaultKind::ALL.to_vec(), ..busy() }.plan(1).is_err());
        assert!(Nemesis { lasts_min: Span::from_secs(11), ..busy() }.plan(1).is_err());
    }

    proptest! {
        #[test]
        fn plans_keep_their_bounds_and_survive_toml(seed in any::<u64>(), at_once_max in 1u32..4) {
            let nemesis = Nemesis { at_once_max, ..busy() };
            let plan = nemesis.plan(seed).unwrap();
            prop_assert!(plan.entries.len() > 10);
            prop_assert!(plan.last_heal().0 <= nemesis.end.0);
            let mut lasting = 0;
            for moment in plan.schedule() {
                prop_assert!(moment.at.0 >= nemesis.start.0);
                let instant = plan.entries[moment.entry].fault.is_instant();
                match moment.what {
                    FaultAction::Inject if instant => {}
                    FaultAction::Inject => lasting += 1,
                    FaultAction::Heal => lasting -= 1,
                }
                prop_assert!((0..=at_once_max as i32).contains(&lasting));
            }
            let text = plan.to_toml();
            prop_assert_eq!(toml::from_str::<FaultPlan>(&text).unwrap(), plan);
        }
    }
}
