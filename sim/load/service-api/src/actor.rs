//! The facts that a campaign needs to put a part's promise to the test.

use trial_node::Span;
use trial_run_record::SettingEdit;
use trial_run_record::promise::{HarmKind, Terms};
use trial_wire::ApiKey;

/// Processes that move records: a workload, a query, a connector or a mirror.
#[derive(Clone, Debug, Default)]
pub struct Actor {
    /// The hosts on which it can run.
    pub hosts: Vec<String>,
    /// Its own promise, if it has one.
    pub promise: Option<Terms>,
    /// The time at which it starts.
    pub start: Span,
    /// The further time that it needs before a restart finds its position, if that is more than joining a group.
    pub startup: Span,
    /// True if it writes to topics.
    pub writes: bool,
    /// The request with which it makes its work final. A crash around that request shows most mistakes.
    pub commit: Option<ApiKey>,
    /// The longest time between two commits.
    pub commit_interval: Span,
    /// The safeguards that it has.
    pub safeguards: Vec<Safeguard>,
}

/// A setting that a campaign takes away, to show that it would notice.
#[derive(Clone, Debug)]
pub struct Safeguard {
    /// Its kind.
    pub kind: SafeguardKind,
    /// The settings that take it away.
    pub removal: Vec<SettingEdit>,
}

/// The kinds of [`Safeguard`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum SafeguardKind {
    /// A producer waits for the followers.
    Acks,
    /// Brokers recognize a producer's retries.
    Idempotence,
    /// Output and position share a transaction.
    Transaction,
    /// Topics have several replicas.
    Replicas,
}

impl SafeguardKind {
    /// Describes a safeguard of this kind that one setting takes away.
    pub fn removed_by(self, setting: SettingEdit) -> Safeguard {
        Safeguard { kind: self, removal: vec![setting] }
    }

    /// The harm that it prevents.
    pub fn prevents(self) -> HarmKind {
        match self {
            SafeguardKind::Acks | SafeguardKind::Replicas => HarmKind::Lost,
            SafeguardKind::Idempotence | SafeguardKind::Transaction => HarmKind::Twice,
        }
    }

    /// Names the design without it.
    pub fn absence(self) -> &'static str {
        match self {
            SafeguardKind::Acks => "acks=1",
            SafeguardKind::Idempotence => "no idempotence",
            SafeguardKind::Transaction => "no transaction",
            SafeguardKind::Replicas => "one replica",
        }
    }
}
