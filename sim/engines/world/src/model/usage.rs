//! The resources that can limit a cluster, and the time for which each was busy.

use trial_node::Span;
use trial_sorted::SortedMap;

macro_rules! resources {
    ($($name:ident $key:literal $describe:literal $remedy:literal,)*) => {
        /// Something that work can queue for.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Resource {
            $(#[doc = $describe] $name,)*
        }

        impl Resource {
            /// All resources, the brokers' first.
            pub const ALL: &[Resource] = &[$(Resource::$name),*];

            /// The name in JSON.
            pub fn key(self) -> &'static str {
                match self { $(Resource::$name => $key,)* }
            }

            /// The name in a sentence.
            pub fn describe(self) -> &'static str {
                match self { $(Resource::$name => $describe,)* }
            }

            /// The way to raise this limit.
            pub fn remedy(self) -> &'static str {
                match self { $(Resource::$name => $remedy,)* }
            }
        }
    };
}

resources! {
    Cores "cores" "the brokers' CPU" "send larger batches, or add cores or brokers",
    NetworkThreads "network_threads" "the brokers' network threads" "raise num.network.threads",
    RequestHandlers "request_handlers" "the brokers' request handlers" "raise num.io.threads",
    ReplicaFetchers "replica_fetchers" "the replica fetchers"
        "raise num.replica.fetchers and replica.socket.receive.buffer.bytes",
    NetworkIn "network_in" "the brokers' inbound network" "compress, or add network bandwidth or brokers",
    NetworkOut "network_out" "the brokers' outbound network" "compress, or add network bandwidth or brokers",
    DiskBytes "disk_bytes" "the brokers' disk throughput" "compress, or add disk throughput or brokers",
    DiskOperations "disk_operations" "the brokers' disk operations" "flush less often, or add IOPS",
    Connection "connection" "the producers' connections, which brokers serve one request at a time"
        "raise batch.size, or add producers",
    InFlight "in_flight" "the producers' requests in flight"
        "raise batch.size or max.in.flight.requests.per.connection, or add producers",
    ProducerThread "producer_thread" "the producers' application threads" "add producers, or use a faster codec",
    SenderThread "sender_thread" "the producers' sender threads" "raise batch.size, or add producers",
    ConsumerThread "consumer_thread" "the consumers' threads" "add consumers",
    ClientNetwork "client_network" "the clients' network" "compress, or add client machines",
}

/// A snapshot of a host's cumulative use of its resources.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Usage {
    /// The busy time of each instance of a resource, such as each network thread.
    busy: SortedMap<(Resource, u64), Span>,
    /// Bytes sent to other zones.
    pub cross_zone_bytes: u64,
}

impl Usage {
    /// Returns the busy time of a resource, summed over its instances.
    pub fn total(&self, resource: Resource) -> Span {
        Span(self.busy.range((resource, 0)..=(resource, u64::MAX)).map(|(_, busy)| busy.0).sum())
    }

    pub(super) fn put(&mut self, resource: Resource, instance: u64, busy: Span) {
        if busy > Span::ZERO {
            self.busy.insert((resource, instance), busy);
        }
    }

    /// Returns the utilization of each resource's busiest instance since `before`, taken `length` earlier.
    /// Network and disk count demand against their baseline, so they can exceed 1,000.
    pub fn permille_since(&self, before: &Usage, length: Span) -> SortedMap<Resource, u64> {
        let mut highest = SortedMap::new();
        for (key, busy) in &self.busy {
            let used = busy.0.saturating_sub(before.busy.get(key).map_or(0, |busy| busy.0));
            let permille = highest.entry(key.0).or_insert(0);
            *permille = (used.saturating_mul(1_000) / length.0.max(1)).max(*permille);
        }
        highest
    }
}
