//! The `reset_offsets` step.

use serde::Deserialize;
use trial_client::admin::{OffsetReset, ResetTarget};
use trial_node::{Offset, Span};
use trial_sorted::SortedSet;
use trial_text::{folded, nearest, quantity};
use trial_wire::StrBytes;

use super::Subjects;
use crate::check::{Basis, Mistake};
use crate::text::meant;

/// New offsets for one group. Set exactly one of `to`, `shift_by` and `by_duration`.
#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct ResetEntry {
    /// The group. It must have no members at that time.
    pub group: String,
    /// Topics or single partitions. By default, all topics that the group's workloads read.
    #[serde(default)]
    pub topics: Vec<String>,
    /// `"earliest"`, `"latest"` or an offset.
    pub to: Option<String>,
    /// The number of offsets to move forward, or back if negative.
    pub shift_by: Option<i64>,
    /// Moves to the first record that is at most this old.
    #[serde(default, with = "quantity::OptionalSpanText")]
    pub by_duration: Option<Span>,
}

impl ResetEntry {
    /// Builds the request for a step at time `at`.
    pub(super) fn request(&self, subjects: &Subjects<'_>, at: Span) -> Result<OffsetReset, Mistake> {
        let wrong = |what: &str| Mistake::from(("reset_offsets", format!("reset_offsets: {what}")));
        let scenario = subjects.scenario;
        let read = subjects.reads.get(self.group.as_str()).map_or(&[][..], Vec::as_slice);
        if read.is_empty() && scenario.worker_groups().any(|group| group == self.group) {
            return Err(wrong(&format!(
                "{:?} is a share group; this step is for consumer groups",
                self.group
            )));
        }
        if read.is_empty() {
            let near = meant(nearest(&self.group, scenario.groups()));
            return Err(Mistake {
                basis: Some(Basis::Groups),
                ..wrong(&format!("there is no group {:?}{near}", self.group))
            });
        }
        if let Some(error) = self.topics.iter().find_map(|name| subjects.unknown_topic_or_partition(name)) {
            return Err(error);
        }
        let topics = if self.topics.is_empty() { read } else { &self.topics };
        let partitions: SortedSet<_> =
            topics.iter().flat_map(|name| subjects.partitions_at(name, at)).collect();
        Ok(OffsetReset {
            group: StrBytes::from_string(self.group.clone()),
            partitions: partitions.into_iter().collect(),
            target: self.target().map_err(wrong)?,
        })
    }

    fn target(&self) -> Result<ResetTarget, &'static str> {
        match (&self.to, self.shift_by, self.by_duration) {
            (Some(to), None, None) => {
                let offset = match folded(to).trim_start_matches("to") {
                    "earliest" | "beginning" => Some(0),
                    "latest" | "end" => Some(i64::MAX),
                    _ => quantity::parse_count(to).and_then(|offset| offset.try_into().ok()),
                };
                offset
                    .map(Offset)
                    .map(ResetTarget::Offset)
                    .ok_or("`to` must be \"earliest\", \"latest\" or an offset")
            }
            (None, Some(offsets), None) => Ok(ResetTarget::ShiftBy(offsets)),
            (None, None, Some(age)) => Ok(ResetTarget::ByDuration(age)),
            _ => Err("set exactly one of to, shift_by and by_duration"),
        }
    }
}
