//! The table `[[failover]]`, and the expectations about it.

use serde::Deserialize;
use trial_node::{Span, Time};
use trial_text::quantity;

/// A step that moves producers and consumer groups to another cluster. The report says what it cost.
#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct FailoverStep {
    /// The time of the loss, from which the time away counts. The loss itself is a `[[fault]]`.
    #[serde(with = "quantity::SpanText")]
    pub at: Span,
    /// The cluster that the clients leave. Defaults to the first.
    pub from: Option<String>,
    /// The cluster that they move to. Without it they stay, and the step only measures how `from` rides out the loss.
    pub to: Option<String>,
    /// The time that somebody needs to notice and act.
    #[serde(default, with = "quantity::SpanText")]
    pub notice: Span,
    /// The topics whose producers move. Unless `groups` is set, the groups that read them move too. By default
    /// everything moves, except that a step back takes only what came from there.
    pub topics: Option<Vec<String>>,
    /// The groups that move. Without `topics`, no producer does.
    pub groups: Option<Vec<String>>,
    /// The position at which a moved group resumes: `synced`, `checkpoints` or `timestamp`.
    #[serde(default)]
    pub offsets: Offsets,
    /// With `offsets = "timestamp"`, how long before `at` a group resumes.
    #[serde(default = "one_minute", with = "quantity::SpanText")]
    pub rewind: Span,
    /// True to stop all writes to `from` before any begin on `to`. It needs a `[directory]`.
    #[serde(default)]
    pub planned: bool,
    /// True if a planned move also waits until the mirror and the groups have reached the last record.
    #[serde(default = "yes")]
    pub catch_up: bool,
    /// The most by which a campaign delays the faults and the steps. Only the first step's value counts. The
    /// default is MirrorMaker's time between checkpoints.
    #[serde(default = "one_minute", with = "quantity::SpanText")]
    pub spread: Span,
}

/// The position at which a moved group resumes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema, serde::Serialize))]
#[serde(rename_all = "kebab-case")]
pub enum Offsets {
    /// The offsets that it has on the new cluster, or else `auto.offset.reset`.
    #[default]
    Synced,
    /// The mirror's last checkpoints, or else the start of the log.
    Checkpoints,
    /// The first records written since `rewind` before the loss.
    Timestamp,
}

/// Bounds on what a failover costs. A figure that could not be measured misses its bound.
#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct ExpectedFailover {
    /// The `[[failover]]`, counted from 1. By default the bounds hold for each.
    pub step: Option<usize>,
    /// The topic. By default the bounds on topics hold for each.
    pub topic: Option<String>,
    /// The group. By default the bounds on groups hold for each.
    pub group: Option<String>,
    /// The most acknowledged records of a topic that never reach the other side.
    pub lost_max: Option<u64>,
    /// The longest stretch of time whose records are lost.
    #[serde(default, with = "quantity::OptionalSpanText")]
    pub rpo_max: Option<Span>,
    /// The most records that a group reads again.
    pub read_again_max: Option<u64>,
    /// The most records that a group skips. With it, a skip is no violation of `failover-skip`.
    pub skipped_max: Option<u64>,
    /// The longest time until a topic's producers are back.
    #[serde(default, with = "quantity::OptionalSpanText")]
    pub producers_away_max: Option<Span>,
    /// The longest time until a group's consumers are back.
    #[serde(default, with = "quantity::OptionalSpanText")]
    pub consumers_away_max: Option<Span>,
    /// The default for `producers_away_max` and `consumers_away_max`.
    #[serde(default, with = "quantity::OptionalSpanText")]
    pub rto_max: Option<Span>,
}

fn one_minute() -> Span {
    Span::from_secs(60)
}

fn yes() -> bool {
    true
}

impl FailoverStep {
    /// Returns the time of the loss.
    pub(crate) fn lost_at(&self) -> Time {
        Time::ZERO + self.at
    }

    /// Returns the time at which somebody acts.
    pub(crate) fn acts_at(&self) -> Time {
        self.lost_at() + self.notice
    }

    /// Returns true if the directory waits for the mirror and the groups.
    pub(crate) fn catches_up(&self) -> bool {
        self.planned && self.catch_up
    }
}

impl ExpectedFailover {
    /// Returns true if it is about the step with this number.
    pub(crate) fn covers_step(&self, number: usize) -> bool {
        self.step.is_none_or(|step| step == number)
    }

    pub(crate) fn covers_topic(&self, name: &str) -> bool {
        self.topic.as_ref().is_none_or(|topic| topic == name)
    }

    pub(crate) fn covers_group(&self, name: &str) -> bool {
        self.group.as_ref().is_none_or(|group| group == name)
    }
}
