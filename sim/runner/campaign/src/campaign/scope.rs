//! Says how far the aimed faults of a campaign reached, and warns of those that a pass lacks.

use serde::Serialize;
use trial_impact::coverage;
use trial_reports::ReservationKind;
use trial_reports::promise::Survive;
use trial_scenarios::Scenario;
use trial_text::format::{counted, listed, span};

use super::aims::features::Feature;
use super::aims::{self, Aim, lifetimes, timers};
use super::words::{Total, of_passes, total};
use super::{Campaign, Shard};

/// The most timers that a line names.
const TIMERS_MAX: usize = 4;

/// The limits of a campaign's aimed faults.
#[derive(Debug, Default, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct Scope {
    /// The timers that no fault outlasted, the shortest first: they exceed `longest_outage`, or need too many records.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub long_timers: Vec<LongTimer>,
    /// The aimed faults that were not run, in words.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub aimed_left: Vec<String>,
    /// The features that some runs brought about with shorter segments and intervals: `tiering` and `compaction`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub hastened: Vec<String>,
    /// The number of brokers that were taken for a zone because `broker.rack` is not set, if that is more than one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unknown_zone_size: Option<u32>,
    /// True if other shards have some of the targeted runs.
    #[serde(skip)]
    pub(super) is_shard: bool,
    /// The way to the runs in `aimed_left`, unless a reservation gives it.
    #[serde(skip)]
    advice: Option<String>,
}

/// A timeout, lock or retention that no fault outlasted.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct LongTimer {
    /// The setting.
    pub name: String,
    /// Its length in ns. For `retention.bytes`, it is the time in which the load writes as much.
    pub ns: u64,
}

impl Campaign {
    /// Fills in the summary's scope, and adds the reservations that follow from it.
    pub(super) fn note_scope(&mut self) {
        let scenario = &self.planner.scenario;
        let all = aims::of(scenario);
        if all.is_empty() {
            if scenario.must_survive().is_some_and(|it| it != Survive::Brokers(0)) {
                let what =
                    "only the failover was rehearsed; try `survive` with --nemesis, or set it to \"none\"";
                self.summary.reservations.push(ReservationKind::FaultSkipped.because(what.to_owned()));
            }
            return;
        }

        let sizes = scenario.each_cluster().filter_map(Scenario::unknown_zone_size);
        let long_timers =
            timers::too_long(scenario).into_iter().map(|it| LongTimer { name: it.name, ns: it.length.0 });
        self.summary.scope = Scope {
            long_timers: long_timers.collect(),
            unknown_zone_size: sizes
                .max()
                .filter(|size| *size > 1 && scenario.must_survive() == Some(Survive::Zone)),
            ..Scope::default()
        };

        if self.summary.has_held() {
            self.summary.reservations.extend(lifetimes::gaps(scenario));
        }

        // The other shards have the rest.
        if self.setup.shard.is_none_or(|shard| shard == Shard::WHOLE) {
            let has_all = self.note_aims_left(&all);
            self.note_features(has_all);
        } else {
            self.summary.scope.is_shard = true;
        }
    }

    /// Returns true if only routine aims are left.
    fn note_aims_left(&mut self, all: &[Aim]) -> bool {
        let summary = &mut self.summary;
        let left = Vec::from_iter(
            all.iter().filter(|aim| summary.evidence.aimed.iter().all(|it| it.name != aim.name)),
        );
        let (planned, runs) = (self.planner.aims.len() as u64, summary.runs);
        summary.scope.aimed_left = left.iter().map(|aim| aim.name.clone()).collect();
        let advice = match self.setup.real {
            _ if runs <= planned => format!("use more than {planned} seeds"),
            Some(_) => "run the campaign without --real".to_owned(),
            None => "this version has new ones, so start over with --fresh".to_owned(),
        };

        let needed = self.planner.aims.iter().filter(|aim| !aim.is_routine).count() as u64;
        let missed = left.iter().find(|aim| !aim.is_routine);
        let what = match missed {
            _ if runs < needed => format!(
                "the campaign ended after {}, but the settings of this design call for {needed}; use at least {needed} seeds, and enough time",
                counted(runs, "run")
            ),
            Some(aim) => format!("the design calls for a fault that no run had ({}); {advice}", aim.name),
            None => {
                if runs == needed && summary.has_held() {
                    let what =
                        format!("no run had random faults, because the targeted ones come first; {advice}");
                    summary.reservations.push(ReservationKind::RunsLeft.because(what));
                } else {
                    summary.scope.advice = Some(advice);
                }
                return true;
            }
        };
        if summary.has_held() {
            summary.reservations.push(ReservationKind::FaultSkipped.because(what));
        }
        false
    }

    /// Lists the features that ran. One that did not is a reservation of its own if the campaign `has_all` runs that aim at it.
    fn note_features(&mut self, has_all: bool) {
        let points = coverage::points();
        for feature in Feature::of(&self.planner.scenario) {
            let mut counts = points.iter().zip(&self.planner.counts);
            if counts.any(|(point, runs)| *runs > 0 && point.to_string() == feature.event()) {
                self.summary.scope.hastened.push(feature.name().to_owned());
            } else if has_all && self.summary.has_held() {
                let what = format!(
                    "{} was not tested, because no run got as far; its topics need a load",
                    feature.name()
                );
                self.summary.reservations.push(ReservationKind::NotJudged.because(what));
            }
        }
    }
}

impl Scope {
    pub(super) fn totals(&self) -> Vec<Total<'static>> {
        let mut totals = Vec::new();
        if let Some(size) = self.unknown_zone_size {
            let text = format!("broker.rack is not set, so any {size} brokers may share a zone");
            totals.push(total("zones", text, None));
        }
        if !self.hastened.is_empty() {
            let text = format!(
                "{}, which some runs bring about with shorter segments",
                listed(&self.hastened, usize::MAX)
            );
            totals.push(of_passes("also tested", text, None));
        }

        if !self.long_timers.is_empty() {
            let timers =
                Vec::from_iter(self.long_timers.iter().map(|it| format!("{} ({})", it.name, span(it.ns))));
            let text =
                format!("outages beyond {}; longest_outage sets the limit", listed(&timers, TIMERS_MAX));
            totals.push(of_passes("not checked", text, None));
        }
        if !self.aimed_left.is_empty() {
            let mut text = counted(self.aimed_left.len() as u64, "more targeted fault");
            if let Some(advice) = &self.advice {
                text += &format!("; {advice}");
            }
            totals.push(of_passes("not checked", text, None));
        }
        totals
    }
}
