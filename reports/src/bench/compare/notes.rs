//! Collects the caveats and differing settings shown with a comparison.

use super::pairs::Matched;
use super::{DifferentSetting, Side, letter};
use crate::Reservation;
use crate::ReservationKind::Measurement;
use crate::bench::figures::rate;
use crate::bench::{BenchSetting, RunState, TargetKind};

/// Lists caveats for interpreting the figures, most important first.
pub(crate) fn notes(sides: &[Side], loads: &[Matched<'_>]) -> Vec<Reservation> {
    let mut notes = Vec::new();
    let kinds: Vec<TargetKind> = sides.iter().map(|side| side.records[0].target.kind).collect();
    let those = |which: &dyn Fn(usize) -> bool| {
        let letters: Vec<String> = (0..sides.len()).filter(|side| which(*side)).map(letter).collect();
        match letters.split_last() {
            Some((last, others)) if !others.is_empty() => format!("{} and {last}", others.join(", ")),
            _ => letters.concat(),
        }
    };

    let simulated = those(&|side| kinds[side] == TargetKind::Simulated);
    let real = those(&|side| kinds[side] != TargetKind::Simulated);
    if !simulated.is_empty() && !real.is_empty() {
        notes.push(Measurement.because(format!(
            "times are simulated in {simulated} and real in {real}: differences may come from the model rather than the cluster"
        )));
    }

    let rabbit = those(&|side| kinds[side] == TargetKind::Rabbitmq);
    if !rabbit.is_empty() && kinds.iter().any(|kind| *kind != TargetKind::Rabbitmq) {
        notes.push(Measurement.because(format!(
            "{rabbit} is RabbitMQ: throughput and latency are comparable, but it has no partitions, batches or consumer groups"
        )));
    }

    for load in loads {
        let about = if load.name.is_empty() { String::new() } else { format!(" ({})", load.name) };
        let state = |state| those(&|side| load.sides[side].iter().any(|case| case.run.state == state));
        for (what, sides, means) in [
            (
                "overloaded",
                state(RunState::Overloaded),
                "latencies reflect the length of the run and are not compared",
            ),
            ("records failed", state(RunState::Failed), "latencies leave those records out"),
            ("never steady", state(RunState::Unsteady), "figures depend on when the measurement began"),
            ("interrupted", state(RunState::Interrupted), "figures cover only part of the run"),
        ] {
            if !sides.is_empty() {
                notes.push(Measurement.because(format!("{what}: {sides}{about}; {means}")));
            }
        }

        let offered: Vec<Option<u64>> =
            load.sides.iter().map(|side| side[0].load.offered_per_1000_s).collect();
        if offered.iter().any(|rate| *rate != offered[0]) {
            let word =
                |offered: &Option<u64>| offered.map_or("unlimited".to_owned(), |n| rate(n as f64 / 1e3));
            let each: Vec<String> = offered.iter().map(word).collect();
            notes.push(Measurement.because(format!("the offered rates differ{about}: {}", each.join(", "))));
        }
    }

    let own_notes = |side: &Side| {
        let record = &side.records[0];
        let warnings = record.reservations.iter().map(|warning| warning.kind.because(warning.sentence()));
        Vec::from_iter(warnings.chain(record.notes.iter().cloned()))
    };
    let own = Vec::from_iter(sides.iter().map(own_notes));
    for (side, own_notes) in own.iter().enumerate() {
        for note in own_notes {
            let holders: Vec<usize> = (0..sides.len()).filter(|other| own[*other].contains(note)).collect();
            if holders[0] == side {
                let letters = those(&|side| holders.contains(&side));
                notes.push(note.kind.because(format!("{letters}: {}", note.what)));
            }
        }
    }

    let silent = those(&|side| sides[side].records[0].settings.is_empty());
    if !silent.is_empty() {
        notes.push(Measurement.because(format!("no settings were recorded for {silent}")));
    }
    if sides.len() > 1 && loads.iter().any(|load| load.sides.iter().any(|side| side.len() == 1)) {
        let single = those(&|side| loads.iter().any(|load| load.sides[side].len() == 1));
        notes.push(Measurement.because(format!(
            "only one run of {single}, so run-to-run variation is unknown; repeat the benchmark and compare folders of reports"
        )));
    }
    notes
}

/// Lists the settings that differ. A setting that one side lacks (RabbitMQ has no `acks`) counts only if
/// another side set it explicitly.
pub(crate) fn settings(sides: &[Side]) -> Vec<DifferentSetting> {
    let settings: Vec<&Vec<BenchSetting>> = sides.iter().map(|side| &side.records[0].settings).collect();
    let mut seen: Vec<(&str, &str)> = Vec::new();
    let mut different = Vec::new();
    for setting in settings.iter().copied().flatten() {
        let key = (setting.of.as_str(), setting.name.as_str());
        if seen.contains(&key) {
            continue;
        }
        seen.push(key);

        let same = |other: &&BenchSetting| (other.of.as_str(), other.name.as_str()) == key;
        let found: Vec<Option<&BenchSetting>> = settings.iter().map(|side| side.iter().find(same)).collect();
        let mut known =
            found.iter().zip(&settings).filter(|(_, side)| !side.is_empty()).map(|(found, _)| *found);
        let value = |found: Option<&BenchSetting>| found.map(|setting| setting.value.clone());
        let first = known.next().flatten();
        let others: Vec<Option<&BenchSetting>> = known.collect();

        let differ = others.iter().copied().any(|other| match (first, other) {
            (Some(a), Some(b)) => a.value != b.value,
            (Some(one), None) | (None, Some(one)) => one.given,
            (None, None) => false,
        });

        if differ {
            different.push(DifferentSetting {
                of: setting.of.clone(),
                name: setting.name.clone(),
                values: found.into_iter().map(value).collect(),
            });
        }
    }
    different
}
