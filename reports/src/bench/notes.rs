//! The notes of a benchmark or a comparison. Each has a kind, and JSON has its sentences beside that.

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::{BenchRecord, migrate};
use crate::{Fate, Reservation, ReservationKind};

/// The notes, as JSON has them.
#[derive(Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct StoredNotes {
    /// Caveats, most important first. Examples: the client was the bottleneck, a run never became steady, or
    /// payloads were synthetic.
    notes: Vec<String>,
    /// The same caveats, each with its kind and without its remedy.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    typed_notes: Vec<StoredNote>,
}

/// A caveat with its kind.
#[derive(Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
struct StoredNote {
    /// Its kind, such as `busy-client`. Later releases add kinds.
    kind: String,
    /// The fact.
    what: String,
}

impl BenchRecord {
    /// Adds warnings and notes, each to the list that its fate calls for, unless that has it.
    pub fn tell(&mut self, all: impl IntoIterator<Item = Reservation>) {
        for remark in all {
            let list = match remark.kind.fate() {
                Fate::Note => &mut self.notes,
                Fate::Warning | Fate::Inconclusive => &mut self.reservations,
            };
            if !list.contains(&remark) {
                list.push(remark);
            }
        }
    }
}

/// Puts a note into words, with the remedy that its kind has.
pub fn note_in_words(note: &Reservation) -> String {
    match (note.kind.fate(), note.kind.advice()) {
        (Fate::Note, Some(advice)) => format!("{} {advice}", note.what),
        _ => note.what.clone(),
    }
}

/// Returns true if a note only describes the benchmark, and casts no doubt on this result in particular.
pub fn is_background(note: &Reservation) -> bool {
    use ReservationKind::{Build, ModelError, RecordContents, SizesOnly, ZoneTraffic};
    matches!(note.kind, ModelError | SizesOnly | ZoneTraffic | RecordContents | Build)
}

/// Writes notes as [`StoredNotes`].
///
/// # Errors
/// Those of the serializer.
pub fn write_notes<S: Serializer>(notes: &[Reservation], to: S) -> Result<S::Ok, S::Error> {
    let typed =
        |note: &Reservation| StoredNote { kind: note.kind.name().to_owned(), what: note.what.clone() };
    let stored = StoredNotes {
        notes: notes.iter().map(note_in_words).collect(),
        typed_notes: notes.iter().map(typed).collect(),
    };
    stored.serialize(to)
}

/// Reads notes from [`StoredNotes`].
///
/// # Errors
/// Those of the deserializer.
pub fn read_notes<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<Reservation>, D::Error> {
    let StoredNotes { notes, typed_notes } = StoredNotes::deserialize(from)?;
    if typed_notes.len() != notes.len() {
        return Ok(notes.into_iter().map(migrate::note).collect());
    }

    let note = |(StoredNote { kind, what }, sentences): (StoredNote, String)| match ReservationKind::ALL
        .iter()
        .find(|known| known.name() == kind)
    {
        Some(known) => known.because(what),
        None => ReservationKind::Measurement.because(sentences),
    };
    Ok(typed_notes.into_iter().zip(notes).map(note).collect())
}
