//! Holds an application that reads no topic to what it has accepted.
//!
//! It may make up its own ids, so a request is known by its number, and each run has its own ids. A request that was
//! refused or never answered may have taken effect or not, but not by half.

use trial_sorted::{SortedMap, SortedSet};

use crate::expected::{by_id, count, lacking, topics, twice};
use crate::{Entry, Harm, HarmKind};

/// The topic of each output of an id, sorted. Rows have no topic.
type Sinks = Vec<Option<String>>;

/// A request that was sent, or a record that the application reported on its own.
#[derive(Clone, Debug, Default)]
pub struct Offer {
    /// Its position in the input, if Trial sent it.
    pub number: Option<usize>,
    /// Its content, with the id that its outputs have.
    pub entry: Entry,
    /// True if the application has promised its outputs.
    pub is_accepted: bool,
}

/// The places in which the outputs of an accepted request are without faults.
#[derive(Clone, Debug, Default)]
pub struct Spread {
    by_number: SortedMap<usize, Sinks>,
    /// All that occur, for requests whose number does not tell. None is empty.
    usual: SortedSet<Sinks>,
    /// Those of ids that were not accepted, such as the row of a declined payment.
    unasked: SortedSet<Sinks>,
}

impl Spread {
    /// Learns from a run without faults.
    pub fn learn(offers: &[Offer], outputs: &[Entry]) -> Spread {
        let mut outputs = by_id(outputs);
        let mut spread = Spread::default();
        for (id, offers) in offers_by_id(offers) {
            let accepted = Vec::from_iter(offers.into_iter().filter(|offer| offer.is_accepted));
            if accepted.is_empty() {
                continue;
            }

            let mut sinks = topics(&outputs.remove(id).unwrap_or_default());
            if accepted.iter().all(|offer| offer.number.is_none()) {
                // A report stands for one record, so a second one is wrong even without faults.
                sinks.dedup();
            }

            for (index, offer) in accepted.iter().enumerate() {
                let share = share_of(&sinks, index, accepted.len());
                spread.by_number.extend(offer.number.map(|number| (number, share.clone())));
                spread.usual.extend((!share.is_empty()).then_some(share));
            }
        }

        if offers.iter().any(|offer| offer.number.is_some()) {
            spread.unasked = outputs.values().map(|found| topics(found)).collect();
        }
        spread
    }

    /// Returns true if some accepted request has an output in this topic, or for `None` a row.
    pub fn reaches(&self, topic: Option<&str>) -> bool {
        self.usual.iter().flatten().any(|sink| sink.as_deref() == topic)
    }

    /// Counts the accepted requests that have no output.
    pub fn filtered(&self) -> usize {
        self.by_number.values().filter(|sinks| sinks.is_empty()).count()
    }

    /// Lists all harm in a run. Each output may be there `copies_max` times.
    pub fn judge(&self, offers: &[Offer], outputs: &[Entry], copies_max: usize) -> Vec<Harm> {
        let unconfirmed = Vec::from_iter(offers.iter().filter(|offer| !offer.is_accepted));
        let (offers, outputs) = (offers_by_id(offers), by_id(outputs));

        let of_id = |id: &&str| {
            let own = offers.get(id).map_or(&[][..], Vec::as_slice);
            let found = outputs.get(id).map_or(&[][..], Vec::as_slice);
            let accepted = Vec::from_iter(own.iter().copied().filter(|offer| offer.is_accepted));
            let input = accepted.first().or(own.first()).map(|offer| &offer.entry);
            let actual = topics(found);

            // An id that the application made up may belong to any request that got no answer.
            let (kind, verb, lack) = match (&accepted[..], own) {
                ([], []) if self.unasked.contains(&actual) => return None,
                ([], []) => (
                    HarmKind::Partial,
                    "was not acknowledged, has outputs",
                    self.half_done(&unconfirmed, &actual),
                ),
                ([], _) => {
                    (HarmKind::Partial, "was not acknowledged, has outputs", self.half_done(own, &actual))
                }
                _ => (HarmKind::Lost, "was acknowledged", self.owed(&accepted, &actual)),
            };
            match lack {
                Some(sink) => {
                    Some(Harm::new(kind, format!("id {id} {verb} and is missing in {sink}"), input, found))
                }
                None => self
                    .is_repeated(own, &actual, copies_max)
                    .then(|| twice(&format!("id {id}"), input, found)),
            }
        };
        SortedSet::from_iter(offers.keys().chain(outputs.keys())).into_iter().filter_map(of_id).collect()
    }

    /// Returns the outputs that these requests have together without faults, unless the actual ones went elsewhere. A request
    /// that failed may change the way of a later one, as when it leaves more in stock.
    fn expected(&self, offers: &[&Offer], actual: &Sinks) -> Option<Sinks> {
        let each: Vec<_> =
            offers.iter().map(|offer| self.by_number.get(&offer.number?).cloned()).collect::<Option<_>>()?;
        Some(each.concat()).filter(|expected| actual.iter().all(|sink| expected.contains(sink)))
    }

    /// Names a place in which accepted requests lack an output.
    fn owed(&self, accepted: &[&Offer], actual: &Sinks) -> Option<String> {
        match self.expected(accepted, actual) {
            Some(expected) => lacking(actual, &expected),
            None => lacking_for_all(actual, self.usual.iter())
                .or_else(|| (actual.len() < accepted.len()).then(|| "the output".to_owned())),
        }
    }

    /// Names a place that lacks an output, if there are some and they are complete for none of the `suspects`.
    fn half_done(&self, suspects: &[&Offer], actual: &Sinks) -> Option<String> {
        if actual.is_empty() {
            return None;
        }

        let (known, others): (Vec<&Offer>, Vec<_>) =
            suspects.iter().partition(|it| it.number.is_some_and(|it| self.by_number.contains_key(&it)));
        let mut shapes = Vec::from_iter(known.iter().filter_map(|offer| self.expected(&[offer], actual)));
        if shapes.is_empty() || !others.is_empty() {
            shapes.extend(self.usual.iter().chain(&self.unasked).cloned());
        }
        lacking_for_all(actual, shapes.iter())
    }

    fn is_repeated(&self, offers: &[&Offer], actual: &Sinks, copies_max: usize) -> bool {
        let expected = self.expected(offers, actual);
        let requests = offers.iter().filter(|offer| offer.number.is_some()).count().max(1);
        let exceeds = |size: &dyn Fn(&Sinks) -> usize| {
            let most = || self.usual.iter().chain(&self.unasked).map(size).fold(1, usize::max) * requests;
            size(actual) > expected.as_ref().map_or_else(most, size) * copies_max
        };
        exceeds(&Vec::len) || actual.iter().any(|sink| exceeds(&|sinks| count(sinks, sink)))
    }
}

/// Names a place that lacks an output, unless the outputs are complete for one of the shapes. Outputs in a place that no
/// shape has, such as a topic for failures, are the application's way to give up.
fn lacking_for_all<'a>(actual: &Sinks, shapes: impl Iterator<Item = &'a Sinks>) -> Option<String> {
    let fitting = shapes.filter(|shape| actual.iter().all(|sink| shape.contains(sink)));
    fitting.map(|shape| lacking(actual, shape)).min().flatten()
}

/// Deals the outputs of an id out to its requests. Three updates of one row with three events give the first request the
/// row and an event, and each other one an event.
fn share_of(sinks: &Sinks, index: usize, requests: usize) -> Sinks {
    sinks
        .chunk_by(|a, b| a == b)
        .flat_map(|same| same.iter().skip(index).step_by(requests))
        .cloned()
        .collect()
}

fn offers_by_id(offers: &[Offer]) -> SortedMap<&str, Vec<&Offer>> {
    let mut by_id = SortedMap::<_, Vec<_>>::new();
    for offer in offers {
        if let Some(id) = offer.entry.id.as_deref() {
            by_id.entry(id).or_default().push(offer);
        }
    }
    by_id
}
