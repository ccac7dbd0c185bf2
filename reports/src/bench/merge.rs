//! Merges the records of a load that was split across several client machines.
//!
//! Each part is started with its share of the load (`--shard 2/4`) and records it as a setting. Rates are
//! added and histograms merged, so the parts must have run at the same time. Their series are aligned by
//! start time.

use super::combine::{self, Part};
use super::figures::{bytes_rate, rate, total};
use super::{BenchRecord, BenchRun, BenchSetting, RunState, TargetKind};
use crate::{Reservation, ReservationKind, Verdict};
use trial_sorted::SortedMap;
use trial_text::format::precise_span;

/// The setting that holds a part's share of the load, such as `2/4`.
pub const SHARE: &str = "share";
/// Minimum overlap of the parts' measurements, in percent.
const OVERLAP_PERCENT_MIN: u64 = 50;

/// The parts cannot be merged.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{reason}")]
pub struct MergeError {
    /// Index of the offending part, if a single part is at fault.
    pub part: Option<usize>,
    /// The problem and how to fix it.
    pub reason: String,
}

/// Merges the parts of a load, given in any order.
///
/// # Errors
/// [`MergeError`] if a share is missing or duplicated, if the parts differ in target, settings or runs, or if
/// they did not run at the same time.
pub fn merge(parts: &[BenchRecord]) -> Result<BenchRecord, MergeError> {
    let order = in_order(parts)?;
    let first = &parts[order[0]];
    for part in &order[1..] {
        belongs(first, &parts[*part]).map_err(|reason| MergeError { part: Some(*part), reason })?;
    }

    let began: Vec<Option<i64>> = order.iter().map(|part| began_ns(&parts[*part])).collect();
    let earliest = began.iter().flatten().min().copied();
    let known = began.iter().all(Option::is_some);
    let mut offsets: Vec<u64> = began
        .iter()
        .map(|began| began.zip(earliest).map_or(0, |(began, earliest)| (began - earliest) as u64))
        .map(|offset| if known { offset } else { 0 })
        .collect();

    let mut runs = Vec::new();
    for run in 0..first.runs.len() {
        let start = offsets.iter().copied().min().unwrap_or(0);
        let of_run: Vec<Part<'_>> = order
            .iter()
            .zip(&offsets)
            .map(|(part, offset)| Part { run: &parts[*part].runs[run], offset: offset - start })
            .collect();
        let common = combine::overlap_percent(&of_run);
        if common < OVERLAP_PERCENT_MIN {
            let name = &first.runs[run].name;
            let about = if name.is_empty() { String::new() } else { format!(" of run {name:?}") };
            return Err(MergeError {
                part: None,
                reason: format!(
                    "the parts{about} overlapped for only {common} % of the measurement, so their rates cannot be added; start them at the same time"
                ),
            });
        }

        runs.push(combine::run(&of_run));
        // The next run of a part begins when this one has ended.
        for (offset, part) in offsets.iter_mut().zip(&of_run) {
            *offset = offset.saturating_add(part.run.end_ns());
        }
    }

    let mut notes = notes(parts, &order);
    if !known {
        let what = "some parts have no start time, so series are aligned as if all started together";
        notes.push(ReservationKind::Measurement.because(what.to_owned()));
    }

    let best = first.best.filter(|_| order.iter().all(|part| parts[*part].best == first.best));
    let best = best.or((runs.len() == 1).then_some(0));
    let started = order.iter().zip(&began).min_by_key(|(_, began)| **began);
    let mut reservations = Vec::new();
    for reservation in parts.iter().flat_map(|part| &part.reservations) {
        if !reservations.contains(reservation) {
            reservations.push(reservation.clone());
        }
    }

    let mut merged = BenchRecord {
        verdict: parts.iter().filter_map(|part| part.verdict).reduce(Verdict::and),
        reservations,
        answer: answer(order.len(), best.and_then(|best| runs.get(best)).or(runs.first())),
        started: started.and_then(|(part, _)| parts[*part].started.clone()),
        notes,
        settings: first.settings.iter().filter(|setting| !is_share(setting)).cloned().collect(),
        runs,
        best,
        tied: parts
            .iter()
            .map(|part| part.tied.clone())
            .find(|tied| best.is_some() && !tied.is_empty())
            .unwrap_or_default(),
        ..first.clone()
    };
    merged.lead_with_damage();
    Ok(merged)
}

/// Returns the parts' indexes, ordered by share.
fn in_order(parts: &[BenchRecord]) -> Result<Vec<usize>, MergeError> {
    let wrong = |part, reason| Err(MergeError { part, reason });
    let mut found: SortedMap<u32, usize> = SortedMap::new();
    let mut whole = None;
    for (part, record) in parts.iter().enumerate() {
        let setting = record.settings.iter().find(|setting| is_share(setting));
        let share = setting.and_then(|setting| {
            let (nth, of) = setting.value.split_once('/')?;
            Some((nth.trim().parse::<u32>().ok()?, of.trim().parse::<u32>().ok()?))
        });
        let Some((nth, of)) = share.filter(|(nth, of)| (1..=*of).contains(nth)) else {
            return wrong(
                Some(part),
                "not part of a shared load; run each part with its share, e.g. --shard 1/2".to_owned(),
            );
        };

        if *whole.get_or_insert(of) != of {
            let other = whole.unwrap_or(of);
            return wrong(
                Some(part),
                format!("this part splits the load into {of} shares, but others split it into {other}"),
            );
        }
        if found.insert(nth, part).is_some() {
            return wrong(Some(part), format!("share {nth}/{of} appears twice"));
        }
    }

    let Some(whole) = whole else {
        return wrong(None, "nothing to merge; pass each part's report folder".to_owned());
    };
    // Name only the first missing share: with --shard 1/4000000000 a full list would be huge.
    let missing = (1..=whole).find(|nth| !found.contains_key(nth));
    match missing {
        Some(nth) => {
            let there = found.len();
            let missing = whole as usize - there;
            let others = if missing > 1 { format!(" and {} more", missing - 1) } else { String::new() };
            wrong(None, format!("missing share {nth}/{whole}{others}; found {there} of {whole}"))
        }
        None => Ok(found.into_values().collect()),
    }
}

fn is_share(setting: &BenchSetting) -> bool {
    setting.of == "load" && setting.name.trim_start_matches('-') == SHARE
}

/// Checks that `part` is from the same benchmark as `first`.
fn belongs(first: &BenchRecord, part: &BenchRecord) -> Result<(), String> {
    if first.target.kind == TargetKind::Simulated || part.target.kind == TargetKind::Simulated {
        return Err("each part simulated its own cluster; shares only work with real clusters".to_owned());
    }
    if first.target != part.target {
        return Err(format!(
            "this part measured a different target: {}, not {}",
            part.target.name, first.target.name
        ));
    }

    let value = |record: &BenchRecord, setting: &BenchSetting| {
        let same = |other: &&BenchSetting| other.of == setting.of && other.name == setting.name;
        record.settings.iter().find(same).map_or("unset".to_owned(), |setting| setting.value.clone())
    };
    // Parts with the same transactional id would fence each other.
    let is_common = |setting: &&BenchSetting| !is_share(setting) && setting.name != "transactional.id";
    for setting in first.settings.iter().chain(&part.settings).filter(is_common) {
        let expected = value(first, setting);
        let found = value(part, setting);
        if expected != found {
            return Err(format!(
                "this part used different settings: {} {} is {found}, not {expected}",
                setting.of, setting.name
            ));
        }
    }

    let names = |record: &BenchRecord| {
        let loads = |run: &BenchRun| (run.name.clone(), run.loads.len());
        record.runs.iter().map(loads).collect::<Vec<_>>()
    };
    if names(first) != names(part) {
        return Err(
            "this part has different runs; a rate search cannot be split, so use a fixed rate or a sweep"
                .to_owned(),
        );
    }
    if first.runs.is_empty() {
        return Err(format!("nothing was measured: {}", part.answer));
    }
    Ok(())
}

/// Returns a part's start time, in ns since the Unix epoch.
fn began_ns(part: &BenchRecord) -> Option<i64> {
    chrono::DateTime::parse_from_rfc3339(part.started.as_deref()?).ok()?.timestamp_nanos_opt()
}

/// Merges and deduplicates notes. A note that only some parts have is prefixed with the share.
fn notes(parts: &[BenchRecord], order: &[usize]) -> Vec<Reservation> {
    let mut notes = Vec::new();
    for (nth, part) in order.iter().enumerate() {
        for note in &parts[*part].notes {
            let everywhere = parts.iter().all(|other| other.notes.contains(note));
            let note = if everywhere {
                note.clone()
            } else {
                note.kind.because(format!("share {}/{}: {}", nth + 1, order.len(), note.what))
            };
            if !notes.contains(&note) {
                notes.push(note);
            }
        }
    }
    if parts.iter().any(|part| part.commit != parts[0].commit) {
        let what = "the parts were measured by different versions of trial";
        notes.push(ReservationKind::Measurement.because(what.to_owned()));
    }
    notes
}

/// Summarizes the merged result in one sentence.
fn answer(parts: usize, run: Option<&BenchRun>) -> String {
    let Some(run) = run else { return "Nothing was measured.".to_owned() };
    let sum = |n: fn(&super::LoadResult) -> u64| run.per_second(total(run.loads.iter().map(n)));
    let records = rate(sum(|load| load.acked_records));
    let bytes = bytes_rate(sum(|load| load.acked_bytes));
    let mut produce = super::Histogram::default();
    for load in &run.loads {
        produce.merge(&load.produce);
    }
    let latency = match (run.state, produce.percentile(990_000)) {
        (RunState::Overloaded, _) => ", but the clients or the cluster were overloaded".to_owned(),
        (_, Some(p99)) => format!(", 99 % of them within {}", precise_span(p99)),
        _ => String::new(),
    };
    let name = if run.name.is_empty() { String::new() } else { format!(" with {}", run.name) };
    format!("{parts} clients together got {records} ({bytes}) acknowledged{name}{latency}.")
}
