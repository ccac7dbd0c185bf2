//! The admin client's pool of broker connections.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use tokio::task::JoinSet;
use trial_node::Endpoint;
use trial_sorted::{Sort, SortedMap};
use trial_wire::messages::{ApiVersionsResponse, DescribeLogDirsRequest, MetadataRequest, MetadataResponse};
use trial_wire::{ApiKey, ErrorCode, RequestKind, ResponseKind, StrBytes};

use crate::admin::{BrokerInfo, ClusterInfo, LogDir, TopicInfo};
use crate::channel::Channel;
use crate::error::{ClusterError, ConnectError};
use crate::security::Security;
use crate::software::Software;

/// Timeout for a change to take effect, such as new topics getting leaders or a group becoming empty.
pub(super) const CHANGE_MAX: Duration = Duration::from_secs(30);
/// Delay between polls.
pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Unwraps a response as the expected API.
macro_rules! answer {
    ($answer:expr, $api:ident) => {
        match $answer {
            trial_wire::ResponseKind::$api(answer) => answer,
            _ => unreachable!("response type matches the request"),
        }
    };
}
pub(super) use answer;

/// Converts a nullable string, mapping null to empty.
pub(super) fn text(name: Option<&StrBytes>) -> String {
    name.map(|name| name.to_string()).unwrap_or_default()
}

/// At most one connection to each broker.
pub(super) struct Connections {
    security: Security,
    pub brokers: SortedMap<i32, Endpoint>,
    pub controller: i32,
    /// The APIs and features of the bootstrap broker.
    pub about: ApiVersionsResponse,
    /// The topics that this client may have created and has not deleted.
    pub created: Vec<String>,
    /// Set when the user no longer wants to wait.
    pub interrupt: Arc<AtomicBool>,
    open: SortedMap<i32, Channel>,
}

impl Connections {
    pub async fn open(
        bootstrap: &[Endpoint],
        security: &Security,
    ) -> Result<(ClusterInfo, Connections), ClusterError> {
        let (address, mut channel) = first_of(bootstrap, security).await?;
        let lost = |cause| {
            let error = ConnectError { to: address.clone(), cause };
            ClusterError::Lost { what: "fetch cluster metadata".to_owned(), error }
        };
        let metadata = channel.ask(&MetadataRequest::default().with_topics(None).into()).await;
        let ResponseKind::Metadata(metadata) = metadata.map_err(lost)? else {
            unreachable!("response type matches the request")
        };

        let info = cluster_info(&metadata, Software::of(&channel.about));
        let mut connections = Connections {
            security: security.clone(),
            brokers: info.brokers.iter().map(|broker| (broker.id, broker.endpoint.clone())).collect(),
            controller: metadata.controller_id.0,
            about: channel.about,
            created: Vec::new(),
            interrupt: Arc::default(),
            open: SortedMap::new(),
        };

        let mut others = JoinSet::new();
        for (broker, to) in connections.brokers.clone() {
            let security = security.clone();
            others.spawn(async move {
                (broker, Channel::open(&to, &security).await.map_err(|cause| ConnectError { to, cause }))
            });
        }

        let mut unreachable = SortedMap::new();
        while let Some(opened) = others.join_next().await {
            match opened.expect("the connect task does not panic") {
                (broker, Ok(channel)) => drop(connections.open.insert(broker, channel)),
                (broker, Err(error)) => drop(unreachable.insert(broker, error)),
            }
        }

        match unreachable.pop_first() {
            Some((broker, error)) => Err(ClusterError::Advertised { broker, error }),
            None => Ok((info, connections)),
        }
    }

    /// Sends a request to a broker, reconnecting if necessary.
    pub async fn ask(
        &mut self,
        broker: i32,
        what: &str,
        body: &RequestKind,
    ) -> Result<ResponseKind, ClusterError> {
        let to = match self.brokers.get(&broker) {
            Some(to) => to.clone(),
            None => self.brokers.values().next().expect("a cluster has a broker").clone(),
        };
        let lost = |cause| {
            let error = ConnectError { to: to.clone(), cause };
            ClusterError::Lost { what: what.to_owned(), error }
        };
        if let Some(mut channel) = self.open.remove(&broker)
            && let Ok(answer) = channel.ask(body).await
        {
            self.open.insert(broker, channel);
            return Ok(answer);
        }
        let mut channel = Channel::open(&to, &self.security).await.map_err(lost)?;
        let answer = channel.ask(body).await.map_err(lost)?;
        self.open.insert(broker, channel);
        Ok(answer)
    }

    /// Closes the connection to a broker. The next request opens another.
    pub fn disconnect(&mut self, broker: i32) {
        self.open.remove(&broker);
    }

    /// Returns true if the broker is connected and supports the API.
    pub fn speaks(&self, broker: i32, api: ApiKey) -> bool {
        self.open.get(&broker).is_some_and(|channel| channel.version(api).is_ok())
    }

    /// The API version negotiated with a connected broker, or 0 if unknown.
    pub fn version(&self, broker: i32, api: ApiKey) -> i16 {
        self.open.get(&broker).and_then(|channel| channel.version(api).ok()).unwrap_or(0)
    }

    /// Converts a Kafka error code to an error with a suggested fix.
    pub fn refused(&self, what: String, code: i16, message: Option<&str>) -> ClusterError {
        let code = ErrorCode::try_from_code(code);
        let why =
            why(code, message.filter(|message| !message.is_empty()), &self.security, self.brokers.len());
        ClusterError::Refused { what, code, why }
    }

    pub async fn log_dirs(&mut self) -> Result<Vec<LogDir>, ClusterError> {
        let what = "check free disk space";
        let mut dirs = Vec::new();
        for broker in self.brokers.keys().copied().collect::<Vec<_>>() {
            let request = DescribeLogDirsRequest::default().with_topics(None);
            let answer = answer!(self.ask(broker, what, &request.into()).await?, DescribeLogDirs);
            // Before version 3, an unauthorized client just gets an empty list.
            let nothing = answer.results.is_empty().then_some(ErrorCode::ClusterAuthorizationFailed.code());
            if let Some(code) = Some(answer.error_code).filter(|code| *code != 0).or(nothing) {
                return Err(self.refused(what.to_owned(), code, None));
            }
            for dir in answer.results.iter().filter(|dir| dir.error_code == 0) {
                let partitions = dir.topics.iter().flat_map(|topic| &topic.partitions);
                dirs.push(LogDir {
                    broker,
                    path: dir.log_dir.to_string(),
                    total: u64::try_from(dir.total_bytes).ok(),
                    usable: u64::try_from(dir.usable_bytes).ok(),
                    used: partitions
                        .map(|partition| u64::try_from(partition.partition_size).unwrap_or(0))
                        .sum(),
                });
            }
        }
        Ok(dirs)
    }
}

/// Tries all bootstrap brokers concurrently and returns the first to connect, so that an unresponsive one
/// causes no delay.
async fn first_of(bootstrap: &[Endpoint], security: &Security) -> Result<(Endpoint, Channel), ClusterError> {
    let mut tasks = JoinSet::new();
    for (at, to) in bootstrap.iter().cloned().enumerate() {
        let security = security.clone();
        tasks.spawn(async move {
            (at, Channel::open(&to, &security).await.map_err(|cause| ConnectError { to, cause }))
        });
    }
    let mut errors = SortedMap::new();
    while let Some(opened) = tasks.join_next().await {
        match opened.expect("the connect task does not panic") {
            (at, Ok(channel)) => return Ok((bootstrap[at].clone(), channel)),
            (at, Err(error)) => drop(errors.insert(at, error)),
        }
    }
    Err(ClusterError::Unreachable(errors.into_values().collect()))
}

fn cluster_info(metadata: &MetadataResponse, software: Software) -> ClusterInfo {
    let brokers = metadata.brokers.iter().map(|broker| BrokerInfo {
        id: broker.node_id.0,
        endpoint: Endpoint::new(broker.host.clone(), u16::try_from(broker.port).unwrap_or(0)),
        rack: broker.rack.as_ref().map(|rack| text(Some(rack))),
    });
    let topics = metadata.topics.iter().map(|topic| TopicInfo {
        name: text(topic.name.as_deref()),
        partitions: topic.partitions.len() as u32,
        replicas: topic.partitions.first().map_or(0, |partition| partition.replica_nodes.len() as u32),
        leaderless: topic.partitions.iter().filter(|partition| partition.leader_id.0 < 0).count() as u32,
        internal: topic.is_internal,
    });

    let mut brokers: Vec<_> = brokers.collect();
    let mut topics: Vec<_> = topics.collect();
    brokers.stable_sort_by_key(|broker| broker.id);
    topics.stable_sort_by(|a, b| a.name.cmp(&b.name));
    ClusterInfo { cluster_id: text(metadata.cluster_id.as_ref()), software, brokers, topics }
}

/// Explains a Kafka error and suggests a fix.
fn why(code: Option<ErrorCode>, message: Option<&str>, security: &Security, brokers: usize) -> String {
    let user = match &security.login {
        Some(login) => login.principal(),
        None if security.tls.is_some() => "the client certificate's principal".to_owned(),
        None => "User:ANONYMOUS".to_owned(),
    };

    let hint = match code {
        Some(ErrorCode::TopicAuthorizationFailed) => {
            format!(
                "{user} is not authorized; grant Create, Delete, Describe, Read and Write on this topic or its prefix"
            )
        }
        Some(ErrorCode::GroupAuthorizationFailed) => {
            format!("{user} is not authorized; grant Read, Describe and Delete on this group or its prefix")
        }
        Some(ErrorCode::TransactionalIdAuthorizationFailed) => {
            format!("{user} is not authorized; grant Write on this transactional id or its prefix")
        }
        Some(ErrorCode::ClusterAuthorizationFailed) => {
            format!("{user} is not authorized; grant Describe on the cluster (Create for new topics)")
        }
        Some(ErrorCode::TopicAlreadyExists) => {
            "it already exists; choose another name, or delete it".to_owned()
        }
        Some(ErrorCode::InvalidReplicationFactor) => {
            format!(
                "the cluster has {}; lower the replication factor",
                trial_text::format::counted(brokers as u64, "broker")
            )
        }
        Some(ErrorCode::NonEmptyGroup) => "it still has members; stop them and try again".to_owned(),
        Some(ErrorCode::ThrottlingQuotaExceeded) => {
            format!(
                "the quota controller_mutation_rate of {user} is used up; raise it, or use fewer partitions"
            )
        }
        Some(ErrorCode::TopicDeletionDisabled) => "the cluster has delete.topic.enable=false".to_owned(),
        Some(ErrorCode::PolicyViolation) => "a cluster policy forbids it".to_owned(),
        _ => String::new(),
    };

    match (hint.is_empty(), message) {
        (false, Some(message)) => format!("{hint} (the cluster says: {message})"),
        (false, None) => hint,
        (true, Some(message)) => message.to_owned(),
        (true, None) => code.map_or_else(|| "unknown error code".to_owned(), |code| format!("{code:?}")),
    }
}
