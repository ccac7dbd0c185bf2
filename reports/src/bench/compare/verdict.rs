//! Says which side is better or worse, what differs between the sides, and what to do about it.

use trial_text::format::listed;

use super::text::change;
use super::whole_runs::is_large;
use super::{
    ComparedFigure, ComparedLoad, Comparison, Difference, DifferentSetting, Doubt, Figure, Judgement, damage,
    letter,
};
use crate::Answer;
use crate::bench::{is_background, note_in_words};

/// The most figures or settings that a sentence names.
const NAMED_MAX: usize = 4;

/// The names of one side's figures, by how they compare with the first side's.
#[derive(Default)]
struct Standing {
    worse: Vec<String>,
    better: Vec<String>,
    is_any_judged: bool,
    /// The figure with the largest change that is large but not established, that change, and what would settle it.
    largest_unclear: Option<(String, f64, Doubt)>,
}

/// Answers with one headline for each kind of damage, or else for each side after the first.
pub(super) fn answer(comparison: &Comparison) -> Answer {
    let mut answer = Answer::measured(String::new(), damage::sentences(&comparison.sides));
    let mut speeds = Vec::new();
    for side in 1..comparison.sides.len() {
        let standing = Standing::of(comparison, side);
        speeds.push(standing.headline(side));
        answer.causes.extend(standing.why(comparison, side));
        answer.fixes.extend(standing.fix(comparison, side));
    }
    if let [only] = &comparison.sides[..] {
        speeds.push(only.answer.clone());
    }

    if answer.happened.is_empty() {
        answer.happened = speeds;
    } else {
        answer.context.paragraphs("speed", speeds);
    }

    let notes = comparison.notes.iter().filter(|note| !is_background(note));
    answer.notes.paragraphs("note", notes.map(note_in_words));
    answer
}

/// Returns the workloads of the runs that the sides' answers refer to, or all if there are none.
pub(super) fn deciding(comparison: &Comparison) -> impl Iterator<Item = &ComparedLoad> {
    let any_answers = comparison.loads.iter().any(|load| load.answers);
    comparison.loads.iter().filter(move |load| load.answers || !any_answers)
}

/// Returns whether a difference is for the better; `None` unless it exceeds the noise.
pub(super) fn is_better(figure: &ComparedFigure, difference: Difference) -> Option<bool> {
    let has_risen = difference.change.is_none_or(|change| change > 0.0);
    (difference.judgement == Judgement::Real).then(|| has_risen == figure.figure.more_is_better())
}

impl Standing {
    fn of(comparison: &Comparison, side: usize) -> Standing {
        let mut standing = Standing::default();
        for load in deciding(comparison) {
            let fell_behind = "keeping up with the load".to_owned();
            match [load.overloaded[0], load.overloaded[side]] {
                [false, true] => add(&mut standing.worse, fell_behind),
                [true, false] => add(&mut standing.better, fell_behind),
                _ => {}
            }
            for figure in &load.figures {
                let Some(difference) = figure.differences[side - 1] else { continue };
                standing.is_any_judged |=
                    difference.judgement == Judgement::Real || difference.doubt.is_some();
                match is_better(figure, difference) {
                    Some(true) => add(&mut standing.better, name(figure)),
                    Some(false) => add(&mut standing.worse, name(figure)),
                    None => standing.note_unclear(figure, difference),
                }
            }
        }
        standing
    }

    fn note_unclear(&mut self, figure: &ComparedFigure, difference: Difference) {
        let (Some(change), Some(doubt)) = (difference.change, difference.doubt) else { return };
        if is_large(change)
            && self.largest_unclear.as_ref().is_none_or(|(_, most, _)| change.abs() > most.abs())
        {
            self.largest_unclear = Some((figure.name.clone(), change, doubt));
        }
    }

    fn headline(&self, side: usize) -> String {
        let side = letter(side);
        let [worse, better] = [&self.worse, &self.better].map(|names| listed(names, NAMED_MAX));
        match (self.worse.is_empty(), self.better.is_empty()) {
            (true, true) if !self.is_any_judged => format!("No figure of {side} can be compared with A."),
            (true, true) if let Some((figure, share, _)) = &self.largest_unclear => {
                format!("{side} may differ from A: its {figure} changed by {}.", change(*share))
            }
            (true, true) => format!("{side} shows no clear difference from A in throughput or latency."),
            (false, true) => format!("{side} is worse than A in {worse}."),
            (true, false) => format!("{side} is better than A in {better}."),
            (false, false) => format!("{side} is worse than A in {worse}, and better in {better}."),
        }
    }

    /// A comparison proves no cause, so this names what differs and leaves the conclusion to the reader.
    fn why(&self, comparison: &Comparison, side: usize) -> Option<String> {
        let mut sentences = Vec::new();
        if let Some((figure, _, doubt)) = &self.largest_unclear {
            sentences.push(format!(
                "The change in {figure} is large, but these runs cannot confirm it; {}.",
                doubt.remedy()
            ));
        } else if self.is_any_judged && self.worse.is_empty() && self.better.is_empty() {
            sentences.push("No change stands out from the variation within and between runs.".to_owned());
        }

        let mut changes = Vec::from_iter(settings(comparison, side).map(|setting| {
            let [first, own] = [0, side].map(|side| setting.values[side].as_deref().unwrap_or("unset"));
            format!("{} {}={own} (A: {first})", setting.of, setting.name)
        }));
        if comparison.sides[side].target != comparison.sides[0].target {
            changes.insert(0, "another cluster".to_owned());
        }
        if !changes.is_empty() {
            sentences.push(format!("{} ran with {}.", letter(side), listed(&changes, NAMED_MAX)));
        } else if has_settings(comparison, side) {
            sentences.push(format!("No recorded setting of {} differs from A.", letter(side)));
        }
        (!sentences.is_empty()).then(|| sentences.join(" "))
    }

    fn fix(&self, comparison: &Comparison, side: usize) -> Option<String> {
        let is_same_cluster = comparison.sides[side].target == comparison.sides[0].target;
        // The faster side may be so only because it keeps fewer records.
        let has_baseline_damage = !comparison.sides[0].damage.is_empty();
        if self.worse.is_empty() || has_baseline_damage || !is_same_cluster || !has_settings(comparison, side)
        {
            return None;
        }
        let name = letter(side);
        let unless = if self.better.is_empty() {
            String::new()
        } else {
            format!(", unless you need what {name} gains")
        };
        Some(match &Vec::from_iter(settings(comparison, side))[..] {
            [] => format!(
                "Look for what else changed before {name}: the rate, versions, hardware or other load."
            ),
            [only] => match &only.values[0] {
                Some(value) => format!("Go back to {}={value}{unless}.", only.name),
                None => format!("Leave out {}{unless}.", only.name),
            },
            _ => format!("Change one setting of {name} at a time, to find the one that matters."),
        })
    }
}

fn has_settings(comparison: &Comparison, side: usize) -> bool {
    comparison.sides[0].has_settings && comparison.sides[side].has_settings
}

fn settings(comparison: &Comparison, side: usize) -> impl Iterator<Item = &DifferentSetting> {
    let known = if has_settings(comparison, side) { &comparison.settings[..] } else { &[] };
    known.iter().filter(move |setting| setting.values[side] != setting.values[0])
}

/// Names a figure for a headline, which leaves the percentiles to the table.
fn name(figure: &ComparedFigure) -> String {
    match figure.figure {
        Figure::Bytes => "throughput".to_owned(),
        Figure::Produce(_) => "produce latency".to_owned(),
        Figure::EndToEnd(_) => "end-to-end latency".to_owned(),
        _ => figure.name.clone(),
    }
}

fn add(names: &mut Vec<String>, name: String) {
    if !names.contains(&name) {
        names.push(name);
    }
}
