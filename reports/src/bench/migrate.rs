//! Brings the benchmarks of earlier releases into today's form as they are read. No other code knows their wording.

use crate::{Reservation, ReservationKind};

/// The words with which each kind of note began. Releases up to 0.6.0 stored no kind.
const OPENINGS: [(ReservationKind, &str); 10] = [
    (ReservationKind::Unsteady, "The results never stabilized"),
    (ReservationKind::ModelError, "These figures come from a model"),
    (ReservationKind::SizesOnly, "Values were simulated as sizes only"),
    (ReservationKind::ZoneTraffic, "Traffic between zones is"),
    (ReservationKind::RecordContents, "The records are"),
    (ReservationKind::Build, "This is Trial's"),
    (ReservationKind::Quota, "These figures do not show what the cluster could do"),
    (ReservationKind::BusyClient, "The client was the bottleneck"),
    (ReservationKind::BusyPart, "A load machine was the bottleneck"),
    (ReservationKind::SlowPart, "A load machine or its network may have been the bottleneck"),
];

/// Gives a note its kind. In a merged record, the share that it is about may come first.
pub(super) fn note(sentences: String) -> Reservation {
    let after_share = sentences.strip_prefix("share ").and_then(|rest| rest.split_once(": "));
    let own = after_share.map_or(sentences.as_str(), |(_, own)| own);
    let found = OPENINGS.iter().find(|(_, opening)| own.starts_with(opening));
    let kind = found.map_or(ReservationKind::Measurement, |(kind, _)| *kind);

    // The remedy was the second sentence, and now comes with the kind.
    match (kind.advice(), sentences.split_once(". ")) {
        (Some(_), Some((fact, _))) => kind.because(format!("{fact}.")),
        _ => kind.because(sentences),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::note_in_words;

    #[test]
    fn a_stored_note_gets_its_kind_and_keeps_its_words() {
        let busy = "share 1/2: The client was the bottleneck: its CPU was saturated. Use more cores (--parts auto) or \
                    machines (--on kubernetes), or raise batch.size.";
        for (stored, kind) in [
            (busy, ReservationKind::BusyClient),
            (
                "These figures come from a model. docs/accuracy.md gives its error.",
                ReservationKind::ModelError,
            ),
            ("The run measured 1.00 s. The records are few.", ReservationKind::Measurement),
        ] {
            let note = note(stored.to_owned());
            assert_eq!((note.kind, note_in_words(&note).as_str()), (kind, stored));
        }
    }
}
