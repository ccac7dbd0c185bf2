//! Notices clients that need another version of Kafka than the cluster has.
//!
//! Some send a request that the version lacks. Most read in ApiVersions that it is missing, and give up without
//! a word. A share consumer or a Streams application has by then found its group's coordinator and connected to it,
//! so it shows as a client that does this and then never speaks of a group. So does a consumer of librdkafka that
//! assigns itself partitions, but that one goes on to read them.
//!
//! Others send a version that Kafka 4 has dropped (KIP-896). Under 3.9 they work, and are named as a warning.
//!
//! Below 4.2, the silence counts after 5 s. Admin tools that give up without a word may get no hint.

use trial_node::{ConnId, KafkaVersion, Request, Span, Time};
use trial_sockets::edge::Refused;
use trial_sorted::SortedMap;
use trial_wire::frame::FrameError;
use trial_wire::message::{MessageError, request_api};
use trial_wire::{ApiKey, ErrorCode, RequestKind, ResponseKind, StrBytes, api};

/// The time that a client has for its first request to the coordinator.
const SILENCE_MAX: Span = Span::from_secs(5);
/// The number of client ids that are followed, which bounds both the memory and the hints.
const CLIENTS_MAX: usize = 1_000;
/// The length at which a client's id is cut, in characters.
const SHOWN_MAX: usize = 120;
/// FindCoordinator's key type for a group.
const GROUP_KEY: i8 = 0;
/// The first version with share groups and streams groups.
const NEW_GROUPS: KafkaVersion = KafkaVersion::V4_2;
/// The first version whose clusters start with the consumer protocol (KIP-848).
const CONSUMER_PROTOCOL: KafkaVersion = KafkaVersion::V4_0;

/// The requests with which a client uses a coordinator that it has looked up.
const GROUP_APIS: [ApiKey; 11] = [
    ApiKey::JoinGroup,
    ApiKey::Heartbeat,
    ApiKey::LeaveGroup,
    ApiKey::ConsumerGroupHeartbeat,
    ApiKey::OffsetCommit,
    ApiKey::OffsetFetch,
    ApiKey::OffsetDelete,
    ApiKey::TxnOffsetCommit,
    ApiKey::DescribeGroups,
    ApiKey::ConsumerGroupDescribe,
    ApiKey::DeleteGroups,
];

/// The requests that a share consumer never sends, and a member of a streams group only once it has joined.
const READER_APIS: [ApiKey; 2] = [ApiKey::Fetch, ApiKey::ListOffsets];

/// Watches the traffic of external clients.
#[derive(Clone, Debug, Default)]
pub(crate) struct VersionHints {
    connections: SortedMap<ConnId, Connection>,
    /// By client id.
    clients: SortedMap<StrBytes, Progress>,
    /// The clients that have reached a coordinator and not used it yet, with the time and the cluster's version.
    silent: SortedMap<StrBytes, (Time, KafkaVersion)>,
    hints: Vec<String>,
    /// The number of hints that were taken.
    taken: usize,
    /// The dropped versions that Kafka 3.9 got, by the client's name and then by API key and version.
    old_clients: SortedMap<String, SortedMap<(i16, i16), String>>,
    /// The news in `old_clients`. Unlike a hint, a warning explains no failure.
    warnings: Vec<String>,
}

#[derive(Clone, Debug)]
struct Connection {
    kafka: KafkaVersion,
    /// True if the broker also serves unstable versions.
    has_unstable: bool,
    client_id: StrBytes,
    /// The name and version of the client's software, if it gave them (KIP-511).
    software: Option<String>,
    /// True if its ApiVersions request came after its client's lookup of a coordinator.
    follows_lookup: bool,
}

impl Connection {
    fn client_name(&self) -> String {
        let software = self.software.as_ref().map(|software| format!(" ({software})"));
        format!("client `{}`{}", shown(&self.client_id), software.unwrap_or_default())
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Progress {
    LookedUp,
    Works,
    Hinted,
}

impl VersionHints {
    pub fn opened(&mut self, conn: ConnId, kafka: KafkaVersion, has_unstable: bool) {
        self.connections.insert(
            conn,
            Connection {
                kafka,
                has_unstable,
                client_id: StrBytes::new(),
                software: None,
                follows_lookup: false,
            },
        );
    }

    pub fn closed(&mut self, conn: ConnId) {
        self.connections.remove(&conn);
    }

    /// Returns an error if the request is too old for its broker.
    pub fn request(&mut self, conn: ConnId, request: &Request) -> Result<(), MessageError> {
        let Some(connection) = self.connections.get_mut(&conn) else { return Ok(()) };
        if connection.client_id != request.client_id {
            // A copy, so that the request's buffer can be freed.
            connection.client_id = StrBytes::from_string(request.client_id.to_string());
        }
        let (key, version, kafka) = (request_api(&request.body), request.api_version, connection.kafka);
        let progress = self.clients.get(&connection.client_id).copied();

        // Clients try their newest ApiVersions first, and then fall back.
        if let RequestKind::ApiVersions(it) = &*request.body {
            connection.follows_lookup = progress == Some(Progress::LookedUp);
            if it.client_software_name.as_str() == "sarama" {
                // Before 1.47.0, it gives the application's version for its own.
                connection.software = Some("sarama".to_owned());
            } else if !it.client_software_name.is_empty() {
                connection.software = Some(format!(
                    "{} {}",
                    shown(&it.client_software_name),
                    shown(&it.client_software_version)
                ));
            }
            return Ok(());
        }

        let client = connection.client_id.clone();
        let is_lookup =
            matches!(&*request.body, RequestKind::FindCoordinator(it) if it.key_type == GROUP_KEY);
        let since = lacking(connection, key, version);
        if let Some(api) = api::lookup(key).filter(|api| api.was_dropped(version)) {
            let name = connection.client_name();
            self.dropped(name, kafka, api, version)?;
        }

        if let Some(since) = since {
            self.hint(&client, since, &format!("sent {key:?} v{version}, which Kafka {kafka} lacks"));
        } else if is_lookup && progress.is_none() && kafka < NEW_GROUPS {
            self.advance(&client, Progress::LookedUp);
        } else if (GROUP_APIS.contains(&key) || READER_APIS.contains(&key))
            && progress != Some(Progress::Hinted)
        {
            self.advance(&client, Progress::Works);
        }
        Ok(())
    }

    /// Notes a request that Kafka 4 has dropped.
    fn dropped(
        &mut self,
        client: String,
        kafka: KafkaVersion,
        api: &api::Api,
        version: i16,
    ) -> Result<(), MessageError> {
        let (key, lowest) = (api.key, api.versions.min);
        let lack = match (key, version) {
            (ApiKey::Produce | ApiKey::Fetch, _) => Some("the message formats from before Kafka 0.11"),
            (ApiKey::OffsetCommit | ApiKey::OffsetFetch, 0) => Some("offsets in ZooKeeper"),
            _ => None,
        };
        let advice = format!("use a client that sends v{lowest} or later");

        if kafka >= KafkaVersion::V4_0 {
            let or = if lack.is_none() { ", or --kafka 3.9" } else { "" };
            self.push(format!(
                "{client} was cut off for {key:?} v{version}, which Kafka 4 has dropped; {advice}{or}"
            ));
            return Err(MessageError { api: key, version, what: format!("Kafka {kafka} does not serve it") });
        }
        if self.old_clients.len() >= CLIENTS_MAX && !self.old_clients.contains_key(&client) {
            return Ok(());
        }

        let request = format!("{key:?} v{version} (needs v{lowest})");
        let sent = self.old_clients.entry(client.clone()).or_default();
        if sent.insert((key as i16, version), request.clone()).is_none() {
            self.warnings.push(format!("Kafka 4 would cut off {client} for {request}"));
            if let Some(lack) = lack {
                self.push(format!(
                    "{client} sent {key:?} v{version}, for {lack}, which Trial lacks; {advice}"
                ));
            }
        }
        Ok(())
    }

    /// Returns the warnings since the last call.
    pub fn take_warnings(&mut self) -> Vec<String> {
        std::mem::take(&mut self.warnings)
    }

    /// Describes each client that Kafka 4 would cut off.
    pub fn old_clients(&self) -> Vec<String> {
        let lines = self.old_clients.iter().map(|(client, sent)| {
            format!("{client} for {}", Vec::from_iter(sent.values().cloned()).join(", "))
        });
        lines.collect()
    }

    pub fn response(&mut self, now: Time, conn: ConnId, response: &ResponseKind) {
        let Some(Connection { kafka, client_id, follows_lookup, .. }) = self.connections.get(&conn) else {
            return;
        };
        match response {
            ResponseKind::ApiVersions(it)
                if it.error_code == 0
                    && *follows_lookup
                    && self.clients.get(client_id) == Some(&Progress::LookedUp) =>
            {
                self.silent.entry(client_id.clone()).or_insert((now, *kafka));
            }
            ResponseKind::FindCoordinator(it)
                if (it.error_code != 0 || it.coordinators.iter().any(|found| found.error_code != 0))
                    && self.clients.get(client_id) == Some(&Progress::LookedUp) =>
            {
                self.clients.remove(client_id);
                self.silent.remove(client_id);
            }
            ResponseKind::ConsumerGroupHeartbeat(it)
                if it.error_code == ErrorCode::UnsupportedVersion.code() && *kafka < CONSUMER_PROTOCOL =>
            {
                let what = format!("has group.protocol=consumer, which is off in Kafka {kafka}");
                self.hint(&client_id.clone(), CONSUMER_PROTOCOL, &what);
            }
            _ => {}
        }
    }

    /// Returns the hints that are due at `now`, or all that may still come if the clients have ended.
    pub fn take(&mut self, now: Option<Time>) -> Vec<String> {
        let is_overdue = |_: &StrBytes, (since, _): &mut (Time, KafkaVersion)| {
            now.is_none_or(|now| now >= *since + SILENCE_MAX)
        };
        for (client, (_, kafka)) in Vec::from_iter(self.silent.extract_if(.., is_overdue)) {
            let what = format!(
                "found its group's coordinator, but sent it nothing. If it is a share consumer or has \
                 group.protocol=streams, it needs APIs that Kafka {kafka} lacks"
            );
            self.hint(&client, NEW_GROUPS, &what);
        }
        let first = std::mem::replace(&mut self.taken, self.hints.len());
        self.hints[first..].to_vec()
    }

    /// Adds a hint, unless it was given before.
    pub fn push(&mut self, hint: String) {
        if self.hints.len() < CLIENTS_MAX && !self.hints.contains(&hint) {
            self.hints.push(hint);
        }
    }

    fn hint(&mut self, client: &StrBytes, since: KafkaVersion, what: &str) {
        if self.advance(client, Progress::Hinted) {
            self.push(format!("client `{}` {what}; use --kafka {since} or later", shown(client)));
        }
    }

    /// Returns false if there is no room to follow the client.
    fn advance(&mut self, client: &StrBytes, progress: Progress) -> bool {
        let has_room = self.clients.len() < CLIENTS_MAX || self.clients.contains_key(client);
        if has_room {
            self.clients.insert(client.clone(), progress);
            self.silent.remove(client);
        }
        has_room
    }
}

/// Makes a client's text safe to print.
pub(crate) fn shown(text: &str) -> String {
    text.escape_debug().take(SHOWN_MAX).collect()
}

/// Explains the refusal of a request that Trial serves in no version of Kafka. Malformed input gets no hint.
pub(crate) fn unsupported(refused: &Refused) -> Option<String> {
    let (key, version) = match *refused {
        Refused::NotServed { api, version } => (api, version),
        Refused::Frame(FrameError::UnknownApi(key)) => {
            return Some(format!("a client was cut off for API key {key}, which Trial does not know"));
        }
        _ => return None,
    };

    let why = match api::lookup(key) {
        None => "Trial does not implement; turn off the feature that sends it".to_owned(),
        Some(api) if !api.served_on(api::Listener::Broker) => "only controllers serve".to_owned(),
        Some(api) if version < api.versions.min => {
            format!("is too old for Trial; use a client that sends v{} or later", api.versions.min)
        }
        Some(_) => "is too new for Trial; let the client negotiate its versions".to_owned(),
    };
    Some(format!("a client was cut off for {key:?} v{version}, which {why}"))
}

/// Returns the version of Kafka that brought a request, if the connection's broker lacks it.
fn lacking(connection: &Connection, key: ApiKey, version: i16) -> Option<KafkaVersion> {
    let (api, kafka) = (api::lookup(key)?, connection.kafka);
    let offered = if connection.has_unstable { api.built_into(kafka) } else { api.released_in(kafka) };
    if offered.is_some_and(|it| it.supports(version)) { None } else { api.since(version) }
}

#[cfg(test)]
mod tests {
    use trial_wire::messages::{
        ApiVersionsRequest, ApiVersionsResponse, ConsumerGroupHeartbeatRequest,
        ConsumerGroupHeartbeatResponse, CreateTopicsRequest, FetchRequest, FindCoordinatorRequest,
        FindCoordinatorResponse, ListOffsetsRequest, OffsetFetchRequest,
    };

    use super::*;

    const BOOTSTRAP: ConnId = ConnId(1);
    const COORDINATOR: ConnId = ConnId(2);
    const LATE: Option<Time> = Some(Time(SILENCE_MAX.0));

    fn send(hints: &mut VersionHints, conn: ConnId, api_version: i16, body: impl Into<RequestKind>) {
        let body = Box::new(body.into());
        hints
            .request(conn, &Request { correlation_id: 0, api_version, client_id: "worker\n".into(), body })
            .unwrap();
    }

    /// Lets a client look up its coordinator and connect to it.
    fn at_coordinator(kafka: KafkaVersion, is_answered: bool) -> VersionHints {
        let mut hints = VersionHints::default();
        hints.opened(BOOTSTRAP, kafka, false);
        send(&mut hints, BOOTSTRAP, 6, FindCoordinatorRequest::default());
        hints.opened(COORDINATOR, kafka, false);
        send(&mut hints, COORDINATOR, 5, ApiVersionsRequest::default());
        if is_answered {
            hints.response(Time::ZERO, COORDINATOR, &ApiVersionsResponse::default().into());
        }
        hints
    }

    #[test]
    fn a_client_that_never_uses_its_coordinator_gets_one_hint() {
        let mut hints = at_coordinator(KafkaVersion::V4_1, true);
        assert!(hints.take(Some(Time(1))).is_empty());
        assert_eq!(hints.clone().take(None), hints.clone().take(LATE));
        assert_eq!(
            hints.take(LATE),
            [
                "client `worker\\n` found its group's coordinator, but sent it nothing. If it is a share consumer or has \
              group.protocol=streams, it needs APIs that Kafka 4.1 lacks; use --kafka 4.2 or later"
            ]
        );
        assert!(hints.take(None).is_empty());
    }

    #[test]
    fn a_client_that_finds_no_coordinator_gets_no_hint() {
        let mut hints = at_coordinator(KafkaVersion::V4_1, true);
        let refusal =
            FindCoordinatorResponse::default().with_error_code(ErrorCode::CoordinatorNotAvailable.code());
        hints.response(Time::ZERO, BOOTSTRAP, &refusal.into());
        assert!(hints.take(None).is_empty());
    }

    #[test]
    fn requests_that_trial_never_serves_are_named_once() {
        let mut hints = VersionHints::default();
        for (key, version, expected) in [
            (78, 0, "ShareFetch v0, which is too old"),
            (3, 99, "Metadata v99, which is too new"),
            (38, 3, "CreateDelegationToken v3, which Trial does not implement"),
            (52, 2, "Vote v2, which only controllers serve"),
            (200, 0, "API key 200"),
        ] {
            let frame: Vec<u8> = vec![0, key, 0, version, 0, 0, 0, 1, 0xff, 0xff, 0];
            let hint = unsupported(&trial_sockets::edge::request(frame.into()).unwrap_err()).unwrap();
            assert!(hint.contains(expected), "{hint}");

            for count in [1, 0] {
                hints.push(hint.clone());
                assert_eq!(hints.take(None).len(), count);
            }
        }
    }

    #[test]
    fn an_unstable_version_gets_a_hint_unless_it_is_enabled() {
        for has_unstable in [false, true] {
            let mut hints = VersionHints::default();
            hints.opened(BOOTSTRAP, KafkaVersion::V4_1, has_unstable);
            send(&mut hints, BOOTSTRAP, 10, OffsetFetchRequest::default());
            assert_eq!(hints.take(None).is_empty(), has_unstable);
        }
    }

    #[test]
    fn an_applications_version_is_not_called_saramas() {
        let mut hints = VersionHints::default();
        hints.opened(BOOTSTRAP, KafkaVersion::V3_9, false);
        let software = ApiVersionsRequest::default().with_client_software_name("sarama".into());
        send(&mut hints, BOOTSTRAP, 3, software.with_client_software_version("v1.37.2".into()));
        send(&mut hints, BOOTSTRAP, 0, CreateTopicsRequest::default());

        assert_eq!(hints.old_clients(), ["client `worker\\n` (sarama) for CreateTopics v0 (needs v2)"]);
    }

    #[test]
    fn clients_that_kafka_4_would_cut_off_are_named_once() {
        let mut hints = VersionHints::default();
        hints.opened(BOOTSTRAP, KafkaVersion::V3_9, false);
        let software = ApiVersionsRequest::default().with_client_software_name("old".into());
        send(&mut hints, BOOTSTRAP, 3, software.with_client_software_version("1.0".into()));
        for version in [0, 0, 2] {
            send(&mut hints, BOOTSTRAP, version, CreateTopicsRequest::default());
        }
        assert_eq!(hints.take_warnings().len(), 1);
        assert_eq!(hints.take(None), [""; 0], "nothing has failed");

        send(&mut hints, BOOTSTRAP, 0, OffsetFetchRequest::default());
        assert!(hints.take(None)[0].contains("ZooKeeper"));
        assert_eq!(
            hints.old_clients(),
            ["client `worker\\n` (old 1.0) for OffsetFetch v0 (needs v1), CreateTopics v0 (needs v2)"]
        );
    }

    #[test]
    fn kafka_4_refuses_dropped_versions() {
        let mut hints = VersionHints::default();
        hints.opened(BOOTSTRAP, KafkaVersion::NEWEST, false);
        let body = Box::new(CreateTopicsRequest::default().into());
        let request = Request { correlation_id: 0, api_version: 1, client_id: "old".into(), body };
        assert!(hints.request(BOOTSTRAP, &request).is_err());
        assert!(hints.take(None)[0].ends_with("sends v2 or later, or --kafka 3.9"));
    }

    #[test]
    fn other_clients_get_none() {
        let mut working = at_coordinator(KafkaVersion::V4_1, true);
        send(&mut working, COORDINATOR, 9, OffsetFetchRequest::default());
        let mut reading = at_coordinator(KafkaVersion::V4_1, true);
        send(&mut reading, BOOTSTRAP, 12, FetchRequest::default());
        let mut measuring = at_coordinator(KafkaVersion::V4_1, true);
        send(&mut measuring, BOOTSTRAP, 7, ListOffsetsRequest::default());
        let with_silent_broker = at_coordinator(KafkaVersion::V4_1, false);
        let with_new_kafka = at_coordinator(KafkaVersion::V4_2, true);

        for mut hints in [working, reading, measuring, with_silent_broker, with_new_kafka] {
            assert_eq!(hints.take(None), [""; 0]);
        }
    }

    #[test]
    fn the_consumer_protocol_needs_kafka_4() {
        let refusal =
            ConsumerGroupHeartbeatResponse::default().with_error_code(ErrorCode::UnsupportedVersion.code());
        let mut hints = at_coordinator(KafkaVersion::V3_9, true);
        for _ in 0..2 {
            send(&mut hints, COORDINATOR, 0, ConsumerGroupHeartbeatRequest::default());
            hints.response(Time::ZERO, COORDINATOR, &refusal.clone().into());
        }
        assert_eq!(
            hints.take(None),
            [
                "client `worker\\n` has group.protocol=consumer, which is off in Kafka 3.9; use --kafka 4.0 or later"
            ]
        );
    }
}
