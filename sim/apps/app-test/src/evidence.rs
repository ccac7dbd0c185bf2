//! Picks what the report shows of a failed try.

use trial_promises::{Entry, Harm, shown};
use trial_reports::app::{HarmRecord, OutputLine, RequestRecord, ShownRecord, TryRecord};

/// The number of examples in words for each kind of harm.
const EXAMPLES: usize = 5;
/// The number of cases whose records are shown, and the most outputs of each.
const CASES: usize = 20;
const OUTPUTS_MAX: usize = 6;
/// The number of requests before the fault and after it. The application's return gets twice as many, for its start.
const REQUESTS: usize = 12;
/// The same for the application's own lines.
const LINES: usize = 50;

/// Sums up harms that are sorted by kind.
pub(crate) fn harms(harms: &[Harm]) -> Vec<HarmRecord> {
    let of_kind = |harms: &[Harm]| HarmRecord {
        kind: harms[0].kind.name(),
        count: harms.len() as u64,
        examples: harms.iter().take(EXAMPLES).map(|harm| harm.what.clone()).collect(),
        record: harms.iter().find_map(|harm| Some(harm.place.as_ref()?.to_string())),
        records: harms.iter().take(CASES).flat_map(records).collect(),
    };
    harms.chunk_by(|a, b| a.kind == b.kind).map(of_kind).collect()
}

/// The contents are whole, so that no cut hides a secret from [`Secrets`](crate::Secrets), which shortens them.
fn records(harm: &Harm) -> Vec<ShownRecord> {
    let record = |role, entry: &Entry, elsewhere: &str| ShownRecord {
        role,
        id: entry.id.clone(),
        place: entry.place.as_ref().map_or(elsewhere.to_owned(), ToString::to_string),
        key: entry.key.as_deref().map(shown),
        value: entry.value.as_deref().map(shown),
    };
    let input = harm
        .input
        .iter()
        .map(|it| record("input", it, if it.value.is_some() { "request" } else { "reported" }));
    input.chain(harm.outputs.iter().take(OUTPUTS_MAX).map(|it| record("output", it, "database"))).collect()
}

/// Picks the requests just before and after the fault, and the first ones after its downtime.
pub(crate) fn requests_around(all: &[crate::rig::Exchange], tried: &TryRecord) -> Vec<RequestRecord> {
    around(all, |request| request.line.at_ns, REQUESTS, tried).map(|request| request.line.clone()).collect()
}

/// Picks the application's lines in the same way.
pub(crate) fn lines_around(mut all: Vec<OutputLine>, tried: &TryRecord) -> Vec<OutputLine> {
    // The excerpt may begin within a key.
    crate::secrets::hide_blocks(&mut all);
    around(&all, |line| line.at_ns, LINES, tried).cloned().collect()
}

fn around<'a, T>(
    all: &'a [T],
    at_ns: fn(&T) -> u64,
    count: usize,
    tried: &TryRecord,
) -> impl Iterator<Item = &'a T> {
    let mut places = Vec::new();
    if let Some(fault_ns) = tried.fault_ns {
        let [fault, back] = [0, tried.downtime_ns.unwrap_or(0)]
            .map(|later| all.partition_point(|item| at_ns(item) <= fault_ns + later));
        places = vec![fault.saturating_sub(count)..fault + count, back..back + 2 * count];
    }

    let is_near = move |index: &usize| places.iter().any(|place| place.contains(index));
    (0..all.len()).filter(is_near).map(|index| &all[index])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_excerpt_that_begins_within_a_key_does_not_show_it() {
        let texts =
            [&["-----BEGIN PRIVATE KEY-----"], &["MIIE"; LINES][..], &["-----END PRIVATE KEY-----", "ready"]]
                .concat();
        let line = |text: &str| OutputLine { at_ns: 1, host: "app-0".to_owned(), text: text.to_owned() };
        let tried = TryRecord { fault_ns: Some(2), ..TryRecord::default() };
        let excerpt = lines_around(texts.into_iter().map(line).collect(), &tried);

        assert_eq!((excerpt.len(), excerpt.last()), (LINES, Some(&line("ready"))));
        assert!(!excerpt.contains(&line("MIIE")));
    }
}
