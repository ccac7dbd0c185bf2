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
}

impl Spread {
    /// Learns from a run without faults.
    pub fn learn(offers: &[Offer], outputs: &[Entry]) -> Spread {
        let outputs = by_id(outputs);
        let mut spread = Spread::default();
        for (id, offers) in offers_by_id(offers) {
            let accepted = Vec::from_iter(offers.into_iter().filter(|offer| offer.is_accepted));
            let mut sinks = topics(outputs.get(id).map_or(&[], Vec::as_slice));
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
        let outputs = by_id(outputs);
        let offers = offers_by_id(offers);
        let ids = SortedSet::from_iter(offers.keys().chain(outputs.keys()));

        let of_id = |id: &&str| {
            let found = outputs.get(id).map_or(&[][..], Vec::as_slice);
            self.judge_id(id, offers.get(id).map_or(&[], Vec::as_slice), found, copies_max)
        };
        ids.into_iter().filter_map(of_id).collect()
    }

    fn judge_id(&self, id: &str, offers: &[&Offer], found: &[&Entry], copies_max: usize) -> Option<Harm> {
        let actual = topics(found);
        let accepted = Vec::from_iter(offers.iter().filter(|offer| offer.is_accepted));
        let input = accepted.first().copied().or(offers.first()).map(|offer| &offer.entry);
        let harm = |kind, what| Some(Harm::new(kind, what, input, found));

        let known = |offer: &Offer| self.by_number.get(&offer.number?);
        let promised = Vec::from_iter(accepted.iter().filter_map(|offer| known(offer)).flatten().cloned());
        // A request that failed earlier may change the way of this one, as when it leaves more in stock.
        let is_diverted = actual.iter().any(|sink| !promised.contains(sink));
        let lack = match self.usual.iter().map(|usual| lacking(&actual, usual)).min() {
            _ if !is_diverted && accepted.iter().any(|offer| known(offer).is_some()) => {
                lacking(&actual, &promised)
            }
            Some(Some(lack)) => Some(lack),
            _ => (found.len() < accepted.len() && promised.is_empty()).then(|| "the output".to_owned()),
        };

        let requests = offers.iter().filter(|offer| offer.number.is_some()).count().max(1);
        let most = |of: &dyn Fn(&Sinks) -> usize| {
            let own = offers
                .iter()
                .map(|offer| known(offer).map(of))
                .sum::<Option<usize>>()
                .filter(|sum| *sum > 0 && !is_diverted);
            own.unwrap_or(self.usual.iter().map(of).max().unwrap_or(0).max(1) * requests) * copies_max
        };
        let is_repeated = actual.iter().any(|sink| count(&actual, sink) > most(&|sinks| count(sinks, sink)));

        match lack {
            Some(sink) if !accepted.is_empty() => {
                harm(HarmKind::Lost, format!("id {id} was acknowledged and is missing in {sink}"))
            }
            Some(sink) if !found.is_empty() => harm(
                HarmKind::Partial,
                format!("id {id} was not acknowledged; it has outputs, but is missing in {sink}"),
            ),
            _ => (is_repeated || actual.len() > most(&Vec::len))
                .then(|| twice(&format!("id {id}"), input, found)),
        }
    }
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
