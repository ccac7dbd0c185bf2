//! Simulator configuration: run settings, machine profiles and link profiles.

use trial_node::Span;

use crate::model::Model;

/// The form in which messages are delivered.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Wire {
    /// Pass the typed message directly. Its encoding is only used for the hash and size.
    #[default]
    Typed,
    /// Encode and decode every message. Slower, and must give the same trace hash.
    Bytes,
}

/// The settings of a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WorldConfig {
    /// The source of all randomness.
    pub seed: u64,
    /// The form in which messages are delivered.
    pub wire: Wire,
    /// True wall time at the start of the run, in milliseconds since the Unix epoch.
    pub wall_start_ms: i64,
    /// Number of events between trace hash checkpoints; 0 disables them.
    pub checkpoint_every: u64,
    /// The default link profile. Override it per link with [`crate::World::set_link`].
    pub link: LinkProfile,
    /// The regions and the links between them. Empty if all hosts stand in one place.
    pub regions: RegionMap,
    /// Latency from a host to itself.
    pub loopback: Span,
    /// Maximum bytes in flight or unread per connection and direction. Models socket buffers and the TCP
    /// window. A larger message is sent on its own.
    pub window_bytes: u32,
}

/// The regions of a world, and the links between them. Regions are numbered by their place in `names`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RegionMap {
    /// The names, which match in any letter case.
    pub names: Vec<String>,
    /// The links. Their latency replaces that of [`WorldConfig::link`], and all hosts share their bandwidth in
    /// each direction.
    pub links: Vec<([usize; 2], LinkProfile)>,
}

/// One-way latency distribution, excluding transfer time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Latency {
    /// A fixed latency.
    Constant(Span),
    /// Uniform between `low` and `high`, inclusive.
    Uniform {
        /// The minimum.
        low: Span,
        /// The maximum.
        high: Span,
    },
    /// Log-normal with σ = 0.5, as on a shared network. Sampled from an integer table, with 0.1% cut from
    /// each tail. Relative to the median, the mean is 1.14×, p90 1.9×, p99 3.5× and the maximum 4.7×.
    LongTail {
        /// The median latency.
        median: Span,
    },
}

/// Latency and bandwidth for one direction of a link.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LinkProfile {
    /// One-way latency.
    pub latency: Latency,
    /// Bandwidth in bytes per second; 0 means unlimited.
    pub bytes_per_s: u64,
}

/// A machine's performance model. By default, steps take no time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct MachineProfile {
    /// Inbound NIC bandwidth in bytes per second; 0 means unlimited.
    pub nic_in_bytes_per_s: u64,
    /// Outbound NIC bandwidth in bytes per second; 0 means unlimited.
    pub nic_out_bytes_per_s: u64,
    /// Disk costs.
    pub disk: DiskProfile,
    /// CPU costs.
    pub cpu: CpuProfile,
    /// The queueing model, which replaces `disk` and `cpu`.
    pub model: Option<Model>,
}

impl From<Model> for MachineProfile {
    fn from(model: Model) -> MachineProfile {
        let nic = model.hardware.network.per_s;
        let model = Some(model);
        MachineProfile {
            nic_in_bytes_per_s: nic,
            nic_out_bytes_per_s: nic,
            model,
            ..MachineProfile::default()
        }
    }
}

/// A disk's performance model. Rates are in bytes per second; 0 means unlimited.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct DiskProfile {
    /// System call overhead per operation.
    pub operation: Span,
    /// Rate of writes to the page cache.
    pub write_bytes_per_s: u64,
    /// Rate of reads.
    pub read_bytes_per_s: u64,
    /// Fixed cost per fsync.
    pub sync_latency: Span,
    /// Device write rate. An fsync waits for its own bytes and any queued ahead of them.
    pub device_bytes_per_s: u64,
    /// True if the costs count only under a `slow_disk` fault.
    pub is_free_when_healthy: bool,
}

/// CPU time a node spends on messages.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CpuProfile {
    /// Cost per message received.
    pub per_message_in: Span,
    /// Cost per message sent.
    pub per_message_out: Span,
    /// Nanoseconds per KiB received or sent.
    pub ns_per_kib: u64,
    /// Extra nanoseconds per KiB of produced batches, by codec: none, gzip, snappy, lz4, zstd. Charged to the
    /// producer for compression and to the broker for validation.
    pub codec_ns_per_kib: [u64; 5],
}

/// Describes a machine and the node it runs.
#[derive(Clone, Debug)]
pub struct HostSpec<C> {
    /// A unique host name.
    pub name: String,
    /// Ports the node listens on.
    pub ports: Vec<u16>,
    /// The machine's performance model.
    pub profile: MachineProfile,
    /// The config passed to the node on each start.
    pub config: C,
}

impl Default for LinkProfile {
    /// 100 µs each way, with unlimited bandwidth.
    fn default() -> Self {
        LinkProfile { latency: Latency::Constant(Span::from_micros(100)), bytes_per_s: 0 }
    }
}

impl WorldConfig {
    /// Defaults: typed messages, 100 µs links, a checkpoint every 65,536 events, and a start date of 1
    /// January 2025.
    pub fn new(seed: u64) -> WorldConfig {
        WorldConfig {
            seed,
            wire: Wire::Typed,
            wall_start_ms: 1_735_689_600_000,
            checkpoint_every: 65_536,
            link: LinkProfile::default(),
            regions: RegionMap::default(),
            loopback: Span::from_micros(20),
            window_bytes: 1 << 20,
        }
    }
}
