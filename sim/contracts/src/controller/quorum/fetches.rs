//! The rules for a fetch that a leader has accepted: it is answered as soon as there is news, and not before.

use std::ops::RangeInclusive;

use trial_node::{Offset, Time};
use trial_raft::inspect::{Member, Role};
use trial_wire::ErrorCode;

use super::log::Log;
use super::messages::{BatchSpan, Content, Fetch, Reply};
use crate::controller::differs;

#[derive(Clone, Debug)]
pub(super) struct AcceptedFetch {
    fetch: Fetch,
    pub deadline: Time,
    /// The answer, if the replica cannot simply read on.
    mismatch: Option<Content>,
    /// The leader's log end and high watermark when it was last seen. An answer can show no less.
    log_end: Offset,
    high_watermark: i64,
}

fn high_watermark(member: &Member) -> Option<i64> {
    match &member.role {
        Role::Leader(leadership) => Some(leadership.high_watermark.map_or(-1, |it| it.0)),
        _ => None,
    }
}

impl AcceptedFetch {
    pub fn new(fetch: Fetch, deadline: Time, leader: &Member, log: &Log) -> AcceptedFetch {
        let high_watermark = high_watermark(leader).unwrap_or(-1);
        AcceptedFetch {
            fetch,
            deadline,
            mismatch: log.mismatch(fetch.end),
            log_end: leader.log_end,
            high_watermark,
        }
    }

    /// Judges a step that leaves the fetch waiting. The member has looked at its timers if `polled_at` is given.
    pub fn held(&mut self, after: &Member, polled_at: Option<Time>) -> Option<String> {
        let leads = high_watermark(after).filter(|_| after.epoch == self.fetch.epoch);
        self.log_end = after.log_end;
        self.high_watermark = leads.unwrap_or(-1);

        let reason = if leads.is_none() {
            "it no longer leads"
        } else if self.mismatch.is_some() {
            "the logs do not match"
        } else if self.log_end > self.fetch.end.offset {
            "it has more records"
        } else if self.high_watermark > self.fetch.high_watermark {
            "it has a higher high watermark"
        } else if polled_at.is_some_and(|now| self.deadline <= now) {
            "the wait is over"
        } else {
            return None;
        };
        Some(format!("holds {:?}, although {reason}", self.fetch))
    }

    pub fn answered(&self, reply: &Reply, after: &Member, now: Time) -> Option<String> {
        let leads = high_watermark(after).filter(|_| after.epoch == self.fetch.epoch);
        let flaw = match (&self.mismatch, &reply.content) {
            _ if reply.error == Some(ErrorCode::NotLeaderOrFollower) && leads.is_none() => None,
            _ if reply.error.is_some() || !reply.endpoints.is_empty() => Some("it was to be served".into()),
            (Some(due), content) => differs("the content", content, due),
            (None, Content::Records { batches, high_watermark }) => {
                let possible = self.high_watermark..=leads.unwrap_or(i64::MAX);
                self.flaw(batches, *high_watermark, possible, now).map(str::to_owned)
            }
            (None, _) => Some("the logs match".into()),
        };
        flaw.map(|flaw| format!("answered {:?} with {reply:?}, although {flaw}", self.fetch))
    }

    fn flaw(
        &self,
        batches: &[BatchSpan],
        high_watermark: i64,
        possible: RangeInclusive<i64>,
        now: Time,
    ) -> Option<&'static str> {
        let offset = self.fetch.end.offset;
        let bytes: usize = batches.iter().map(|batch| batch.bytes).sum();
        match batches {
            _ if !possible.contains(&high_watermark) => Some("that is not its high watermark"),
            [] if offset < self.log_end => Some("it has records"),
            [] if high_watermark <= self.fetch.high_watermark && now < self.deadline => {
                Some("it has no news, and the wait is not over")
            }
            [first, ..] if !(first.start..first.end.offset).contains(&offset) => {
                Some("other records were asked for")
            }
            [_, _, ..] if bytes as i64 > self.fetch.max_bytes.into() => Some("that is above the limit"),
            _ => None,
        }
    }
}
