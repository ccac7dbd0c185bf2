//! Counts the server's connections, requests and errors.

use trial_sorted::SortedMap;

/// Totals over a server's lifetime.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ServerStats {
    /// Connections accepted.
    pub connections: u64,
    /// Requests forwarded to the cluster.
    pub requests: u64,
    /// Responses returned to clients.
    pub responses: u64,
    /// Connections closed for invalid input or an exceeded limit, by reason.
    pub refused: SortedMap<String, u64>,
    /// Connections closed because a response could not be encoded, by reason.
    pub unsent: SortedMap<String, u64>,
    /// Connections refused or closed by the cluster.
    pub ended: u64,
}

/// Cap on distinct reasons, since a hostile client could generate any number.
const REASONS_MAX: usize = 100;

impl ServerStats {
    /// Counts a rejected connection.
    pub(crate) fn refuse(&mut self, why: String) {
        count(&mut self.refused, why);
    }

    /// Counts a response that could not be encoded.
    pub(crate) fn not_sent(&mut self, why: String) {
        count(&mut self.unsent, why);
    }
}

fn count(reasons: &mut SortedMap<String, u64>, why: String) {
    let known = reasons.len() < REASONS_MAX || reasons.contains_key(&why);
    let why = if known { why } else { "other reasons".to_owned() };
    *reasons.entry(why).or_default() += 1;
}
