//! Explains how a group lost a commit that it had made.

use trial_node::{Offset, Span, Time};

use super::facts::{Facts, before, pick};
use super::group::GroupInput;
use super::inquiry::Inquiry;
use crate::describe::when;
use crate::{Event, Fact};

const RETENTION: &str = "offsets.retention.minutes";
/// A repeated note on a setting is kept only once a second.
const NOTE_AGE_MAX: Span = Span::from_secs(2);

impl<'a> Facts<'a> {
    /// Finds the event since which a group's offset is no longer past `offset` at `at`, if it once was.
    pub(super) fn rewind(&self, input: GroupInput<'a>, offset: Offset, at: Time) -> Option<&'a Event> {
        let commits = Vec::from_iter(self.commits(input, at));
        let last_past = commits.iter().rposition(|(_, committed)| *committed > Some(offset))?;
        commits.get(last_past + 1).map(|(event, _)| *event)
    }
}

impl Inquiry<'_> {
    /// Tells of a rewind. Returns true if that names its cause: an expiry or a reset.
    pub(super) fn tell_rewind(&mut self, group: &str, event: &Event) -> bool {
        let facts = self.facts;
        let at = event.at;
        let change = |what: &str| format!("at {}, the committed offset of group {group} {what}", when(at));

        if let Fact::Committed(_, _, to) = event.fact {
            // A new coordinator's lower offset is a commit that was lost.
            let state =
                pick!(facts.rare(before(at, Span(1))), Fact::Group(it) if it.name == group => it).next_back();
            let is_reset = state.is_some_and(|(seen, it)| it.members == 0 && seen.host == event.host)
                && !facts
                    .during(before(at, super::MOMENT), at)
                    .any(|it| it.host == event.host && matches!(it.fact, Fact::Leads(..)));
            self.say(at, change(&format!("{} to {to}", if is_reset { "was reset" } else { "went back" })));
            if is_reset {
                self.reason(format!("the group's offset was reset at {}", when(at)));
            }
            return is_reset;
        }

        let notes = facts.during(before(at, NOTE_AGE_MAX), at).filter(|it| it.host == event.host);
        let expiry = pick!(notes, Fact::Decided(_, it) if it.setting == RETENTION => it).next();
        self.say(at, change(if expiry.is_some() { "expired" } else { "was deleted or lost" }));
        if let Some((_, decided)) = expiry {
            self.blame(format!("{RETENTION}={}", decided.value), "let the group's offset expire");
        }
        expiry.is_some()
    }
}
