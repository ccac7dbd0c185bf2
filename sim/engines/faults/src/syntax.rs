//! The `[[fault]]` syntax: one row per fault, with its key, documentation and conversion to and from TOML.

use serde::{Deserialize, Serialize};
use trial_disk::DiskFault;
use trial_node::Span;
use trial_text::quantity;

use crate::address::{AddressFault, DnsFailure, IdleTimeout, WrongListener};
use crate::aim::{RequestFault, Trigger, error_name, parse_error};
use crate::disk::DiskForm;
use crate::fault::{Commands, Fault, Leadership, Links};
use crate::plan::{FaultPlanError, value};
use crate::target::parse_partition;

/// Derives [`FaultKind`] and [`EntryForm`] from the table below. The `write` patterns form one `match`, so a
/// [`Fault`] without a row does not compile.
macro_rules! faults {
    ($(
        $(#[doc = $doc:literal])+
        $kind:ident {
            $key:ident: $form:ty,
            example: $example:literal,
            read: $parsed:pat => $read:expr,
            write: $fault:pat => $write:expr,
        }
    )*) => {
        /// The kind of a fault, named after its key in a scenario file.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
        #[serde(rename_all = "snake_case")]
        pub enum FaultKind {
            $( $(#[doc = $doc])+ $kind, )*
        }

        impl FaultKind {
            /// Every kind.
            pub const ALL: [FaultKind; [$($example),*].len()] = [$(FaultKind::$kind),*];

            /// The key in a scenario file.
            pub fn name(self) -> &'static str {
                match self { $(FaultKind::$kind => stringify!($key),)* }
            }

            /// An example value for the key; `T` stands for a target.
            pub fn example(self) -> &'static str {
                match self { $(FaultKind::$kind => $example,)* }
            }

            /// The description in the manual.
            pub fn about(self) -> &'static str {
                match self { $(FaultKind::$kind => concat!($($doc),+).trim(),)* }
            }
        }

        impl<T> Fault<T> {
            /// The kind of this fault.
            #[allow(unused_variables, reason = "the patterns are shared with `EntryForm::new`")]
            pub fn kind(&self) -> FaultKind {
                match self { $($fault => FaultKind::$kind,)* }
            }
        }

        /// One fault with its timing. Give exactly one type of fault, such as `kill`, and `at` or `when`.
        #[derive(Clone, Serialize, Deserialize)]
        #[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
        #[serde(deny_unknown_fields)]
        #[serde(bound(deserialize = "T: Deserialize<'de>", serialize = "T: Clone + Serialize"))]
        pub(crate) struct EntryForm<T> {
            /// The time of the first injection, from the start of the run. With `when`, it is optional: the
            /// fault waits for its request from this time on.
            #[serde(default, with = "quantity::OptionalSpanText", skip_serializing_if = "Option::is_none")]
            pub at: Option<Span>,
            $( $(#[doc = $doc])+ #[serde(skip_serializing_if = "Option::is_none")] pub $key: Option<$form>, )*
            /// For `exec`: the shell command that undoes it.
            #[serde(skip_serializing_if = "Option::is_none")]
            pub heal: Option<String>,
            /// The time from the injection until the fault heals. By default it never does, except for a
            /// `restart`, and a `kill` under a supervisor.
            #[serde(rename = "for")]
            #[serde(default, with = "quantity::OptionalSpanText", skip_serializing_if = "Option::is_none")]
            pub lasts: Option<Span>,
            /// The time from one injection to the next. It needs `times`, and does not go with `when`.
            #[serde(default, with = "quantity::OptionalSpanText", skip_serializing_if = "Option::is_none")]
            pub every: Option<Span>,
            /// The number of injections, including the first. It needs `every`.
            #[serde(skip_serializing_if = "Option::is_none")]
            pub times: Option<u32>,
            /// The request at which the fault strikes, as in `{ after = "EndTxn", nth = 5 }`.
            #[serde(skip_serializing_if = "Option::is_none")]
            pub when: Option<Trigger>,
            /// The cluster in which its roles, topics and groups are looked up. Defaults to the first.
            #[serde(skip_serializing_if = "Option::is_none")]
            pub cluster: Option<String>,
        }

        impl<T> EntryForm<T> {
            pub(crate) fn new(fault: Fault<T>) -> Self {
                let mut form = Self { at: None, cluster: None, when: None, $($key: None,)* heal: None, lasts: None, every: None, times: None };
                match fault { $($fault => form.$key = Some($write),)* }
                form
            }

            /// Returns true if the table names a fault that needs a trigger.
            pub(crate) fn needs_trigger(&self) -> bool {
                $( (self.$key.is_some() && FaultKind::$kind.needs_trigger()) )||*
            }

            /// Validates and removes every fault that the table names.
            pub(crate) fn take_faults(&mut self) -> Result<Vec<Fault<T>>, FaultPlanError> where T: Default {
                let mut faults = Vec::new();
                $( if let Some($parsed) = self.$key.take() { faults.push($read); } )*
                Ok(faults)
            }
        }
    };
}

faults! {
    /// The process dies (SIGKILL); the page cache survives.
    Kill {
        kill: T,
        example: "T",
        read: on => Fault::Kill(on),
        write: Fault::Kill(on) => on,
    }
    /// The machine loses power. Unsynced data is lost or torn, and peers hear nothing.
    PowerOff {
        power_off: T,
        example: "T",
        read: on => Fault::PowerOff(on),
        write: Fault::PowerOff(on) => on,
    }
    /// The process gets SIGTERM, shuts down cleanly and starts again.
    Restart {
        restart: T,
        example: "T",
        read: on => Fault::Restart(on),
        write: Fault::Restart(on) => on,
    }
    /// The process freezes (SIGSTOP).
    Pause {
        pause: T,
        example: "T",
        read: on => Fault::Pause(on),
        write: Fault::Pause(on) => on,
    }
    /// Nothing gets through. `around = T` and `between = [T, T]` cut both directions; `out_of = T` and
    /// `into = T` cut one.
    Partition {
        partition: Links<T>,
        example: "{ around = T }",
        read: on => Fault::Partition(checked_links("partition", on)?),
        write: Fault::Partition(on) => on,
    }
    /// Messages take longer. `on` selects links as in `partition`.
    LinkDelay {
        link_delay: LinkDelayForm<T>,
        example: r#"{ on = { around = T }, add = "50ms", jitter = "10ms" }"#,
        read: LinkDelayForm { on, add, jitter } =>
            Fault::LinkDelay { on: checked_links("link_delay", on)?, add, jitter },
        write: Fault::LinkDelay { on, add, jitter } => LinkDelayForm { on, add, jitter },
    }
    /// Links carry at most `limit` in each direction. `on` selects links as in `partition`.
    LinkBandwidth {
        link_bandwidth: LinkBandwidthForm<T>,
        example: r#"{ on = { around = T }, limit = "10MB/s" }"#,
        read: LinkBandwidthForm { on, limit } =>
            Fault::LinkBandwidth { on: checked_links("link_bandwidth", on)?, limit },
        write: Fault::LinkBandwidth { on, limit } => LinkBandwidthForm { on, limit },
    }
    /// Every disk cost set in `[machine]` is multiplied by `factor`.
    SlowDisk {
        slow_disk: SlowDiskForm<T>,
        example: "{ on = T, factor = 10 }",
        read: SlowDiskForm { on, factor } => match factor {
            0 => return Err(value("slow_disk", "factor must be at least 1")),
            _ => Fault::SlowDisk { on, factor },
        },
        write: Fault::SlowDisk { on, factor } => SlowDiskForm { on, factor },
    }
    /// No fsync returns. The whole broker stalls at its next fsync.
    FsyncStall {
        fsync_stall: T,
        example: "T",
        read: on => Fault::FsyncStall(on),
        write: Fault::FsyncStall(on) => on,
    }
    /// The wall clock jumps by `offset` and drifts by `ppm` parts per million.
    ClockSkew {
        clock_skew: ClockSkewForm<T>,
        example: r#"{ on = T, offset = "5s", ppm = 200 }"#,
        read: ClockSkewForm { on, offset, ppm } => match (offset, ppm) {
            (0, 0) => return Err(value("clock_skew", "give offset, ppm or both, as in offset = \"-5s\"")),
            (_, -999_999..) => Fault::ClockSkew { on, offset, ppm },
            _ => return Err(value("clock_skew", "ppm must be above -1000000: clocks do not run backwards")),
        },
        write: Fault::ClockSkew { on, offset, ppm } => ClockSkewForm { on, offset, ppm },
    }
    /// A preferred leader election runs. With `{ quorum = "controller" }`, the quorum leader resigns.
    /// Takes no `for`.
    TransferLeadership {
        transfer_leadership: LeadershipForm<T>,
        example: r#"{ partition = "orders-0" }"#,
        read: form =>
            Fault::TransferLeadership(form.try_into().map_err(|why| value("transfer_leadership", why))?),
        write: Fault::TransferLeadership(leadership) => leadership.into(),
    }
    /// The listed operations (by default all) fail with EIO. A broker with one log directory stops and
    /// needs a `restart`.
    DiskError {
        disk_error: DiskForm<T>,
        example: r#"{ on = T, ops = ["read", "write", "sync"] }"#,
        read: form => form.checked(FaultKind::DiskError)?,
        write: Fault::Disk { on, part, what: what @ DiskFault::Error(_) } => DiskForm::of(on, part, what),
    }
    /// Writes beyond `capacity` fail with ENOSPC; without it, the disk is full at once. The broker reacts
    /// as it does to `disk_error`.
    DiskFull {
        disk_full: DiskForm<T>,
        example: r#"{ on = T, capacity = "64MB" }"#,
        read: form => form.checked(FaultKind::DiskFull)?,
        write: Fault::Disk { on, part, what: what @ DiskFault::Full(_) } => DiskForm::of(on, part, what),
    }
    /// On power loss, each unsynced sector independently survives or is lost.
    TornWrite {
        torn_write: DiskForm<T>,
        example: "{ on = T }",
        read: form => form.checked(FaultKind::TornWrite)?,
        write: Fault::Disk { on, part, what: what @ DiskFault::TornWrite } => DiskForm::of(on, part, what),
    }
    /// Fsync reports success but does nothing. A power loss takes everything since the last real fsync.
    LostFsync {
        lost_fsync: DiskForm<T>,
        example: "{ on = T }",
        read: form => form.checked(FaultKind::LostFsync)?,
        write: Fault::Disk { on, part, what: what @ DiskFault::LostFsync } => DiskForm::of(on, part, what),
    }
    /// Bits flip in a file on the device. `file` is a name or a suffix. Takes no `for`.
    BitRot {
        bit_rot: DiskForm<T>,
        example: r#"{ on = T, file = "log", bits = 1 }"#,
        read: form => form.checked(FaultKind::BitRot)?,
        write: Fault::Disk { on, part, what: what @ DiskFault::BitRot { .. } } => DiskForm::of(on, part, what),
    }
    /// The next segment write lands elsewhere in a segment of the same folder and leaves zeros in its
    /// place. Takes no `for`.
    MisdirectedWrite {
        misdirected_write: DiskForm<T>,
        example: "{ on = T }",
        read: form => form.checked(FaultKind::MisdirectedWrite)?,
        write: Fault::Disk { on, part, what: what @ DiskFault::MisdirectedWrite } => DiskForm::of(on, part, what),
    }
    /// A file disappears, except for a process that has it open. `"*"` removes all files, like a replaced
    /// disk. Takes no `for`.
    FileLost {
        file_lost: DiskForm<T>,
        example: r#"{ on = T, file = "log" }"#,
        read: form => form.checked(FaultKind::FileLost)?,
        write: Fault::Disk { on, part, what: what @ DiskFault::FileLost { .. } } => DiskForm::of(on, part, what),
    }
    /// The request never reaches a broker, and its connection goes silent. Needs `when.before`.
    DropRequest {
        drop_request: bool,
        example: "true",
        read: is_on => switched("drop_request", is_on, RequestFault::DropRequest)?,
        write: Fault::Request { what: RequestFault::DropRequest, .. } => true,
    }
    /// The response never reaches the client, and its connection goes silent. Needs `when.after`.
    DropResponse {
        drop_response: bool,
        example: "true",
        read: is_on => switched("drop_response", is_on, RequestFault::DropResponse)?,
        write: Fault::Request { what: RequestFault::DropResponse, .. } => true,
    }
    /// The response is late, and holds up those behind it. Needs `when.after`.
    DelayResponse {
        delay_response: DelayForm,
        example: r#""2s""#,
        read: DelayForm(delay) => of_sender(RequestFault::DelayResponse(delay)),
        write: Fault::Request { what: RequestFault::DelayResponse(delay), .. } => DelayForm(delay),
    }
    /// The connection is reset, and the message is lost with it. Needs `when`.
    CloseConnection {
        close_connection: bool,
        example: "true",
        read: is_on => switched("close_connection", is_on, RequestFault::CloseConnection)?,
        write: Fault::Request { what: RequestFault::CloseConnection, .. } => true,
    }
    /// The client gets an error that a broker could give there. Needs `when`.
    AnswerError {
        answer_error: String,
        example: r#""NOT_ENOUGH_REPLICAS""#,
        read: name =>
            of_sender(RequestFault::AnswerError(parse_error(&name).map_err(|why| value("answer_error", why))?)),
        write: Fault::Request { what: RequestFault::AnswerError(error), .. } => error_name(error),
    }
    /// A shell command runs; `heal` names the command that undoes it. Only on a real cluster.
    Exec {
        exec: String,
        example: r#""kubectl delete pod kafka-1""#,
        read: run => match run.trim() {
            "" => return Err(value("exec", "write a command, as in exec = \"kubectl delete pod kafka-1\"")),
            _ => Fault::Exec(Commands { run, heal: None }),
        },
        write: Fault::Exec(commands) => commands.run,
    }
    /// The names of `of` do not resolve for `from`, by default for anyone. Open connections live on.
    DnsFailure {
        dns_failure: DnsFailure<T>,
        example: "{ of = T, from = T }",
        read: form => Fault::Address(AddressFault::DnsFailure(form)),
        write: Fault::Address(AddressFault::DnsFailure(form)) => form,
    }
    /// The host gets a new address. Others dial the old one until their `dns_ttl` is over. Takes no `for`.
    NewAddress {
        new_address: T,
        example: "T",
        read: of => Fault::Address(AddressFault::NewAddress(of)),
        write: Fault::Address(AddressFault::NewAddress(of)) => of,
    }
    /// Bootstrapping works, but the address that `of` advertises leads nowhere, or to the brokers in `leads_to`.
    WrongListener {
        wrong_listener: WrongListener<T>,
        example: "{ of = T, from = T, leads_to = T }",
        read: form => match form.silent && form.leads_to.is_some() {
            true => return Err(value("wrong_listener", "an address that leads to a broker is not silent; remove silent or leads_to")),
            false => Fault::Address(AddressFault::WrongListener(form)),
        },
        write: Fault::Address(AddressFault::WrongListener(form)) => form,
    }
    /// A load balancer or NAT forgets idle connections, and tells neither end. `on` selects links as in `partition`.
    IdleTimeout {
        idle_timeout: IdleTimeout<T>,
        example: r#"{ on = { around = T }, after = "4m" }"#,
        read: IdleTimeout { on, after, reset } => match after {
            Span::ZERO => return Err(value("idle_timeout", "after must be above zero, as in after = \"4m\"")),
            _ => Fault::Address(AddressFault::IdleTimeout(IdleTimeout { on: checked_links("idle_timeout", on)?, after, reset })),
        },
        write: Fault::Address(AddressFault::IdleTimeout(form)) => form,
    }
}

impl FaultKind {
    /// Returns true if the fault hits a single message, and so needs a trigger.
    pub fn needs_trigger(self) -> bool {
        use FaultKind::{AnswerError, CloseConnection, DelayResponse, DropRequest, DropResponse};
        matches!(self, DropRequest | DropResponse | DelayResponse | CloseConnection | AnswerError)
    }

    /// Returns true for an [`AddressFault`].
    pub fn is_of_addresses(self) -> bool {
        matches!(self, Self::DnsFailure | Self::NewAddress | Self::WrongListener | Self::IdleTimeout)
    }

    /// Returns true if the fault can destroy synced data or take a log directory offline.
    pub fn harms_disks(self) -> bool {
        use FaultKind::{BitRot, DiskError, DiskFull, FileLost, LostFsync, MisdirectedWrite, TornWrite};
        matches!(self, DiskError | DiskFull | TornWrite | LostFsync | BitRot | MisdirectedWrite | FileLost)
    }
}

/// Extra latency on some links.
#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub(crate) struct LinkDelayForm<T> {
    /// The links.
    on: Links<T>,
    /// The time that is added to each message.
    #[serde(with = "quantity::SpanText")]
    add: Span,
    /// The most that is added on top, at random. Defaults to `"0s"`.
    #[serde(default, with = "quantity::SpanText", skip_serializing_if = "is_default")]
    jitter: Span,
}

/// A limit on the bandwidth of some links.
#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub(crate) struct LinkBandwidthForm<T> {
    /// The links.
    on: Links<T>,
    /// The most that they carry in each direction, such as `"10MB/s"`.
    #[serde(with = "quantity::BandwidthText")]
    limit: u64,
}

/// Disks that take longer.
#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub(crate) struct SlowDiskForm<T> {
    /// The hosts whose disks are slow.
    on: T,
    /// The factor on every disk cost in `[machine]`, at least 1.
    factor: u32,
}

/// Wall clocks that are wrong. Give `offset`, `ppm` or both.
#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub(crate) struct ClockSkewForm<T> {
    /// The hosts whose clocks are wrong.
    on: T,
    /// The jump of the clock, such as `"5s"` or `"-5s"`. Defaults to `"0s"`.
    #[serde(default, with = "quantity::SignedSpanText", skip_serializing_if = "is_default")]
    offset: i64,
    /// The drift in parts per million, above -1,000,000. A negative one slows the clock. Defaults to `0`.
    #[serde(default, skip_serializing_if = "is_default")]
    ppm: i32,
}

/// The time by which a response is late.
#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(transparent)]
pub(crate) struct DelayForm(#[serde(with = "quantity::SpanText")] Span);

/// The leadership to transfer: `{ quorum = "controller" }` or `{ partition = "orders-0" }`.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub(crate) enum LeadershipForm<T> {
    /// This host resigns if it leads the quorum.
    #[serde(rename = "quorum")]
    Quorum(T),
    /// A preferred leader election runs for this partition, such as `"orders-0"`.
    #[serde(rename = "partition")]
    Partition(String),
}

impl<T> TryFrom<LeadershipForm<T>> for Leadership<T> {
    type Error = String;

    fn try_from(form: LeadershipForm<T>) -> Result<Self, String> {
        Ok(match form {
            LeadershipForm::Quorum(on) => Leadership::Quorum(on),
            LeadershipForm::Partition(text) => Leadership::Partition(parse_partition(&text)?),
        })
    }
}

impl<T> From<Leadership<T>> for LeadershipForm<T> {
    fn from(leadership: Leadership<T>) -> Self {
        match leadership {
            Leadership::Quorum(on) => LeadershipForm::Quorum(on),
            Leadership::Partition(tp) => LeadershipForm::Partition(tp.to_string()),
        }
    }
}

fn of_sender<T: Default>(what: RequestFault) -> Fault<T> {
    Fault::Request { on: T::default(), what }
}

fn switched<T: Default>(
    key: &'static str,
    is_on: bool,
    what: RequestFault,
) -> Result<Fault<T>, FaultPlanError> {
    if is_on { Ok(of_sender(what)) } else { Err(value(key, "write true, or remove this fault")) }
}

fn checked_links<T>(key: &'static str, on: Links<T>) -> Result<Links<T>, FaultPlanError> {
    match &on {
        Links::Between(groups) if groups.len() < 2 => {
            Err(value(key, "between needs at least two groups, as in between = [\"broker-1\", \"broker-2\"]"))
        }
        _ => Ok(on),
    }
}

fn is_default<V: Default + PartialEq>(value: &V) -> bool {
    *value == V::default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::FaultPlan;

    #[test]
    fn every_example_parses_and_round_trips() {
        for kind in FaultKind::ALL {
            let (example, timing) = match kind {
                FaultKind::DropResponse | FaultKind::DelayResponse => {
                    (kind.example().to_owned(), "when.after = \"Produce\"")
                }
                _ if kind.needs_trigger() => (kind.example().to_owned(), "when.before = \"Produce\""),
                _ => (kind.example().replace('T', "\"broker-1\""), "at = \"1s\""),
            };
            let text = format!("[[fault]]\n{timing}\n{} = {example}", kind.name());
            let plan: FaultPlan = toml::from_str(&text).unwrap();
            assert_eq!(plan.entries[0].fault.kind(), kind);
            assert_eq!(toml::from_str(&plan.to_toml()), Ok(plan));
        }
    }
}
