//! Says what the verdict of a green session covers, and what it does not.

use trial_node::Time;
use trial_run_record::{OutsideTraffic, RunRecord};
use trial_text::format::counted;

use super::facts::{Facts, pick};
use super::finding::Finding;
use super::inquiry::Inquiry;
use crate::{Fact, Intent};

/// The most faults that are listed.
const FAULTS_MAX: usize = 20;

impl<'a> Facts<'a> {
    /// Returns `None` unless external clients have sent requests.
    pub(super) fn green_session(&'a self, record: &RunRecord) -> Option<Finding> {
        record.outside.as_ref().filter(|outside| outside.requests > 0)?;
        let end = self.roster.end;
        let mut inquiry = Inquiry::new(self);

        let scope = format!("not judged here: {}; `trial test` judges that", OutsideTraffic::NOT_JUDGED);
        inquiry.say(Time::ZERO, scope);

        let faults = &self.roster.faults;
        for fault in faults.iter().take(FAULTS_MAX) {
            inquiry.say(fault.from, fault.told());
        }
        match faults.len().saturating_sub(FAULTS_MAX) {
            _ if faults.is_empty() => inquiry.say(end, "no fault was injected"),
            0 => {}
            more => inquiry.say(end, format!("{} followed", counted(more as u64, "more fault"))),
        }

        let example =
            self.last_outside_record().map_or(String::new(), |name| format!(", as in --record {name}"));
        let advice = "to see who wrote, fetched and committed a record, add --record PARTITION@OFFSET";
        inquiry.say(end, format!("{advice}{example}"));
        let has_errors = record.errors.iter().any(|it| !it.is_routine);
        let caveat = if has_errors { ", but clients got errors" } else { "" };
        Some(inquiry.report(&format!("the cluster kept its guarantees: no check failed{caveat}")))
    }

    /// Names a record that an external client wrote last, or else fetched last.
    fn last_outside_record(&self) -> Option<String> {
        let intents = || pick!(self.during(Time::ZERO, Time::MAX), Fact::Outside(call) => &call.intent).rev();

        let written = intents().find_map(|(_, intent)| match *intent {
            Intent::Write { partition, offset, .. } if offset.0 >= 0 => Some((partition, offset)),
            _ => None,
        });
        let fetched = || {
            intents().find_map(|(_, intent)| match *intent {
                Intent::Fetch { partition, offsets, .. } => Some((partition, offsets.first)),
                _ => None,
            })
        };

        let (partition, offset) = written.or_else(fetched)?;
        Some(format!("{}@{offset}", self.roster.partition(partition)))
    }
}
