//! Matches up corresponding runs across the sides of a comparison.

use super::figure::Case;
use super::{CompareError, Side, letter};
use crate::bench::{BenchRecord, BenchRun, BenchSetting, LoadResult, RunState};

/// A workload that all sides ran, with each side's repetitions.
pub(crate) struct Matched<'a> {
    pub(crate) name: String,
    /// True if the sides' answers refer to this run.
    pub(crate) answers: bool,
    pub(crate) sides: Vec<Vec<Case<'a>>>,
}

impl Matched<'_> {
    /// Returns true if any of the side's repetitions was overloaded.
    pub(crate) fn overloaded(&self, side: usize) -> bool {
        self.sides[side].iter().any(|case| case.run.state == RunState::Overloaded)
    }
}

/// Repetitions of a run: same name, same side.
type Repeated<'a> = (&'a str, Vec<&'a BenchRun>);

/// Finds the workloads that all sides ran, matching runs by name. The runs that the answers refer to always
/// match, because a rate search ends at a different rate, and so a different name, each time.
pub(crate) fn matched(sides: &[Side]) -> Result<Vec<Matched<'_>>, CompareError> {
    for side in sides {
        if let Some(difference) =
            side.records.iter().skip(1).find_map(|record| difference(&side.records[0], record))
        {
            return Err(CompareError::Mixed(side.name.clone(), difference));
        }
    }

    let runs: Vec<Vec<Repeated<'_>>> = sides.iter().map(runs).collect();
    if let Some(empty) = runs.iter().position(Vec::is_empty) {
        let side = &sides[empty];
        let answer = side.records.first().map_or("it has no record", |record| &record.answer);
        return Err(CompareError::Empty(side.name.clone(), answer.to_owned()));
    }

    let Some((first, others)) = runs.split_first() else { return Ok(Vec::new()) };
    let named = |side: &[Repeated<'_>], name: &str| side.iter().position(|(other, _)| *other == name);
    let mut matched = Vec::new();
    let answers: Vec<Repeated<'_>> =
        sides.iter().zip(&runs).filter_map(|(side, runs)| answer(side, runs)).collect();
    let one_name = answers.iter().all(|(name, _)| *name == answers[0].0);
    let all_answer = answers.len() == sides.len();
    if all_answer && !one_name {
        let named = |name: &str| if name.is_empty() { "its run".to_owned() } else { name.to_owned() };
        let names =
            answers.iter().enumerate().map(|(side, (name, _))| format!("{}: {}", letter(side), named(name)));
        let runs: Vec<&[&BenchRun]> = answers.iter().map(|(_, runs)| &runs[..]).collect();
        loads(&mut matched, &names.collect::<Vec<_>>().join(", "), true, &runs);
    }

    for (name, runs) in first {
        let same = others.iter().map(|side| Some(&side[named(side, name)?].1[..]));
        if let Some(same) = same.collect::<Option<Vec<_>>>() {
            let answers = all_answer && one_name && *name == answers[0].0;
            loads(&mut matched, name, answers, &[&[&runs[..]], &same[..]].concat());
        }
    }

    if matched.is_empty() {
        let names = |runs: &[Repeated<'_>]| {
            runs.iter().map(|(name, _)| format!("{name:?}")).collect::<Vec<_>>().join(", ")
        };
        let other = others.iter().position(|side| first.iter().all(|(name, _)| named(side, name).is_none()));
        let other = other.unwrap_or(0) + 1;
        let [a, b] = [0, other].map(|side| sides[side].name.clone());
        return Err(CompareError::NothingInCommon(a, b, names(first), names(&runs[other])));
    }
    Ok(matched)
}

/// Describes the first difference that keeps two records from being repetitions of one benchmark. Seeds may
/// differ.
fn difference(a: &BenchRecord, b: &BenchRecord) -> Option<String> {
    if a.target.kind != b.target.kind {
        return Some(format!("{}, {}", a.target.name, b.target.name));
    }
    let seed = |setting: &BenchSetting| setting.name.trim_start_matches('-') == "seed";
    let settings = |record: &BenchRecord| -> Vec<BenchSetting> {
        record.settings.iter().filter(|setting| !seed(setting)).cloned().collect()
    };
    let a = settings(a);
    let b = settings(b);
    let nth = (0..a.len().max(b.len())).find(|nth| a.get(*nth) != b.get(*nth))?;
    let show = |settings: &[BenchSetting]| match settings.get(nth) {
        Some(setting) => format!("{} {} is {}", setting.of, setting.name, setting.value),
        None => "unset in the other".to_owned(),
    };
    Some(format!("{}, {}", show(&a), show(&b)))
}

/// Groups a side's runs by name, skipping those without measurements.
fn runs(side: &Side) -> Vec<Repeated<'_>> {
    let mut runs: Vec<Repeated<'_>> = Vec::new();
    for run in side.records.iter().flat_map(|record| &record.runs).filter(|run| run.measured_ns > 0) {
        match runs.iter_mut().find(|(name, _)| *name == run.name) {
            Some((_, repetitions)) => repetitions.push(run),
            None => runs.push((&run.name, vec![run])),
        }
    }
    runs
}

/// Returns the runs that the side's answer refers to.
fn answer<'a>(side: &'a Side, runs: &[Repeated<'a>]) -> Option<Repeated<'a>> {
    if let [only] = runs {
        return Some(only.clone());
    }
    let best =
        side.records.iter().map(|record| record.runs.get(record.best?).filter(|run| run.measured_ns > 0));
    let best: Vec<&BenchRun> = best.collect::<Option<_>>()?;
    let name = &best.first()?.name;
    // Other repetitions within a record count as well.
    match runs.iter().find(|(other, _)| other == name) {
        Some(repeated) if side.records.len() == 1 => Some(repeated.clone()),
        _ => Some((name, best)),
    }
}

/// Adds each workload of matching runs. Workloads match by name, or by position if topic names differ between
/// runs.
fn loads<'a>(matched: &mut Vec<Matched<'a>>, run: &str, answers: bool, sides: &[&[&'a BenchRun]]) {
    let described = &sides[0][0].loads;
    for (place, load) in described.iter().enumerate() {
        let case = |run: &'a BenchRun| {
            let same_name = |other: &&LoadResult| other.name == load.name;
            let by_place = || run.loads.get(place).filter(|_| run.loads.len() == described.len());
            Some(Case { run, load: run.loads.iter().find(same_name).or_else(by_place)? })
        };
        let cases = sides.iter().map(|runs| runs.iter().copied().map(case).collect::<Option<Vec<_>>>());
        if let Some(sides) = cases.collect::<Option<Vec<_>>>() {
            let parts = [run, if described.len() > 1 { &load.name } else { "" }];
            let name = parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(", ");
            matched.push(Matched { name, answers, sides });
        }
    }
}
