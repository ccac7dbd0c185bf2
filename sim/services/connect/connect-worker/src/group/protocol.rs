//! The bytes of Connect's group protocol `sessioned` (KIP-415, KIP-507).

use bytes::{Buf, BufMut};
use trial_connect_api::TaskId;
use trial_node::Span;
use trial_sorted::{SortedMap, SortedSet};

use crate::store::Job;

const VERSION: i16 = 2;
/// The task number that stands for the connector itself.
const CONNECTOR: i32 = -1;

/// Connectors and tasks.
pub(crate) type Jobs = SortedSet<Job>;

/// A member's part of a JoinGroup request.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Metadata {
    pub url: String,
    pub config_offset: i64,
    /// Its last assignment, with all the jobs that it has.
    pub assignment: Option<Assignment>,
}

/// The leader's answer to a member.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Assignment {
    /// True if the leader was behind a member in the config topic, and so assigned nothing.
    pub is_mismatch: bool,
    /// The leader's member id.
    pub leader: String,
    pub leader_url: String,
    pub config_offset: i64,
    /// In the leader's message, only the jobs that are new to the member.
    pub jobs: Jobs,
    pub revoked: Jobs,
    /// The time until the next rebalance, or zero.
    pub delay: Span,
}

impl Metadata {
    pub fn encode(&self) -> Vec<u8> {
        let mut out = VERSION.to_be_bytes().to_vec();
        put_string(&mut out, &self.url);
        out.put_i64(self.config_offset);

        let assignment = self.assignment.as_ref().map(Assignment::encode);
        out.put_i32(assignment.as_ref().map_or(-1, |bytes| bytes.len() as i32));
        out.extend(assignment.unwrap_or_default());
        out
    }

    pub fn decode(mut bytes: &[u8]) -> Option<Metadata> {
        bytes.try_get_i16().ok()?;
        let url = get_string(&mut bytes)?;
        let config_offset = bytes.try_get_i64().ok()?;
        let length = bytes.try_get_i32().ok().and_then(|length| usize::try_from(length).ok());
        let assignment = length.and_then(|length| Assignment::decode(bytes.get(..length)?));
        Some(Metadata { url, config_offset, assignment })
    }
}

impl Assignment {
    pub fn encode(&self) -> Vec<u8> {
        let mut out = VERSION.to_be_bytes().to_vec();
        out.put_i16(self.is_mismatch.into());
        put_string(&mut out, &self.leader);
        put_string(&mut out, &self.leader_url);
        out.put_i64(self.config_offset);
        put_jobs(&mut out, &self.jobs);
        put_jobs(&mut out, &self.revoked);

        // Rounded up, so that the rebalance does not come before its time.
        out.put_i32(self.delay.0.div_ceil(Span::from_millis(1).0) as i32);
        out
    }

    pub fn decode(mut bytes: &[u8]) -> Option<Assignment> {
        let bytes = &mut bytes;
        bytes.try_get_i16().ok()?;
        Some(Assignment {
            is_mismatch: bytes.try_get_i16().ok()? != 0,
            leader: get_string(bytes)?,
            leader_url: get_string(bytes)?,
            config_offset: bytes.try_get_i64().ok()?,
            jobs: get_jobs(bytes)?,
            revoked: get_jobs(bytes)?,
            delay: Span::from_millis(bytes.try_get_i32().ok()?.max(0) as u64),
        })
    }
}

fn put_string(out: &mut Vec<u8>, text: &str) {
    out.put_u16(text.len() as u16);
    out.put_slice(text.as_bytes());
}

fn get_string(bytes: &mut &[u8]) -> Option<String> {
    let length = usize::from(bytes.try_get_u16().ok()?);
    String::from_utf8(bytes.split_off(..length)?.to_vec()).ok()
}

fn put_jobs(out: &mut Vec<u8>, jobs: &Jobs) {
    let mut by_connector: SortedMap<&str, Vec<i32>> = SortedMap::new();
    for job in jobs {
        let number = if let Job::Task(id) = job { id.task as i32 } else { CONNECTOR };
        by_connector.entry(job.connector()).or_default().push(number);
    }

    out.put_i32(by_connector.len() as i32);
    for (connector, numbers) in by_connector {
        put_string(out, connector);
        out.put_i32(numbers.len() as i32);
        numbers.into_iter().for_each(|number| out.put_i32(number));
    }
}

/// A null array has the length −1.
fn get_jobs(bytes: &mut &[u8]) -> Option<Jobs> {
    let mut jobs = Jobs::new();
    for _ in 0..bytes.try_get_i32().ok()? {
        let connector = get_string(bytes)?;
        for _ in 0..bytes.try_get_i32().ok()? {
            let connector = connector.clone();
            jobs.insert(match u32::try_from(bytes.try_get_i32().ok()?) {
                Ok(task) => Job::Task(TaskId { connector, task }),
                Err(_) => Job::Connector(connector),
            });
        }
    }
    Some(jobs)
}
