//! Splits the damage behind one failed check into separate troubles, so that each gets its own chain and proof.
//!
//! Measured as one, two troubles hide each other: no cause of the first makes the check pass, and a cause of the
//! second seems to be needed too. Splitting one trouble in two only costs a second proof.

use std::cmp::Reverse;

use trial_node::Time;
use trial_run_record::promise::Stage;
use trial_run_record::{Expectation, GroupFigures, IncidentSymptom, Subject, ViolationRecord};
use trial_sorted::{Sort, SortedSet};

use super::facts::{Facts, pick};
use super::finding::{Damage, Finding};
use crate::Fact;
use crate::damage::{Piece, pieces};

/// The most pieces that are traced, and the most troubles that are told, for one check.
const PIECES_MAX: usize = 48;
const TROUBLES_MAX: usize = 3;

/// The chain of a trouble's first piece, and all its pieces.
struct Separate<'a> {
    chain: Finding,
    pieces: Vec<Piece<'a>>,
}

impl<'a> Facts<'a> {
    /// Explains the violations with the property and the cause of `first`.
    pub(super) fn troubles_of_violation(&'a self, first: &ViolationRecord) -> Vec<Finding> {
        let mut seen = SortedSet::new();
        let mut troubles = Vec::new();
        let mut others = Vec::new();
        for (index, it) in
            self.record.violations.iter().enumerate().filter(|(_, it)| it.property == first.property)
        {
            let piece = Piece::of_violation(it);
            if (it.expected, &it.cause) != (first.expected, &first.cause) {
                others.push(piece);
            } else if seen.insert(piece.places.clone())
                && let Some(chain) = self.violations(self.record, &mut |wanted| wanted == index).pop()
            {
                // One thing that is stuck holds up many others, whose chains then end nowhere.
                let follows = it.is_about_recovery() && chain.faults.is_empty() && chain.blames.is_empty();
                match troubles.first_mut().filter(|_| follows) {
                    Some(Separate { pieces, .. }) => pieces.push(piece),
                    None => add(&mut troubles, chain, piece),
                }
            }
        }
        chains_of(&troubles, if first.is_about_recovery() { &[] } else { &others })
    }

    /// Explains each wait that breaks a bound, or each trouble that adds to a count. Returns nothing unless there are several.
    pub(super) fn troubles_of_unmet(&'a self, expectation: &Expectation) -> Vec<Finding> {
        let Expectation { id, subject, .. } = expectation;
        // A promise counts only some parts of a wait.
        let is_wait = matches!(subject, Subject::LongestOutage | Subject::WriteOutage);
        let Some(bound) = (if is_wait { id.bound_of_key() } else { Some(0) }) else { return Vec::new() };

        let mut all = Vec::from_iter(
            pieces(subject, self.record).into_iter().enumerate().filter(|(_, it)| it.size > bound),
        );
        all.stable_sort_by_key(|(_, piece)| Reverse(piece.size));
        let mut troubles = Vec::new();
        for (index, piece) in all.into_iter().take(PIECES_MAX) {
            if let Some(chain) = self.trace(subject, index, &piece) {
                add(&mut troubles, chain, piece);
            }
        }
        if troubles.len() < 2 {
            return Vec::new();
        }

        // A promise is judged for each topic, and the loss in another one did not break it.
        let is_meant = |it: &Separate<'_>| {
            it.pieces.iter().any(|piece| id.is_about(&Stage::name_of_topic(&piece.places[0])))
        };
        let has_meant = troubles.iter().any(is_meant);
        let (own, others): (Vec<_>, Vec<_>) = troubles.into_iter().partition(|it| !has_meant || is_meant(it));
        chains_of(&own, &Vec::from_iter(others.into_iter().flat_map(|it| it.pieces)))
    }

    /// Explains a symptom by the largest piece of damage in its place. Its proof measures only the symptom, so that is the harm.
    pub(super) fn trouble_of_symptom(
        &'a self,
        expectation: &'a Expectation,
        symptom: &IncidentSymptom,
    ) -> Finding {
        let subject =
            if expectation.subject == Subject::Failed { &Subject::Failed } else { &Subject::LongestOutage };
        let is_there = |piece: &Piece<'_>| {
            symptom.place.as_ref().is_some_and(|place| {
                piece.places[0] == *place || piece.places[0] == GroupFigures::name_of(place)
            })
        };
        let there = pieces(subject, self.record)
            .into_iter()
            .enumerate()
            .filter(|(_, it)| is_there(it) && expectation.subject != Subject::Other);
        let traced =
            there.max_by_key(|(_, it)| it.size).and_then(|(index, piece)| self.trace(subject, index, &piece));

        let words = IncidentSymptom { partition: None, lasted_ns: None, ..symptom.clone() }.in_words();
        let mut finding = traced.unwrap_or_else(|| self.unmet_as_one(self.record, expectation));
        finding.damage = Some(Damage::Symptom(expectation.id.clone()));
        finding.rename(&format!("The run had {words} ({})", expectation.found));
        finding
    }

    /// Explains the piece at `index` of [`pieces`].
    fn trace(&'a self, subject: &Subject, index: usize, piece: &Piece<'_>) -> Option<Finding> {
        let partition = piece.partition.and_then(|name| self.roster.find_partition(name).ok());
        let (from, to) = piece.period.unwrap_or_default();
        match subject {
            Subject::LongestOutage => self.chain(|it| Some(it.outage(&self.record.outages[index], None))),
            Subject::WriteOutage => {
                self.longest_outage(self.record, partition, Some(Time(from.midpoint(to))))
            }
            Subject::Lost => self.chain(|it| {
                match self.losses(partition?).min_by_key(|loss| loss.leads.at.0.abs_diff(to)) {
                    Some(loss) => Some(it.loss(&loss)),
                    None => it.never_arrived(partition?),
                }
            }),
            Subject::Duplicated => self.chain(|it| it.duplicate(partition?, None)),
            Subject::OutOfOrder => self.chain(|it| it.reordering(partition?)),
            Subject::ReadAgain => self.any_read_again(
                self.groups().into_iter().find(|id| GroupFigures::name_of(id) == piece.places[0])?,
            ),
            Subject::Failed => {
                let is_there = |partition| self.roster.entry(partition).topic.as_str() == piece.places[0];
                let (event, failure) = pick!(self.during(Time::ZERO, Time::MAX), Fact::Failed(Some(of), it) if is_there(*of) => it).next()?;
                self.chain(|it| Some(it.failure(event, failure)))
            }
            _ => None,
        }
    }
}

/// Tells each chain what belongs to the other troubles, or to the pieces that are explained `elsewhere`.
fn chains_of(troubles: &[Separate<'_>], elsewhere: &[Piece<'_>]) -> Vec<Finding> {
    let all = || troubles.iter().flat_map(|it| &it.pieces).chain(elsewhere);
    let chains = troubles.iter().take(TROUBLES_MAX).map(|Separate { chain, pieces }| {
        let mut chain = chain.clone();

        let places = all()
            .flat_map(|it| &it.places)
            .filter(|place| pieces.iter().all(|own| !own.places.contains(place)));
        let periods =
            all().filter_map(|it| it.period).filter(|period| pieces.iter().all(|own| !own.overlaps(*period)));
        chain.apart_from.places = Vec::from_iter(SortedSet::from_iter(places.cloned()));
        chain.apart_from.periods = Vec::from_iter(SortedSet::from_iter(periods));

        let has_twin = troubles.iter().filter(|other| other.chain.has_damage_of(&chain)).count() > 1;
        if has_twin && let Some(place) = pieces[0].places.first() {
            let harm = format!("{} ({place})", chain.harm);
            chain.place = Some(place.clone());
            chain.rename(&harm);
        }
        chain
    });
    chains.collect()
}

fn add<'a>(troubles: &mut Vec<Separate<'a>>, chain: Finding, piece: Piece<'a>) {
    match troubles.iter_mut().find(|known| known.has(&chain, &piece)) {
        Some(known) => known.pieces.push(piece),
        None => troubles.push(Separate { chain, pieces: vec![piece] }),
    }
}

impl Separate<'_> {
    /// Returns true if a piece has the same origin, or if no measure could tell it from this trouble.
    fn has(&self, chain: &Finding, piece: &Piece<'_>) -> bool {
        let is_then = |own: &Piece<'_>| piece.period.is_some_and(|period| own.overlaps(period));
        let is_there =
            |own: &Piece<'_>| own.places == piece.places || own.places.is_empty() || piece.places.is_empty();
        if chain.is_same(&self.chain)
            || self.pieces.iter().any(|own| is_there(own) && (own.period.is_none() || is_then(own)))
        {
            return true;
        }

        match (&self.chain.faults[..], &chain.faults[..]) {
            // The stops of a roll have no numbers, and a wait without any origin is no sign of a second one.
            ([], []) if piece.period.is_some() => chain.settings == self.chain.settings,
            ([], []) => chain.blames == self.chain.blames && !chain.blames.is_empty(),
            ([], _) | (_, []) => self.pieces.iter().any(is_then),
            (known, new) => new.iter().any(|fault| known.contains(fault)),
        }
    }
}
