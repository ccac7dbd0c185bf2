//! Tracks quota usage and throttles clients that exceed their quota (KIP-13, KIP-219).
//!
//! As in Kafka, usage is averaged over the last `quota.window.num` samples of `quota.window.size.seconds`
//! each. All arithmetic uses integers. A client over its quota gets an immediate response with the throttle
//! time, and its connection is muted for that long.

use std::collections::VecDeque;

use trial_metadata::QuotaValue;
use trial_metadata::quota::{QuotaClient, QuotaKey, quota_of};
use trial_node::{ConnId, Io, Now, Span, Time, TraceEvent};
use trial_sorted::SortedMap;
use trial_wire::message::{encode_request, encode_response, request_overhead, throttle_time_ms};
use trial_wire::messages::{FetchRequest, FetchResponse};
use trial_wire::{ApiKey, RequestKind, ResponseKind, StrBytes};

use crate::connections::CONTROLLER_PORT;
use crate::security::SaslSession;
use crate::{Broker, Token};

/// The user name of unauthenticated clients.
const ANONYMOUS: &str = "ANONYMOUS";

/// Ends the length prefix in a forwarded client id: the user name's length, this separator, the user name,
/// the client id. The length is needed because both names can contain any character.
const FORWARDED: char = '\n';

/// The sample windows that usage is averaged over.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Windows {
    /// The number of windows.
    pub num: u64,
    /// The length of each window.
    pub size_ms: u64,
}

impl Windows {
    /// Both configs have been validated as positive.
    pub fn new(num: i32, size_seconds: i32) -> Windows {
        Windows { num: u64::from(num.unsigned_abs()), size_ms: 1000 * u64::from(size_seconds.unsigned_abs()) }
    }
}

#[derive(Clone, Copy, Debug)]
struct Sample {
    start_ms: u64,
    last_ms: u64,
    sum: i64,
}

/// Usage over a sliding window (`Rate` and `SampledStat` in Kafka).
#[derive(Clone, Debug, Default)]
struct Rate {
    /// Oldest first.
    samples: VecDeque<Sample>,
}

impl Rate {
    /// Records `amount`. A negative amount undoes earlier usage.
    fn record(&mut self, windows: Windows, now_ms: u64, amount: i64) {
        match self.samples.back_mut() {
            Some(sample) if now_ms - sample.start_ms < windows.size_ms => {
                sample.sum += amount;
                sample.last_ms = now_ms;
            }
            _ => self.samples.push_back(Sample { start_ms: now_ms, last_ms: now_ms, sum: amount }),
        }
        self.forget(windows, now_ms);
    }

    /// Drops expired samples. A sample that overlaps the window counts in full.
    fn forget(&mut self, windows: Windows, now_ms: u64) {
        let oldest_ms = windows.num * windows.size_ms;
        while self.samples.front().is_some_and(|sample| now_ms - sample.last_ms >= oldest_ms) {
            self.samples.pop_front();
        }
    }

    /// The time since the oldest sample, padded to at least `num - 1` windows.
    fn window_ms(&self, windows: Windows, now_ms: u64) -> u64 {
        let elapsed = self.samples.front().map_or(0, |oldest| now_ms - oldest.start_ms);
        let missing = (windows.num - 1).saturating_sub(elapsed / windows.size_ms);
        (elapsed + missing * windows.size_ms).max(1)
    }

    /// The idle time needed to bring the rate down to the quota, or 0 if it is within the quota
    /// (`QuotaUtils.throttleTime`).
    fn excess_ms(&self, windows: Windows, now_ms: u64, quota: QuotaValue) -> u64 {
        let used: i64 = self.samples.iter().map(|sample| sample.sum).sum();
        let used = u128::try_from(used).unwrap_or(0) * 1_000_000_000;
        let quota = u128::from(quota.millionths());
        let window = u128::from(self.window_ms(windows, now_ms));
        let excess = used.saturating_sub(quota * window);
        // Round to the nearest millisecond.
        u64::try_from((2 * excess + quota) / (2 * quota)).unwrap_or(u64::MAX)
    }
}

/// An in-progress request that is subject to a quota.
#[derive(Clone, Debug)]
struct InProgress {
    key: QuotaKey,
    client_id: StrBytes,
    user: StrBytes,
    /// Produce only: the request size.
    bytes: u64,
    /// Fetch only: true for a full fetch, false for an incremental one.
    is_full: bool,
}

/// Quota usage of all clients.
#[derive(Clone, Debug)]
pub(crate) struct Quotas {
    windows: Windows,
    rates: SortedMap<(QuotaKey, QuotaClient), Rate>,
    in_progress: SortedMap<ConnId, InProgress>,
}

impl Quotas {
    pub fn new(effective: &trial_metadata::BrokerConfig) -> Quotas {
        Quotas {
            windows: Windows::new(effective.quota_window_num, effective.quota_window_size_seconds),
            rates: SortedMap::new(),
            in_progress: SortedMap::new(),
        }
    }

    /// Drops the state of a closed connection.
    #[inline]
    pub fn closed(&mut self, conn: ConnId) {
        self.in_progress.remove(&conn);
    }

    fn rate(&mut self, now_ms: u64, key: QuotaKey, client: QuotaClient) -> &mut Rate {
        let windows = self.windows;
        if !self.rates.contains_key(&(key, client.clone())) {
            // Evict clients that have been idle for the whole window.
            self.rates.retain(|_, rate| {
                rate.forget(windows, now_ms);
                !rate.samples.is_empty()
            });
        }
        self.rates.entry((key, client)).or_default()
    }

    /// Records usage and returns the throttle time in milliseconds.
    fn record(
        &mut self,
        now: Now,
        key: QuotaKey,
        (client, quota): (QuotaClient, QuotaValue),
        amount: u64,
    ) -> u64 {
        let now_ms = millis(now.mono);
        let windows = self.windows;
        let rate = self.rate(now_ms, key, client);
        rate.record(windows, now_ms, i64::try_from(amount).unwrap_or(i64::MAX));
        rate.excess_ms(windows, now_ms, quota)
    }

    /// Undoes the usage just recorded.
    fn unrecord(&mut self, now: Now, key: QuotaKey, client: QuotaClient, amount: u64) {
        let now_ms = millis(now.mono);
        let windows = self.windows;
        let amount = i64::try_from(amount).unwrap_or(i64::MAX);
        self.rate(now_ms, key, client).record(windows, now_ms, -amount);
    }
}

impl Broker {
    /// Remembers a request's client if a quota applies. Inter-broker requests are exempt.
    #[inline]
    pub(crate) fn note_client(
        &mut self,
        token: Token,
        port: u16,
        client_id: &StrBytes,
        request: &mut RequestKind,
    ) {
        if !self.published.image.quotas().is_empty() {
            self.note(token, port, client_id, request);
        }
    }

    fn note(&mut self, token: Token, port: u16, client_id: &StrBytes, request: &mut RequestKind) {
        let forwarded = port == CONTROLLER_PORT;
        // The previous request may have been rejected early, leaving its entry behind.
        self.quotas.in_progress.remove(&token.conn);

        let (key, bytes, is_full) = match request {
            RequestKind::CreateTopics(_)
            | RequestKind::DeleteTopics(_)
            | RequestKind::CreatePartitions(_) => (QuotaKey::ControllerMutationRate, 0, false),
            _ if forwarded => return,
            RequestKind::Produce(_) => {
                (QuotaKey::ProducerByteRate, request_size(token, client_id, request), false)
            }
            RequestKind::Fetch(fetch) if is_consumers(fetch) => {
                (QuotaKey::ConsumerByteRate, 0, fetch.session_epoch <= 0)
            }
            RequestKind::ShareFetch(_) => (QuotaKey::ConsumerByteRate, 0, false),
            _ => return,
        };

        let (user, client_id) = match forwarded.then(|| forwarded_for(client_id)).flatten() {
            Some((user, client_id)) => {
                (StrBytes::from(user.to_owned()), StrBytes::from(client_id.to_owned()))
            }
            None => (self.user_of(token.conn), client_id.clone()),
        };
        let client_id = &client_id;

        let Some((_, quota)) = quota_of(&self.published.image, key, &user, client_id) else { return };
        let windows = self.quotas.windows;
        match request {
            RequestKind::Fetch(fetch) => limit((&mut fetch.min_bytes, &mut fetch.max_bytes), quota, windows),
            RequestKind::ShareFetch(fetch) => {
                limit((&mut fetch.min_bytes, &mut fetch.max_bytes), quota, windows)
            }
            _ => {}
        }
        let noted = InProgress { key, client_id: client_id.clone(), user, bytes, is_full };
        self.quotas.in_progress.insert(token.conn, noted);
    }

    /// Charges a Produce request or Fetch response to the client's quota. If the quota is exceeded, sets the
    /// throttle time and mutes the connection. `answer` is `None` for `acks=0`.
    pub(crate) fn throttle(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        token: Token,
        answer: Option<&mut ResponseKind>,
    ) {
        if self.quotas.in_progress.is_empty() {
            return;
        }
        let Some(noted) = self.quotas.in_progress.remove(&token.conn) else { return };
        let InProgress { key, client_id, user, bytes, is_full } = noted;

        // The quota may have changed or been removed since the request arrived.
        let Some(quota) = quota_of(&self.published.image, key, &user, &client_id) else { return };
        let (client, _) = &quota;
        let client = client.clone();

        let throttled_ms = match answer {
            None => self.quotas.record(now, key, quota, bytes),
            Some(ResponseKind::Produce(response)) => {
                let throttled_ms = self.quotas.record(now, key, quota, bytes);
                response.throttle_time_ms = to_wire(throttled_ms);
                throttled_ms
            }
            Some(ResponseKind::Fetch(response)) => {
                let bytes = response_size(token, response);
                let throttled_ms = self.quotas.record(now, key, quota, bytes);
                if throttled_ms > 0 {
                    // A throttled fetch returns no data, so it is not charged.
                    self.quotas.unrecord(now, key, client, bytes);
                    self.replicate(now, io, |replicas, ctx| replicas.withhold_fetch(ctx, response, is_full));
                    withhold(response, is_full);
                    response.throttle_time_ms = to_wire(throttled_ms);
                }
                throttled_ms
            }
            Some(_) => 0,
        };

        self.mute(now, io, token, &client_id, throttled_ms);
    }

    /// Charges the records of a ShareFetch response to the client's quota, unless that exceeds it. Then it mutes the
    /// connection, and returns the throttle time in milliseconds.
    pub(crate) fn throttle_share_fetch(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        token: Token,
        bytes: usize,
    ) -> i32 {
        let Some(InProgress { key, client_id, user, .. }) = self.quotas.in_progress.remove(&token.conn)
        else {
            return 0;
        };
        let Some(quota) = quota_of(&self.published.image, key, &user, &client_id) else { return 0 };

        let client = quota.0.clone();
        let throttled_ms = self.quotas.record(now, key, quota, bytes as u64);
        if throttled_ms > 0 {
            self.quotas.unrecord(now, key, client, bytes as u64);
        }
        self.mute(now, io, token, &client_id, throttled_ms);
        to_wire(throttled_ms)
    }

    /// Returns the client id to forward a request with, if the client has a mutation quota. It encodes the
    /// user and the original client id, because forwarding has no envelope.
    pub(crate) fn forwarded_name(&self, token: Token) -> Option<StrBytes> {
        let noted = self.quotas.in_progress.get(&token.conn)?;
        forward_as(&noted.user, &noted.client_id).map(StrBytes::from)
    }

    /// Takes the quota entity and limit for the connection's current request.
    pub(crate) fn take_mutation_quota(&mut self, token: Token) -> Option<(QuotaClient, QuotaValue)> {
        if self.quotas.in_progress.is_empty() {
            return None;
        }
        let noted = self.quotas.in_progress.remove(&token.conn)?;
        quota_of(&self.published.image, noted.key, &noted.user, &noted.client_id)
    }

    /// Mutes the client's connection if the controller's response carries a throttle time.
    pub(crate) fn throttle_forwarded(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        token: Token,
        answer: &ResponseKind,
    ) {
        let noted = self.quotas.in_progress.remove(&token.conn);
        let ms = u64::try_from(throttle_time_ms(answer)).unwrap_or(0);
        let client_id = noted.map(|noted| noted.client_id).unwrap_or_default();
        self.mute(now, io, token, &client_id, ms);
    }

    /// Mutes a connection for `ms`, capped at the largest throttle time a response can carry.
    fn mute(&mut self, now: Now, io: &mut Io<'_>, token: Token, client_id: &StrBytes, ms: u64) {
        let ms = ms.min(u64::from(i32::MAX.unsigned_abs()));
        if ms > 0 {
            self.connections.mute(token.conn, now.mono + Span::from_millis(ms));
            io.trace(TraceEvent::ClientThrottled { client_id: client_id.clone(), ms });
        }
    }

    /// The name of a connection's user.
    pub(crate) fn user_of(&self, conn: ConnId) -> StrBytes {
        let principal = self.connections.session(conn).and_then(SaslSession::principal);
        let name = principal.and_then(|principal| principal.text().split_once(':'));
        name.map_or(StrBytes::from_static_str(ANONYMOUS), |(_, name)| StrBytes::from(name.to_owned()))
    }
}

fn millis(time: Time) -> u64 {
    time.since(Time::ZERO).as_millis()
}

/// Encodes a user and client id as one client id. Omits the original client id if the result would not fit in
/// a request header.
fn forward_as(user: &str, client_id: &str) -> Option<String> {
    let names = [client_id, ""].map(|client_id| format!("{}{FORWARDED}{user}{client_id}", user.len()));
    names.into_iter().find(|name| i16::try_from(name.len()).is_ok())
}

/// Decodes [`forward_as`]. Returns `None` for a broker's own request.
fn forwarded_for(name: &str) -> Option<(&str, &str)> {
    let (length, names) = name.split_once(FORWARDED)?;
    names.split_at_checked(length.parse().ok()?)
}

fn to_wire(ms: u64) -> i32 {
    i32::try_from(ms).unwrap_or(i32::MAX)
}

fn is_consumers(request: &FetchRequest) -> bool {
    request.replica_id.0 < 0 && request.replica_state.replica_id.0 < 0
}

/// Caps the fetch size at the quota for the whole window. A larger response would always be throttled.
fn limit((min_bytes, max_bytes): (&mut i32, &mut i32), quota: QuotaValue, windows: Windows) {
    let window_ms = u128::from((windows.num - 1) * windows.size_ms);
    let most = u128::from(quota.millionths()) * window_ms / 1_000_000_000;
    let most = i32::try_from(most).unwrap_or(i32::MAX);
    *max_bytes = most.min(*max_bytes);
    *min_bytes = (*min_bytes).min(*max_bytes);
}

/// Empties a throttled response. A throttled full fetch does not create a session.
fn withhold(response: &mut FetchResponse, is_full: bool) {
    response.responses.clear();
    response.node_endpoints.clear();
    if is_full {
        response.session_id = 0;
    }
}

/// The frame size, excluding the length prefix.
fn request_size(token: Token, client_id: &StrBytes, request: &RequestKind) -> u64 {
    let mut body = bytes::BytesMut::new();
    encode_request(request, token.api_version, &mut body).expect("a decoded request can be encoded");
    let header = request_overhead(ApiKey::Produce, token.api_version, client_id) - 4;
    (header + body.len()) as u64
}

fn response_size(token: Token, response: &FetchResponse) -> u64 {
    let mut body = bytes::BytesMut::new();
    encode_response(&ResponseKind::Fetch(response.clone()), token.api_version, &mut body)
        .expect("the response can be encoded");
    body.len() as u64
}

#[cfg(test)]
mod tests {
    use super::*;

    const WINDOWS: Windows = Windows { num: 11, size_ms: 1000 };

    fn quota(per_second: f64) -> QuotaValue {
        QuotaValue::from_wire(per_second)
    }

    #[test]
    fn throttle_time_brings_the_rate_down_to_the_quota() {
        let mut rate = Rate::default();
        rate.record(WINDOWS, 5_000, 10_000);
        // With no history, the 10 kB are averaged over ten seconds.
        assert_eq!(rate.excess_ms(WINDOWS, 5_000, quota(1000.0)), 0);
        assert_eq!(rate.excess_ms(WINDOWS, 5_000, quota(999.0)), 10);
        assert_eq!(rate.excess_ms(WINDOWS, 5_000, quota(100.0)), 90_000);
        rate.record(WINDOWS, 5_999, 1_000);
        // The window has grown with the sample: 11 kB in 10.999 s.
        assert_eq!(rate.window_ms(WINDOWS, 5_999), 10_999);
        assert_eq!(rate.excess_ms(WINDOWS, 5_999, quota(1000.0)), 1);
        rate.record(WINDOWS, 5_999, -1_000);
        assert_eq!(rate.excess_ms(WINDOWS, 5_999, quota(1000.0)), 0);
    }

    #[test]
    fn expired_samples_do_not_count() {
        let mut rate = Rate::default();
        for second in 0..12 {
            rate.record(WINDOWS, 1000 * second, 1000);
        }
        // The first sample has just expired.
        assert_eq!(rate.samples.len(), 11);
        assert_eq!(rate.window_ms(WINDOWS, 11_000), 10_000);
        assert_eq!(rate.excess_ms(WINDOWS, 11_000, quota(1000.0)), 1000);
        rate.forget(WINDOWS, 30_000);
        assert_eq!(rate.excess_ms(WINDOWS, 30_000, quota(0.001)), 0);
        assert_eq!(rate.window_ms(WINDOWS, 30_000), 10_000);
    }

    #[test]
    fn forwarded_user_and_client_id_round_trip() {
        for (user, client_id) in [("alice", "app"), ("a\nb", "c\nd"), ("3\n", "\n"), ("", ""), ("ü", "ü")] {
            let name = forward_as(user, client_id).unwrap();
            assert_eq!(forwarded_for(&name), Some((user, client_id)));
        }
        let name = forward_as("alice", &"x".repeat(32_767)).unwrap();
        assert_eq!(forwarded_for(&name), Some(("alice", "")), "a header has no room for more");
        for own in ["2", "", "-1\nx", "9\nx", "1\nü"] {
            assert_eq!(forwarded_for(own), None, "{own:?}");
        }
    }

    #[test]
    fn a_tiny_quota_does_not_overflow_the_throttle_time() {
        let mut rate = Rate::default();
        rate.record(WINDOWS, 0, i64::MAX);
        assert_eq!(rate.excess_ms(WINDOWS, 0, quota(1e-9)), u64::MAX);
        assert!(to_wire(u64::MAX) == i32::MAX);
    }
}
