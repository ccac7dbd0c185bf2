//! The tables of `trial inspect`. One list gives the columns of the text, the keys of the JSON, and its schema.

/// The head of a table.
pub(crate) trait Columns {
    const TABLE: &'static str;
    const KEYS: &'static [&'static str];
}

macro_rules! tables {
    ($(#[$about:meta] $table:ident: $row:ident { $($(#[$meaning:meta])+ $key:ident: $type:ty,)* })*) => {
        /// A cluster at one instant.
        #[cfg(feature = "schemars")]
        #[derive(schemars::JsonSchema)]
        #[allow(dead_code, reason = "only the schema is made from the fields")]
        pub struct Inspection {
            /// `trial.inspect/1`.
            schema: String,
            /// The instant, in ns of simulated time.
            at_ns: u64,
            $(#[$about] $table: Vec<$row>,)*
        }

        $(
            #[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
            #[allow(dead_code, reason = "only the schema is made from the fields")]
            pub(crate) struct $row {
                $(#[cfg_attr(feature = "schemars", $($meaning),+)] $key: $type,)*
            }

            impl Columns for $row {
                const TABLE: &'static str = stringify!($table);
                const KEYS: &'static [&'static str] = &[$(stringify!($key)),*];
            }
        )*
    };
}

tables! {
    /// The faults that have struck and not healed.
    active_faults: ActiveFaults {
        /// The fault's number.
        fault: u32,
        /// The time at which it struck.
        since_ns: u64,
        /// The time at which it heals, if ever.
        until_ns: Option<u64>,
        /// The fault in words.
        what: String,
    }
    /// The machines.
    hosts: Hosts {
        /// The host's name.
        host: String,
        /// `running`, `paused`, `off` or `down`.
        state: String,
        /// The time at which it got into that state.
        since_ns: u64,
        /// Its roles and troubles, in words.
        notes: Vec<String>,
    }
    /// The partitions, as the controller has them.
    partitions: Partitions {
        /// The partition.
        partition: String,
        /// The leader's host.
        leader: Option<String>,
        /// The leader epoch.
        epoch: i32,
        /// The in-sync replicas.
        isr: Vec<String>,
        /// The eligible leader replicas.
        elr: Vec<String>,
        /// All replicas.
        replicas: Vec<String>,
    }
    /// The log of each replica.
    logs: Logs {
        /// The partition.
        partition: String,
        /// The replica's host.
        replica: String,
        /// The log start offset.
        start: i64,
        /// The log end offset.
        end: i64,
        /// The high watermark.
        high_watermark: i64,
        /// The last stable offset.
        last_stable: i64,
        /// The offset up to which the log is on disk.
        flushed: i64,
    }
    /// The groups.
    groups: Groups {
        /// The group's id.
        group: String,
        /// Its state, as Kafka names it.
        state: String,
        /// `classic`, `consumer`, `share` or `streams`.
        protocol: String,
        /// Its generation or epoch.
        epoch: i32,
        /// The number of members.
        members: u32,
        /// The coordinator's host.
        coordinator: String,
        /// The hosts of members that are your own clients.
        #[schemars(skip_serializing_if = "has_no_outside_clients")]
        external_hosts: Vec<String>,
    }
    /// The position of each group in each partition.
    group_offsets: GroupOffsets {
        /// The group's id.
        group: String,
        /// The partition.
        partition: String,
        /// The committed offset.
        committed: Option<i64>,
        /// The distance from there to the high watermark.
        lag: Option<i64>,
        /// The hosts that believe that they own the partition.
        owners: Vec<String>,
    }
    /// The transactions that have not ended.
    open_transactions: OpenTransactions {
        /// The transactional id.
        id: String,
        /// The state at the coordinator.
        state: String,
        /// The time since which it is open, if recorded.
        since_ns: Option<u64>,
        /// The producer id.
        producer_id: i64,
        /// The producer epoch.
        epoch: i16,
        /// The coordinator's host.
        coordinator: String,
        /// The partitions that take part.
        partitions: Vec<String>,
        /// The producer's host, if it is your own client.
        #[schemars(skip_serializing_if = "has_no_outside_clients")]
        external_host: Option<String>,
    }
    /// The requests that have no response yet.
    requests_in_flight: RequestsInFlight {
        /// The time at which it was sent.
        sent_ns: u64,
        /// The sender.
        from: String,
        /// The receiver.
        to: String,
        /// The kind of request.
        api: String,
    }
    /// The events just before this instant.
    latest_events: LatestEvents {
        /// The time.
        at_ns: u64,
        /// The event in words.
        what: String,
    }
}
