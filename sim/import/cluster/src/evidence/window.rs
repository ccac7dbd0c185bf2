//! Chooses the part of the history that the scenario replays.
//!
//! By default that is the last incident: the faults that follow each other within ten minutes, and the steps within
//! five minutes of them. A note lists the other incidents and steps.

use trial_java::calendar;
use trial_node::Span;
use trial_text::format::{counted, listed};

use super::clock::{date_time, length};
use super::infer::Story;
use super::read::stamp::Stamps;
use super::steps::subject;
use crate::{ImportError, ImportOptions};

/// The time for the cluster and its groups to form, and to settle at the end.
const MARGIN_MS: i64 = 15_000;
/// A calm of this length separates two incidents.
pub(super) const CALM_MS: i64 = 600_000;
/// The time for which a run watches a fault that outlasts the incident.
const WATCH_MS: i64 = 60_000;
const LENGTH_MS_MAX: i64 = 2 * 3_600_000;
pub(super) const DAY_MS: i64 = 86_400_000;

/// The time from the first fault or step to the end of the last.
#[derive(Clone, Copy)]
pub(super) struct Window {
    pub from: i64,
    pub until: i64,
    /// The end of the cluster's responses.
    pub observed_until: i64,
}

impl Window {
    /// Returns `None` if nothing happened. `zone` is the distance of the history's clock from UTC.
    pub fn choose(
        story: &Story,
        options: &ImportOptions,
        zone: Option<i64>,
        notes: &mut Vec<String>,
    ) -> Result<Option<Window>, ImportError> {
        let faults = Vec::from_iter(story.faults.iter().map(|fault| fault.at));
        let steps = Vec::from_iter(story.steps.iter().map(|(at, _)| *at));
        let leading = if faults.is_empty() { &steps } else { &faults };
        let incidents = Vec::from_iter(leading.chunk_by(|a, b| b - a < CALM_MS));
        let latest = leading.last().copied().unwrap_or(story.end);

        let parse = |flag, text: &Option<String>, near| {
            text.as_ref().map(|text| moment(flag, text, near, zone)).transpose()
        };
        let from = parse("--from", &options.from, latest)?;
        let until = parse("--until", &options.until, from.map_or(latest, |from| from + DAY_MS / 2))?;
        if from.zip(until).is_some_and(|(from, until)| from >= until) {
            return Err(ImportError::new("--until", "must be later than --from"));
        }
        if incidents.is_empty() {
            return Ok(None);
        }

        let starts = Vec::from_iter(incidents.iter().rev().map(|times| date_time(times[0])));
        let choices = format!("incidents begin at {}", listed(&starts, 6));

        let pick = |times: &[i64]| {
            let mut bounds =
                times.chunk_by(|a, b| b - a < CALM_MS).map(|times| (times[0], times[times.len() - 1]));
            match from {
                Some(from) => bounds.find(|(_, last)| *last >= from),
                None => bounds.rfind(|(first, _)| until.is_none_or(|until| *first <= until)),
            }
        };
        let (first, last) = pick(&faults).or_else(|| pick(&steps)).unwrap_or((latest, latest));
        let range = from.unwrap_or(first - CALM_MS / 2)..=until.unwrap_or(last + CALM_MS / 2);

        let inside = || faults.iter().chain(&steps).copied().filter(|at| range.contains(at));
        let Some((start, last)) = inside().min().zip(inside().max()) else {
            return Err(ImportError::new(
                "--from and --until",
                format!("no fault or step begins in this time; {choices}"),
            ));
        };
        let window = Window::around(story, start, last, until);
        if window.until - window.from > LENGTH_MS_MAX {
            let what = format!(
                "lasts {}, from {} to {}, but a scenario takes up to {}; choose a part with --from and --until",
                length(window.until - window.from),
                date_time(window.from),
                date_time(window.until),
                length(LENGTH_MS_MAX)
            );
            return Err(ImportError::new("the incident", what));
        }

        let outside = story.faults.iter().filter(|fault| !window.has(fault)).count();
        if outside > 0 {
            notes.push(format!(
                "left out {} at other times; {choices}; choose with --from and --until",
                counted(outside as u64, "fault")
            ));
        }
        notes.extend(window.other_steps(story));
        Ok(Some(window))
    }

    /// Returns a note on the steps that the run does not take, the newest first.
    fn other_steps(&self, story: &Story) -> Option<String> {
        let outside = story.steps.iter().rev().filter(|(at, _)| !(self.from..=self.until).contains(at));
        let mut changes =
            Vec::from_iter(outside.map(|(at, step)| format!("{} at {}", subject(step), date_time(*at))));
        changes.dedup();
        let list = listed(&changes, 3);
        (!changes.is_empty())
            .then(|| format!("an operator also changed {list}; to replay that, use --from and --until"))
    }

    /// Widens the time in which faults and steps begin, so that earlier faults take hold and later ones end.
    fn around(story: &Story, start: i64, last: i64, limit: Option<i64>) -> Window {
        let faults = || story.faults.iter().filter(|fault| fault.overlaps(start, last));
        let from = faults().map(|fault| fault.at.max(start - WATCH_MS)).fold(start, i64::min);
        let end = |until: Option<i64>| match until {
            Some(until) if until < last + CALM_MS || limit.is_some() => until,
            _ => story.end.clamp(last + MARGIN_MS, last + WATCH_MS),
        };
        let until =
            faults().map(|fault| end(fault.until)).fold(last, i64::max).min(limit.unwrap_or(i64::MAX));

        let next = story.faults.iter().map(|fault| fault.at).find(|at| *at > until);
        let is_cut = faults().any(|fault| fault.until.is_none_or(|end| end > until));
        let observed_until = if is_cut { until } else { (until + MARGIN_MS).min(next.unwrap_or(i64::MAX)) };
        Window { from, until, observed_until }
    }

    pub fn has(&self, fault: &super::infer::Finding) -> bool {
        fault.overlaps(self.from, self.until)
    }

    /// Converts a time of the history to one of the run, to a tenth of a second.
    pub fn in_run(&self, at: i64) -> Span {
        Span::from_millis(((at - self.from).max(0) + MARGIN_MS + 50).unsigned_abs() / 100 * 100)
    }

    pub fn duration(&self) -> Span {
        Span::from_secs(self.in_run(self.until + MARGIN_MS).as_millis() / 1_000 + 1)
    }
}

/// Parses a flag. A time without a date is the one nearest to `near`.
pub(super) fn moment(flag: &str, text: &str, near: i64, zone: Option<i64>) -> Result<i64, ImportError> {
    let text = text.trim().trim_matches(['[', ']']);
    if let Some(of_day) = calendar::parse_time(text, "H:mm[:ss]") {
        return Ok((near - of_day + DAY_MS / 2).div_euclid(DAY_MS) * DAY_MS + of_day);
    }

    let has_zone = text.get(11..).is_some_and(|time| time.contains(['Z', '+', '-', 'U']));
    let at = Stamps::default().of_line(text, text.len()).map(|stamp| (stamp.at, stamp.has_zone));
    let at = at.or_else(|| Some((calendar::parse_iso_date(text).filter(|_| text.len() >= 10)?, has_zone)));
    let refuse = |what| ImportError::new(format!("{flag} {text}"), what);
    match at.ok_or_else(|| refuse("expected a time such as 03:15 or 2026-01-31T03:15:00"))? {
        (at, false) => Ok(at),
        (at, true) => {
            Ok(at
                + zone.ok_or_else(|| refuse("the logs show no time zone; give the time as they have it"))?)
        }
    }
}
