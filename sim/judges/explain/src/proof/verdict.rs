//! Writes the findings of a search into a chain and into the table of faults.

use trial_run_record::{CauseRole, Chain, FaultWeight, Proof, ProvedCause, SuspectKind};
use trial_sorted::Sort;

use super::causes::{Investigation, Proved, Tested};
use super::harm::Relief;
use super::luck::{Confirmation, Family};
use super::question::was_stopped;
use super::screening::Screening;
use super::shares::Share;
use super::suspect::{Aspect, Standing, Suspect};
use crate::describe::{list, printable};
use crate::parting::outcome;

const GUESSES_MAX: usize = 3;

impl Investigation<'_> {
    /// Returns `chain` with only what has been proved in its first sentence.
    pub(super) fn conclude(&self, chain: &Chain) -> Chain {
        let mut causes =
            Vec::from_iter(self.ranked().into_iter().flat_map(|finding| self.causes_of(finding)));
        causes.extend(self.further_shares().map(|share| self.cause_of_share(share)));
        let names = |kind| {
            causes
                .iter()
                .filter(move |it| it.kind == kind && it.role != CauseRole::Prolonged)
                .map(|it| &it.name)
        };

        Chain {
            headline: printable(&self.headline(&chain.harm)).into_owned(),
            cause: chain.with_error(&printable(&self.cause(chain))),
            settings: names(SuspectKind::Setting).filter(|name| name.contains('=')).cloned().collect(),
            faults: names(SuspectKind::Fault)
                .filter_map(|name| name.parse().ok())
                .collect::<trial_sorted::SortedSet<_>>()
                .into_iter()
                .collect(),
            proof: Some(Proof {
                guesses: self.guesses(chain),
                ruled_out: self.ruled_out(),
                left_out: self.left_out(),
                causes,
            }),
            ..chain.clone()
        }
    }

    /// Fills in the part that each fault played.
    pub(super) fn weigh(&self, faults: &mut [FaultWeight]) {
        let is_cut = self.base != Default::default();
        for (index, Tested { suspect, screening, is_late, .. }) in self.tested.iter().enumerate() {
            let is_it = |fault: &&mut FaultWeight| {
                suspect.kind == SuspectKind::Fault && fault.number.to_string() == suspect.name
            };
            let Some(fault) = faults.iter_mut().find(is_it) else { continue };

            if let Some(share) = self.share_of(index).filter(|_| self.finding_of(index).is_none()) {
                fault.without = Some(format!("a wait of {}", self.wait(share.rest_ns)));
                fault.mattered = share.is_confirmed.then_some(true);
            } else if let Some(screening) = screening {
                fault.without = Some(match screening.outcome.as_deref() {
                    None => "no verdict".to_owned(),
                    Some(run) if was_stopped(run) => "it still happens".to_owned(),
                    Some(run) => outcome(run),
                });
                fault.mattered = self
                    .finding_of(index)
                    .map(|_| true)
                    .or((screening.effect == Relief::Stays).then_some(false));
            } else if *is_late && is_cut {
                fault.without = Some("the same; it came too late".to_owned());
                fault.mattered = Some(false);
            }
        }
    }

    /// Lists the confirmed shares of suspects that are no proved cause already.
    pub(super) fn further_shares(&self) -> impl Iterator<Item = &Share> {
        self.shares.iter().filter(|it| it.is_confirmed && self.finding_of(it.suspect).is_none())
    }

    fn cause_of_share(&self, share: &Share) -> ProvedCause {
        let suspect = &self.tested[share.suspect].suspect;
        let Share { change, witnesses, .. } = share;
        let load = self.lightening_of_share(&change.edit).map(|it| it.remark()).unwrap_or_default();
        let evidence = format!(
            "{}, it shrinks from {} to {}. It also got shorter in all of {witnesses} other runs.{load}",
            change.in_words(),
            self.wait(share.whole_ns),
            self.wait(share.rest_ns)
        );
        ProvedCause {
            kind: suspect.kind,
            name: suspect.name.clone(),
            role: if self.tested[share.suspect].is_late { CauseRole::Prolonged } else { CauseRole::Worsened },
            at_ns: suspect.at_ns,
            undone_by: change.edit.clone(),
            evidence: printable(&evidence).into_owned(),
        }
    }

    pub(super) fn wait(&self, ns: u64) -> String {
        self.harm.amount(ns).unwrap_or_default()
    }

    /// Lists proved suspects. Events come in the order of their times.
    pub(super) fn suspects(&self, is_wanted: &dyn Fn(&Suspect, &Proved) -> bool) -> Vec<&Suspect> {
        let wanted = self
            .ranked()
            .into_iter()
            .flat_map(|finding| self.members(finding).into_iter().filter(|it| is_wanted(it, finding)));
        let mut suspects = Vec::from_iter(wanted);
        suspects.stable_sort_by_key(|it| it.at_ns.filter(|_| it.kind.is_event()));
        suspects
    }

    /// Lists the findings with timeouts last. Flushing comes just before them, since Kafka relies on replicas instead.
    fn ranked(&self) -> Vec<&Proved> {
        let is_flushing =
            |finding: &Proved| self.tested[finding.suspects[0]].suspect.name == super::UNFLUSHED;
        let mut findings = Vec::from_iter(&self.findings);
        findings.stable_sort_by_key(|finding| {
            (self.is_timeout(finding), finding.change.is_palliative, is_flushing(finding))
        });
        findings
    }

    pub(super) fn is_timeout(&self, finding: &Proved) -> bool {
        self.members(finding)
            .iter()
            .all(|it| it.kind == SuspectKind::Setting && super::safety::is_timeout(&it.name))
    }

    pub(super) fn members(&self, finding: &Proved) -> Vec<&Suspect> {
        let mut members = Vec::from_iter(finding.suspects.iter().map(|index| &self.tested[*index].suspect));
        members.stable_sort_by_key(|it| it.at_ns);
        members
    }

    fn causes_of(&self, finding: &Proved) -> Vec<ProvedCause> {
        let mut evidence = self.evidence(finding);
        let later = Vec::from_iter(
            self.shares
                .iter()
                .map(|share| &self.tested[share.suspect])
                .filter(|it| it.is_late)
                .map(|it| &it.suspect),
        );
        if !later.is_empty() && self.base != Default::default() {
            evidence += &format!(" These runs were made without {}.", titles(&later));
        }
        let evidence = printable(&evidence).into_owned();
        let causes = self.members(finding).into_iter().map(|suspect| ProvedCause {
            kind: suspect.kind,
            name: suspect.name.clone(),
            role: finding.role,
            at_ns: suspect.at_ns,
            undone_by: self.base.and(&finding.change.edit),
            evidence: evidence.clone(),
        });
        causes.collect()
    }

    fn evidence(&self, finding: &Proved) -> String {
        let was = self.baseline.as_ref().map_or(0, |run| self.harm.size(run));
        let result = match self.harm.amount(was).zip(self.harm.amount(finding.size)) {
            // Without the later events, such as the end of a fault, the harm has a size that the user has never seen.
            Some((_, is)) if finding.size > 0 && self.base != Default::default() => {
                format!("it shrinks to {is}")
            }
            Some((was, is)) if finding.size > 0 => format!("it shrinks from {was} to {is}"),
            _ if finding.confirmation.is_some_and(|it| it.after + it.smaller > 0) => {
                "it does not happen in this run".to_owned()
            }
            _ => "it does not happen".to_owned(),
        };
        let alone = if finding.role == CauseRole::Enough {
            ", though no single one of these changes does that"
        } else {
            ""
        };

        let others = match finding.confirmation {
            None => "Until that bug occurs, the two runs are the same.".to_owned(),
            Some(Confirmation { family, draws, before, after, smaller, is_light }) => {
                let family = if family == Family::Seeds { "other seeds" } else { "runs with other timing" };
                let after = after + smaller;
                let rest = if smaller > 0 {
                    format!(" In {smaller} of those it is at most half as bad.")
                } else {
                    String::new()
                };
                let after = if after == 0 { "none".to_owned() } else { after.to_string() };
                let presence = self.harm.presence();
                let light = self.light.as_ref().filter(|_| is_light);
                let load = light.map(|it| it.lightening.remark()).unwrap_or_default();
                format!(
                    "{presence} in {before} of {draws} {family} too, and in {after} of them with this change.{rest}{load}"
                )
            }
        };
        match &finding.backdrop {
            None => format!("{}, {result}{alone}. {others}", finding.change.in_words()),
            Some(backdrop) => format!(
                "{}, it still happens, but then not without {}. {others}",
                backdrop.in_words(),
                titles(&self.members(finding))
            ),
        }
    }

    /// Describes the suspects of the chain that are still open, and then what else it blames.
    pub(super) fn guesses(&self, chain: &Chain) -> Vec<String> {
        let linked = self.unproved().filter(|it| it.suspect.standing == Standing::Linked);
        let is_proved = |suspect: &Suspect| {
            let is_alike = |other: &Suspect| {
                other.is_same(suspect) || [other.aspect, suspect.aspect] == [Aspect::Poll; 2]
            };
            self.findings.iter().flat_map(|finding| self.members(finding)).any(is_alike)
        };
        let linked = linked.filter(|tested| !is_proved(&tested.suspect));
        let open = linked.filter_map(|tested @ Tested { suspect, screening, was_doubted, .. }| {
            if let Some(trade) = self.trade(tested) {
                return Some(trade);
            }
            let state = match screening {
                None => "It was not tested.".to_owned(),
                Some(Screening { effect: Relief::Stays, .. }) => return None,
                Some(Screening { effect: Relief::Unclear, .. }) => {
                    "That could not be tested, since the run without it also differs in other ways."
                        .to_owned()
                }
                Some(Screening { change, .. }) => {
                    let doubt = if *was_doubted { "that may be luck" } else { "other seeds were not tried" };
                    format!("{}, this run is better, but {doubt}.", change.in_words())
                }
            };
            Some(format!("A guess: {}. {state}", suspect.clause))
        });

        // These tell what happened on the way. The faults, steps and settings behind them are suspects of their own.
        let on_the_way =
            chain.blames.iter().filter(|blame| blame.suspect.is_none() && self.findings.is_empty());
        let on_the_way =
            on_the_way.map(|blame| format!("A guess that no rerun has confirmed: {}.", blame.clause));
        let unconfirmed = self.shares.iter().filter(|it| !it.is_confirmed).map(|share| {
            format!(
                "A guess: {}. That added {} to this run, but not to all others.",
                self.tested[share.suspect].suspect.clause,
                self.wait(share.whole_ns - share.rest_ns)
            )
        });
        unconfirmed.chain(open).chain(on_the_way).take(GUESSES_MAX).collect()
    }

    /// Describes a missing safeguard with which records are kept, but only because clients are turned away. That is
    /// its job, although no rerun can tell it from a run that merely broke.
    pub(super) fn trade(&self, Tested { suspect, screening, .. }: &Tested) -> Option<String> {
        let Screening { change, effect, outcome } = screening.as_ref()?;
        let is_traded = self.harm.is_loss()
            && suspect.standing == Standing::Linked
            && super::is_safeguard(suspect)
            && *effect == Relief::Unclear
            && outcome.as_ref().is_some_and(|run| self.harm.size(run) == 0);
        is_traded.then(|| {
            format!(
                "Probably it also matters that {}: {}, no record is lost, but clients cannot do all their work.",
                suspect.clause,
                change.phrase()
            )
        })
    }

    fn ruled_out(&self) -> Vec<String> {
        let stays = |it: &&Tested| it.screening.as_ref().is_some_and(|it| it.effect == Relief::Stays);
        let linked = self.unproved().filter(stays).filter(|it| it.suspect.standing == Standing::Linked);

        // A safeguard was only tested with more of it.
        let has_weaker = |name: &String| {
            self.tested.iter().any(|it| it.suspect.standing == Standing::Remedy && it.suspect.name == *name)
        };
        linked.filter(|it| !has_weaker(&it.suspect.name)).map(|it| it.suspect.title.clone()).collect()
    }

    /// Names the later events that no run of the proof had.
    fn left_out(&self) -> Vec<String> {
        let late = self.tested.iter().enumerate().filter(|(index, it)| {
            it.is_late && self.base != Default::default() && self.share_of(*index).is_none()
        });
        let mut late = Vec::from_iter(late.map(|(_, it)| &it.suspect));
        late.stable_sort_by_key(|it| it.at_ns);
        late.iter().map(|it| it.title.clone()).collect()
    }

    pub(super) fn unproved(&self) -> impl Iterator<Item = &Tested> {
        // A setting can be a suspect twice, with changes that reach different parts.
        let proved = self.suspects(&|it, _| it.kind == SuspectKind::Setting);
        let open = self
            .tested
            .iter()
            .enumerate()
            .filter(|(index, _)| self.finding_of(*index).is_none() && self.share_of(*index).is_none());
        open.map(|(_, it)| it).filter(move |it| proved.iter().all(|known| known.name != it.suspect.name))
    }
}

pub(super) fn titles(suspects: &[&Suspect]) -> String {
    list(suspects.iter().map(|it| it.title.clone()))
}
