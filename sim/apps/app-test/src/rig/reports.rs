//! Collects the ids that an application without input prints.

use trial_promises::{Entry, Offer};
use trial_sorted::{SortedMap, SortedSet};

/// The reports of one try.
#[derive(Clone, Debug, Default)]
pub(crate) struct Reports {
    /// The number of all reports.
    pub count: usize,
    /// The starts that reported each id.
    starts: SortedMap<String, SortedSet<usize>>,
    first: Option<String>,
}

impl Reports {
    /// Takes a line of the process with this number among all starts.
    pub fn read(&mut self, line: &str, start: usize) {
        let Some(id) = acknowledged_id(line) else { return };
        self.count += 1;
        self.first.get_or_insert_with(|| id.clone());
        self.starts.entry(id).or_default().insert(start);
    }

    /// Lists what the application has promised. One that writes its ids anew at each start owes a record for each
    /// start that reported one, or else the second start would hide what the first has lost.
    pub fn offers(&self, outputs: &[Entry]) -> Vec<Offer> {
        let mut copies = outputs.iter().filter(|output| output.id == self.first && output.place.is_some());
        let is_rewritten =
            copies.next().is_some_and(|first| copies.any(|copy| copy.topic() == first.topic()));

        let of_id = |(id, starts): (&String, &SortedSet<usize>)| {
            let entry = Entry { id: Some(id.clone()), ..Entry::default() };
            vec![
                Offer { number: None, entry, is_accepted: true };
                if is_rewritten { starts.len() } else { 1 }
            ]
        };
        self.starts.iter().flat_map(of_id).collect()
    }

    /// Returns true if each start may write the same ids: one was reported again, or the first of `instances` starts
    /// ended before any report.
    pub fn may_repeat(&self, instances: usize) -> bool {
        self.starts.values().any(|starts| starts.len() > 1)
            || self.starts.values().flatten().all(|start| *start > instances)
    }
}

/// Finds the id in a line that ends in `acked 7`, so that a logger may put its own words first.
fn acknowledged_id(line: &str) -> Option<String> {
    let mut words = line.split([' ', '\t', ':', '=']).filter(|word| !word.is_empty()).rev();
    let id = words.next()?.trim();
    let verb = words.next()?.to_ascii_lowercase();
    let is_denied = words.next().is_some_and(|word| word.eq_ignore_ascii_case("not"));
    (matches!(verb.as_str(), "acked" | "acknowledged") && !is_denied).then(|| id.to_owned())
}

#[cfg(test)]
mod tests {
    use trial_promises::{Entry, Place};

    #[test]
    fn a_repeated_report_owes_a_record_only_if_the_application_writes_its_ids_anew() {
        let mut reports = super::Reports::default();
        for (line, start) in [("acked 1", 1), ("acked 2", 1), ("acked 1", 2), ("acked 2", 2)] {
            reports.read(line, start);
        }

        let place = Place { topic: "out".to_owned(), partition: 0, offset: 0 };
        let first = Entry { id: Some("1".to_owned()), place: Some(place), ..Entry::default() };
        assert_eq!([1, 2].map(|copies| reports.offers(&vec![first.clone(); copies]).len()), [2, 4]);
    }

    #[test]
    fn acknowledgements_are_found_in_log_lines() {
        for line in ["acked 7", "ACKED: 7\r", "12:00:01 INFO main acknowledged=7"] {
            assert_eq!(super::acknowledged_id(line).as_deref(), Some("7"), "{line}");
        }
        for line in ["", "7", "unacked 7", "not acked 7", "acked 7 records"] {
            assert_eq!(super::acknowledged_id(line), None, "{line}");
        }
    }
}
