//! Compares the records that went wrong. They come before any difference in speed.

use trial_text::format::{count, counted, listed};

use super::{ComparedSide, Side, letter};
use crate::bench::{BenchRecord, Damage};

/// Adds up the damage of a side's repetitions.
pub(super) fn of(side: &Side) -> Vec<Damage> {
    let mut all: Vec<Damage> = Vec::new();
    for damage in side.records.iter().flat_map(BenchRecord::all_damage) {
        match all.iter_mut().find(|known| known.fate == damage.fate) {
            Some(known) => known.records = known.records.saturating_add(damage.records),
            None => all.push(damage),
        }
    }
    all
}

/// Gives one sentence for each fate that records met on any side, with the losses first.
pub(super) fn sentences(sides: &[ComparedSide]) -> Vec<String> {
    let mut fates: Vec<&str> = Vec::new();
    for Damage { fate, is_loss, .. } in sides.iter().flat_map(|side| &side.damage) {
        if !fates.contains(&fate.as_str()) {
            fates.insert(if *is_loss { 0 } else { fates.len() }, fate);
        }
    }
    fates.into_iter().map(|fate| sentence(sides, fate)).collect()
}

/// Words one fate: `A has 77 records lost, and B has none.`
fn sentence(sides: &[ComparedSide], fate: &str) -> String {
    let mut hit = Vec::new();
    let mut spared = Vec::new();
    for (number, side) in sides.iter().enumerate() {
        let name = letter(number);
        match side.damage.iter().find(|damage| damage.fate == fate) {
            Some(damage) if hit.is_empty() => {
                hit.push(format!("{name} has {} {fate}", counted(damage.records, "record")))
            }
            Some(damage) => hit.push(format!("{name} has {}", count(damage.records))),
            None => spared.push(format!("{name} has none")),
        }
    }
    format!("{}.", listed(&[hit, spared].concat(), usize::MAX))
}
