//! The config tables that old sessions were recorded with. Their text is in the trace hash: never edit it.

use crate::config::ConfigKind::*;
use crate::config::ConfigLink::*;
use crate::config::{ConfigDef, configs};

configs! {
    /// The topic configs that had an effect.
    table TOPIC;

    #[doc = "what becomes of old data: deleted as retention.ms and retention.bytes say, compacted, or both."]
    "cleanup.policy" = "delete", ListOf(&["compact", "delete"]), Broker("log.cleanup.policy");
    #[doc = "the level of gzip, from 1 to 9, when a leader compresses anew (KIP-390); -1 for the codec's own."]
    "compression.gzip.level" = "-1", Int(-1, 9), Broker("compression.gzip.level");
    #[doc = "the level of LZ4, from 1 to 17, when a leader compresses anew (KIP-390)."]
    "compression.lz4.level" = "9", Int(1, 17), Broker("compression.lz4.level");
    #[doc = "the codec that batches are stored in: one that a leader compresses anew with if need be, or what the producer sent."]
    "compression.type" = "producer", OneOf(&["gzip", "lz4", "producer", "snappy", "uncompressed", "zstd"]), Broker("compression.type");
    #[doc = "the level of Zstandard when a leader compresses anew (KIP-390)."]
    "compression.zstd.level" = "3", Int(-131072, 22), Broker("compression.zstd.level");
    #[doc = "how many milliseconds a tombstone or a transaction's marker stays after the first cleaning that could have removed it."]
    "delete.retention.ms" = "86400000", Long(0, i64::MAX), Broker("log.cleaner.delete.retention.ms");
    #[doc = "how many milliseconds a deleted segment's files stay, renamed, before they go."]
    "file.delete.delay.ms" = "60000", Long(0, i64::MAX), Broker("log.segment.delete.delay.ms");
    #[doc = "how many records may be appended before the log is flushed to the device."]
    "flush.messages" = "9223372036854775807", Long(1, i64::MAX), Broker("log.flush.interval.messages");
    #[doc = "which replicas their followers fetch no faster than follower.replication.throttled.rate says (KIP-73)."]
    "follower.replication.throttled.replicas" = "", Replicas, TopicOnly;
    #[doc = "how many bytes of records lie between two entries of the offset index."]
    "index.interval.bytes" = "4096", Int(0, i32::MAX), Broker("log.index.interval.bytes");
    #[doc = "which replicas, as leaders, send to followers no faster than leader.replication.throttled.rate says (KIP-73)."]
    "leader.replication.throttled.replicas" = "", Replicas, TopicOnly;
    #[doc = "how many milliseconds a record may stay uncompacted in a compacted topic."]
    "max.compaction.lag.ms" = "9223372036854775807", Long(1, i64::MAX), Broker("log.cleaner.max.compaction.lag.ms");
    #[doc = "the largest record batch, in bytes, that may be appended."]
    "max.message.bytes" = "1048588", Int(0, i32::MAX), Broker("message.max.bytes");
    #[doc = "how many milliseconds a record's timestamp may be ahead of the leader's clock (KIP-937)."]
    "message.timestamp.after.max.ms" = "3600000", Long(0, i64::MAX), Broker("log.message.timestamp.after.max.ms");
    #[doc = "how many milliseconds a record's timestamp may be behind the leader's clock (KIP-937)."]
    "message.timestamp.before.max.ms" = "9223372036854775807", Long(0, i64::MAX), Broker("log.message.timestamp.before.max.ms");
    #[doc = "whether records keep the producer's timestamps or get the broker's."]
    "message.timestamp.type" = "CreateTime", OneOf(&["CreateTime", "LogAppendTime"]), Broker("log.message.timestamp.type");
    #[doc = "how large the part of a log that has not been compacted must be, of what could be, for a cleaning: from 0 to 1."]
    "min.cleanable.dirty.ratio" = "0.5", Ratio, Broker("log.cleaner.min.cleanable.ratio");
    #[doc = "how many milliseconds a record stays uncompacted at least."]
    "min.compaction.lag.ms" = "0", Long(0, i64::MAX), Broker("log.cleaner.min.compaction.lag.ms");
    #[doc = "how many replicas must be in sync for a write with acks=all to be accepted."]
    "min.insync.replicas" = "1", Int(1, i32::MAX), Broker("min.insync.replicas");
    #[doc = "how many bytes a partition's log may have before its oldest segments go; -1 for any number."]
    "retention.bytes" = "-1", Long(-1, i64::MAX), Broker("log.retention.bytes");
    #[doc = "how many milliseconds a record is kept before its segment may go; -1 for ever."]
    "retention.ms" = "604800000", Long(-1, i64::MAX), Broker("log.retention.ms");
    #[doc = "the size in bytes at which a new segment is begun."]
    "segment.bytes" = "1073741824", Int(14, i32::MAX), Broker("log.segment.bytes");
    #[doc = "the size in bytes that an index may grow to before a new segment is begun."]
    "segment.index.bytes" = "10485760", Int(4, i32::MAX), Broker("log.index.size.max.bytes");
    #[doc = "how many milliseconds earlier than segment.ms says a new segment may be begun, so that not all logs begin one at once."]
    "segment.jitter.ms" = "0", Long(0, i64::MAX), Broker("log.roll.jitter.ms");
    #[doc = "how many milliseconds of records a segment may span before a new one is begun."]
    "segment.ms" = "604800000", Long(1, i64::MAX), Broker("log.roll.ms");
    #[doc = "whether a replica that is not in sync may become leader when no other can, losing data."]
    "unclean.leader.election.enable" = "false", Bool, Broker("unclean.leader.election.enable");
}

configs! {
    /// The topic configs that accepted only their default.
    table FIXED_TOPIC;

    #[doc = "how many milliseconds a record may stay unflushed; always until another config or the system flushes it."]
    "flush.ms" = "9223372036854775807", Long(0, i64::MAX), Fixed;
    #[doc = "how many bytes of a tiered log stay on the broker's disk; -2 for retention.bytes. Logs are not tiered."]
    "local.retention.bytes" = "-2", Long(-2, i64::MAX), Fixed;
    #[doc = "how many milliseconds the segments of a tiered log stay on the broker's disk; -2 for retention.ms. Logs are not tiered."]
    "local.retention.ms" = "-2", Long(-2, i64::MAX), Fixed;
    #[doc = "whether a new segment's file gets its whole size at once."]
    "preallocate" = "false", Bool, Fixed;
    #[doc = "whether a tiered log is not copied any more (KIP-950). Logs are not tiered."]
    "remote.log.copy.disable" = "false", Bool, Fixed;
    #[doc = "whether what was copied goes when a log is not tiered any more (KIP-950). Logs are not tiered."]
    "remote.log.delete.on.disable" = "false", Bool, Fixed;
    #[doc = "whether the log is tiered (KIP-405)."]
    "remote.storage.enable" = "false", Bool, Fixed;
}

configs! {
    /// The broker configs that had an effect.
    table BROKER;

    #[doc = "whether everybody may do what no ACL is about, if there is an authorizer."]
    "allow.everyone.if.no.acl.found" = "false", Bool, ReadOnly;
    #[doc = "what decides who may do what: nothing, or the ACLs in the cluster's metadata."]
    "authorizer.class.name" = "", OneOf(&["", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"]), ReadOnly;
    #[doc = "whether asking for the metadata of an unknown topic may create it."]
    "auto.create.topics.enable" = "true", Bool, ReadOnly;
    #[doc = "whether the controller moves leaderships back to preferred replicas by itself."]
    "auto.leader.rebalance.enable" = "true", Bool, ReadOnly;
    #[doc = "how often a broker sends a heartbeat to the controller, in milliseconds."]
    "broker.heartbeat.interval.ms" = "2000", Int(1, i32::MAX), ReadOnly;
    #[doc = "how long a broker may be silent before the controller fences it, in milliseconds."]
    "broker.session.timeout.ms" = "9000", Int(1, i32::MAX), ReadOnly;
    #[doc = "the level of gzip, from 1 to 9, when a leader compresses anew (KIP-390); -1 for the codec's own."]
    "compression.gzip.level" = "-1", Int(-1, 9), Dynamic;
    #[doc = "the level of LZ4, from 1 to 17, when a leader compresses anew (KIP-390)."]
    "compression.lz4.level" = "9", Int(1, 17), Dynamic;
    #[doc = "the codec that batches are stored in: one that a leader compresses anew with if need be, or what the producer sent."]
    "compression.type" = "producer", OneOf(&["gzip", "lz4", "producer", "snappy", "uncompressed", "zstd"]), Dynamic;
    #[doc = "the level of Zstandard when a leader compresses anew (KIP-390)."]
    "compression.zstd.level" = "3", Int(-131072, 22), Dynamic;
    #[doc = "how long a client whose authentication failed waits for the answer, in milliseconds."]
    "connection.failed.authentication.delay.ms" = "100", Int(0, i32::MAX), ReadOnly;
    #[doc = "how long a SASL client may use a connection until it authenticates again (KIP-368), in milliseconds; 0 for ever."]
    "connections.max.reauth.ms" = "0", Long(0, i64::MAX), ReadOnly;
    #[doc = "whether SIGTERM makes a broker hand over its leaderships first."]
    "controlled.shutdown.enable" = "true", Bool, ReadOnly;
    #[doc = "how long the quorum's leader collects records before it writes them, in milliseconds."]
    "controller.quorum.append.linger.ms" = "25", Int(0, i32::MAX), ReadOnly;
    #[doc = "how long the last in line waits before it stands for election when the quorum's leader resigns, in milliseconds."]
    "controller.quorum.election.backoff.max.ms" = "1000", Int(0, i32::MAX), ReadOnly;
    #[doc = "how long a quorum election may take before a new one begins, in milliseconds."]
    "controller.quorum.election.timeout.ms" = "1000", Int(1, i32::MAX), ReadOnly;
    #[doc = "how long a quorum follower goes without a successful fetch before it stands for election, in milliseconds."]
    "controller.quorum.fetch.timeout.ms" = "2000", Int(1, i32::MAX), ReadOnly;
    #[doc = "how long a quorum request waits for its response, in milliseconds."]
    "controller.quorum.request.timeout.ms" = "2000", Int(0, i32::MAX), ReadOnly;
    #[doc = "how long a quorum member waits before it repeats a failed request, in milliseconds."]
    "controller.quorum.retry.backoff.ms" = "20", Int(0, i32::MAX), ReadOnly;
    #[doc = "over how many samples a client's mutations are counted (KIP-599)."]
    "controller.quota.window.num" = "11", Int(2, i32::MAX), ReadOnly;
    #[doc = "how long each sample of a client's mutations is, in seconds."]
    "controller.quota.window.size.seconds" = "1", Int(1, i32::MAX), ReadOnly;
    #[doc = "the replication factor of topics whose creator does not say."]
    "default.replication.factor" = "1", Int(1, 32767), ReadOnly;
    #[doc = "whether topics may be deleted."]
    "delete.topic.enable" = "true", Bool, ReadOnly;
    #[doc = "the most bytes that one fetch returns, whatever it asks for."]
    "fetch.max.bytes" = "57671680", Int(1024, i32::MAX), ReadOnly;
    #[doc = "how many bytes of throttled replicas a second this broker fetches as a follower that is not in sync (KIP-73)."]
    "follower.replication.throttled.rate" = "9223372036854775807", Long(0, i64::MAX), Dynamic;
    #[doc = "the assignors that KIP-848 groups may choose from; the first is the one of those that do not choose."]
    "group.consumer.assignors" = "uniform,range", ListOf(&["range", "uniform"]), ReadOnly;
    #[doc = "how often members of a KIP-848 group send heartbeats, in milliseconds."]
    "group.consumer.heartbeat.interval.ms" = "5000", Int(1, i32::MAX), ReadOnly;
    #[doc = "the largest that group.consumer.heartbeat.interval.ms may be, in milliseconds."]
    "group.consumer.max.heartbeat.interval.ms" = "15000", Int(1, i32::MAX), ReadOnly;
    #[doc = "the largest that group.consumer.session.timeout.ms may be, in milliseconds."]
    "group.consumer.max.session.timeout.ms" = "60000", Int(1, i32::MAX), ReadOnly;
    #[doc = "how many members a KIP-848 group may have."]
    "group.consumer.max.size" = "2147483647", Int(1, i32::MAX), ReadOnly;
    #[doc = "which groups change from the classic protocol to KIP-848's, and back, while they have members."]
    "group.consumer.migration.policy" = "bidirectional", OneOf(&["bidirectional", "disabled", "downgrade", "upgrade"]), ReadOnly;
    #[doc = "the smallest that group.consumer.heartbeat.interval.ms may be, in milliseconds."]
    "group.consumer.min.heartbeat.interval.ms" = "5000", Int(1, i32::MAX), ReadOnly;
    #[doc = "the smallest that group.consumer.session.timeout.ms may be, in milliseconds."]
    "group.consumer.min.session.timeout.ms" = "45000", Int(1, i32::MAX), ReadOnly;
    #[doc = "how long a member of a KIP-848 group may be silent before it is thrown out, in milliseconds."]
    "group.consumer.session.timeout.ms" = "45000", Int(1, i32::MAX), ReadOnly;
    #[doc = "how long the first rebalance of a new group waits for more members, in milliseconds."]
    "group.initial.rebalance.delay.ms" = "3000", Int(0, i32::MAX), ReadOnly;
    #[doc = "the longest session time-out that a member of a classic group may ask for, in milliseconds."]
    "group.max.session.timeout.ms" = "1800000", Int(0, i32::MAX), ReadOnly;
    #[doc = "how many members a classic group may have."]
    "group.max.size" = "2147483647", Int(1, i32::MAX), ReadOnly;
    #[doc = "the shortest session time-out that a member of a classic group may ask for, in milliseconds."]
    "group.min.session.timeout.ms" = "6000", Int(0, i32::MAX), ReadOnly;
    #[doc = "how often the controller looks for leaders that are not preferred, in seconds."]
    "leader.imbalance.check.interval.seconds" = "300", Long(1, i64::MAX), ReadOnly;
    #[doc = "how many bytes of throttled replicas a second this broker sends to followers that are not in sync (KIP-73)."]
    "leader.replication.throttled.rate" = "9223372036854775807", Long(0, i64::MAX), Dynamic;
    #[doc = "how often logs are looked at for whether to compact them, in milliseconds."]
    "log.cleaner.backoff.ms" = "15000", Long(1, i64::MAX), Dynamic;
    #[doc = "how many bytes of memory each cleaning of a log has for keys, 24 for each key; what does not fit is cleaned the next time. What is more than 2 GiB is not used."]
    "log.cleaner.dedupe.buffer.size" = "134217728", Long((1 << 20) + 1, i64::MAX), Dynamic;
    #[doc = "how many milliseconds a tombstone or a transaction's marker stays after the first cleaning that could have removed it."]
    "log.cleaner.delete.retention.ms" = "86400000", Long(0, i64::MAX), Dynamic;
    #[doc = "how full the memory for keys may get: from 0 to 1."]
    "log.cleaner.io.buffer.load.factor" = "0.9", Ratio, Dynamic;
    #[doc = "how many milliseconds a record may stay uncompacted in a compacted topic."]
    "log.cleaner.max.compaction.lag.ms" = "9223372036854775807", Long(1, i64::MAX), Dynamic;
    #[doc = "how large the part of a log that has not been compacted must be, of what could be, for a cleaning: from 0 to 1."]
    "log.cleaner.min.cleanable.ratio" = "0.5", Ratio, Dynamic;
    #[doc = "how many milliseconds a record stays uncompacted at least."]
    "log.cleaner.min.compaction.lag.ms" = "0", Long(0, i64::MAX), Dynamic;
    #[doc = "what becomes of old data: deleted as retention.ms and retention.bytes say, compacted, or both."]
    "log.cleanup.policy" = "delete", ListOf(&["compact", "delete"]), Dynamic;
    #[doc = "how long the controller may not hear of a log directory that has failed before the broker stops, in milliseconds."]
    "log.dir.failure.timeout.ms" = "30000", Long(1, i64::MAX), ReadOnly;
    #[doc = "the log directories (JBOD): all of the node's disk, or folders in it; the metadata log is in the first."]
    "log.dirs" = "/", LogDirs, ReadOnly;
    #[doc = "how many records may be appended before a log is flushed to the device."]
    "log.flush.interval.messages" = "9223372036854775807", Long(1, i64::MAX), Dynamic;
    #[doc = "how often recovery points are written down, in milliseconds."]
    "log.flush.offset.checkpoint.interval.ms" = "60000", Int(1, i32::MAX), ReadOnly;
    #[doc = "how many bytes of records lie between two entries of an offset index."]
    "log.index.interval.bytes" = "4096", Int(0, i32::MAX), Dynamic;
    #[doc = "the size in bytes that an index may grow to before a new segment is begun."]
    "log.index.size.max.bytes" = "10485760", Int(4, i32::MAX), Dynamic;
    #[doc = "how many milliseconds a record's timestamp may be ahead of the leader's clock (KIP-937)."]
    "log.message.timestamp.after.max.ms" = "3600000", Long(0, i64::MAX), Dynamic;
    #[doc = "how many milliseconds a record's timestamp may be behind the leader's clock (KIP-937)."]
    "log.message.timestamp.before.max.ms" = "9223372036854775807", Long(0, i64::MAX), Dynamic;
    #[doc = "whether records keep the producer's timestamps or get the broker's."]
    "log.message.timestamp.type" = "CreateTime", OneOf(&["CreateTime", "LogAppendTime"]), Dynamic;
    #[doc = "how many bytes a partition's log may have before its oldest segments go; -1 for any number."]
    "log.retention.bytes" = "-1", Long(-1, i64::MAX), Dynamic;
    #[doc = "how often old segments are looked for, in milliseconds."]
    "log.retention.check.interval.ms" = "300000", Long(1, i64::MAX), ReadOnly;
    #[doc = "how many milliseconds a record is kept before its segment may go; -1 for ever."]
    "log.retention.ms" = "604800000", Long(-1, i64::MAX), Dynamic;
    #[doc = "how many milliseconds earlier than segment.ms says a new segment may be begun, so that not all logs begin one at once."]
    "log.roll.jitter.ms" = "0", Long(0, i64::MAX), Dynamic;
    #[doc = "how many milliseconds of records a segment may span before a new one is begun."]
    "log.roll.ms" = "604800000", Long(1, i64::MAX), Dynamic;
    #[doc = "the size in bytes at which a new segment is begun."]
    "log.segment.bytes" = "1073741824", Int(14, i32::MAX), Dynamic;
    #[doc = "how many milliseconds a deleted segment's files stay, renamed, before they go."]
    "log.segment.delete.delay.ms" = "60000", Long(0, i64::MAX), Dynamic;
    #[doc = "how many connections a broker's real listener takes at once; others wait until one is closed."]
    "max.connections" = "2147483647", Int(0, i32::MAX), ReadOnly;
    #[doc = "how many connections from one address a broker's real listener takes at once; others are closed."]
    "max.connections.per.ip" = "2147483647", Int(0, i32::MAX), ReadOnly;
    #[doc = "how many fetch sessions a broker keeps."]
    "max.incremental.fetch.session.cache.slots" = "1000", Int(0, i32::MAX), ReadOnly;
    #[doc = "how many partitions one answer to DescribeTopicPartitions tells of at most (KIP-966)."]
    "max.request.partition.size.limit" = "2000", Int(1, i32::MAX), ReadOnly;
    #[doc = "the largest record batch, in bytes, that may be appended."]
    "message.max.bytes" = "1048588", Int(0, i32::MAX), Dynamic;
    #[doc = "how many bytes of metadata records are written before a new snapshot is; the log before the snapshot goes at once (Kafka keeps up to metadata.max.retention.bytes of both)."]
    "metadata.log.max.record.bytes.between.snapshots" = "20971520", Long(1, i64::MAX), ReadOnly;
    #[doc = "how long until a new metadata snapshot is written if there are new records, in milliseconds; 0 for never."]
    "metadata.log.max.snapshot.interval.ms" = "3600000", Long(0, i64::MAX), ReadOnly;
    #[doc = "the size in bytes at which the metadata log begins a new segment."]
    "metadata.log.segment.bytes" = "1073741824", Int(8388608, i32::MAX), ReadOnly;
    #[doc = "how often the active controller writes a NoOp record, in milliseconds; 0 for never."]
    "metadata.max.idle.interval.ms" = "500", Int(0, i32::MAX), ReadOnly;
    #[doc = "how many replicas must be in sync for a write with acks=all to be accepted."]
    "min.insync.replicas" = "1", Int(1, i32::MAX), Dynamic;
    #[doc = "the number of partitions of topics whose creator does not say."]
    "num.partitions" = "1", Int(1, i32::MAX), ReadOnly;
    #[doc = "how many bytes of metadata may go with a committed offset."]
    "offset.metadata.max.bytes" = "4096", Int(0, i32::MAX), ReadOnly;
    #[doc = "how long a group's coordinator waits until what it appended is committed, in milliseconds."]
    "offsets.commit.timeout.ms" = "5000", Int(1, i32::MAX), ReadOnly;
    #[doc = "how many bytes of __consumer_offsets are read at once when a broker begins to coordinate groups."]
    "offsets.load.buffer.size" = "5242880", Int(1, i32::MAX), ReadOnly;
    #[doc = "how often offsets that have expired are looked for, in milliseconds."]
    "offsets.retention.check.interval.ms" = "600000", Long(1, i64::MAX), ReadOnly;
    #[doc = "how long offsets are kept once their group is empty, or their topic is not subscribed to any more, in minutes."]
    "offsets.retention.minutes" = "10080", Int(1, i32::MAX), ReadOnly;
    #[doc = "the number of partitions that __consumer_offsets is created with."]
    "offsets.topic.num.partitions" = "50", Int(1, i32::MAX), ReadOnly;
    #[doc = "the replication factor that __consumer_offsets is created with."]
    "offsets.topic.replication.factor" = "3", Int(1, 32767), ReadOnly;
    #[doc = "the segment size in bytes that __consumer_offsets is created with."]
    "offsets.topic.segment.bytes" = "104857600", Int(14, i32::MAX), ReadOnly;
    #[doc = "how often producers that have expired are looked for, in milliseconds."]
    "producer.id.expiration.check.interval.ms" = "600000", Int(1, i32::MAX), ReadOnly;
    #[doc = "how long a partition's leader remembers a producer that writes nothing, in milliseconds."]
    "producer.id.expiration.ms" = "86400000", Int(1, i32::MAX), ReadOnly;
    #[doc = "over how many samples a client's use of its quotas is averaged."]
    "quota.window.num" = "11", Int(2, i32::MAX), ReadOnly;
    #[doc = "how long each sample of a client's use of its quotas is, in seconds."]
    "quota.window.size.seconds" = "1", Int(1, i32::MAX), ReadOnly;
    #[doc = "how long a follower pauses after a failed fetch, in milliseconds."]
    "replica.fetch.backoff.ms" = "1000", Int(0, i32::MAX), ReadOnly;
    #[doc = "how many bytes of one partition a follower fetches at once."]
    "replica.fetch.max.bytes" = "1048576", Int(0, i32::MAX), ReadOnly;
    #[doc = "how many bytes a leader collects before it answers a follower's fetch."]
    "replica.fetch.min.bytes" = "1", Int(0, i32::MAX), ReadOnly;
    #[doc = "how many bytes a follower fetches at once."]
    "replica.fetch.response.max.bytes" = "10485760", Int(0, i32::MAX), ReadOnly;
    #[doc = "how long a leader may hold a follower's fetch, in milliseconds."]
    "replica.fetch.wait.max.ms" = "500", Int(0, i32::MAX), ReadOnly;
    #[doc = "how often high watermarks are written down, in milliseconds."]
    "replica.high.watermark.checkpoint.interval.ms" = "5000", Int(1, i32::MAX), ReadOnly;
    #[doc = "how long a follower may lag before the leader takes it out of the ISR, in milliseconds."]
    "replica.lag.time.max.ms" = "30000", Long(1, i64::MAX), ReadOnly;
    #[doc = "who decides from which replica a consumer reads: nobody, so that all read from leaders; or the rack-aware selector (KIP-392)."]
    "replica.selector.class" = "", OneOf(&["", "org.apache.kafka.common.replica.LeaderSelector", "org.apache.kafka.common.replica.RackAwareReplicaSelector"]), ReadOnly;
    #[doc = "how long a follower waits for a leader's response, in milliseconds."]
    "replica.socket.timeout.ms" = "30000", Int(1, i32::MAX), ReadOnly;
    #[doc = "how long a broker waits for a response to its own requests, in milliseconds."]
    "request.timeout.ms" = "30000", Int(1, i32::MAX), ReadOnly;
    #[doc = "the SASL mechanisms that clients can log in with; if there are any, clients have to."]
    "sasl.enabled.mechanisms" = "", SubsetOf(&["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"]), ReadOnly;
    #[doc = "the largest request in bytes that a broker's real listener takes from a client that has not logged in, if it has to."]
    "sasl.server.max.receive.size" = "524288", Int(0, i32::MAX), ReadOnly;
    #[doc = "principals that may do everything, separated by semicolons, such as User:admin."]
    "super.users" = "", Users, ReadOnly;
    #[doc = "how often transactions that have timed out are looked for, in milliseconds."]
    "transaction.abort.timed.out.transaction.cleanup.interval.ms" = "10000", Int(1, i32::MAX), ReadOnly;
    #[doc = "the longest time-out that a transactional producer may ask for, in milliseconds."]
    "transaction.max.timeout.ms" = "900000", Int(1, i32::MAX), ReadOnly;
    #[doc = "whether a leader asks the coordinator if a partition belongs to a transaction before it appends the first record of one (KIP-890)."]
    "transaction.partition.verification.enable" = "true", Bool, ReadOnly;
    #[doc = "how often transactional ids that have expired are looked for, in milliseconds."]
    "transaction.remove.expired.transaction.cleanup.interval.ms" = "3600000", Int(1, i32::MAX), ReadOnly;
    #[doc = "how many bytes of __transaction_state are read at once when a broker begins to coordinate transactions."]
    "transaction.state.log.load.buffer.size" = "5242880", Int(1, i32::MAX), ReadOnly;
    #[doc = "the min.insync.replicas that __transaction_state is created with."]
    "transaction.state.log.min.isr" = "2", Int(1, i32::MAX), ReadOnly;
    #[doc = "the number of partitions that __transaction_state is created with."]
    "transaction.state.log.num.partitions" = "50", Int(1, i32::MAX), ReadOnly;
    #[doc = "the replication factor that __transaction_state is created with."]
    "transaction.state.log.replication.factor" = "3", Int(1, 32767), ReadOnly;
    #[doc = "the segment size in bytes that __transaction_state is created with."]
    "transaction.state.log.segment.bytes" = "104857600", Int(14, i32::MAX), ReadOnly;
    #[doc = "how long a transactional id is remembered that has no transaction, in milliseconds."]
    "transactional.id.expiration.ms" = "604800000", Int(1, i32::MAX), ReadOnly;
    #[doc = "whether a replica that is not in sync may become leader when no other can, losing data."]
    "unclean.leader.election.enable" = "false", Bool, Dynamic;
}

configs! {
    /// The broker configs that had no effect.
    table IGNORED_BROKER;

    #[doc = "how many threads do what may wait. A node has none."]
    "background.threads" = "10", Int(1, i32::MAX), Dynamic;
    #[doc = "how many bytes of memory compaction has to read and write with. A cleaning takes what it needs."]
    "log.cleaner.io.buffer.size" = "524288", Int(0, i32::MAX), Dynamic;
    #[doc = "how many bytes a second compaction reads and writes. A cleaning takes no time."]
    "log.cleaner.io.max.bytes.per.second" = "1.7976931348623157E308", Double, Dynamic;
    #[doc = "how many threads compact logs. A node has none."]
    "log.cleaner.threads" = "1", Int(0, i32::MAX), Dynamic;
    #[doc = "how many threads serve requests. A node has none."]
    "num.io.threads" = "8", Int(1, i32::MAX), Dynamic;
    #[doc = "how many threads read and write connections. A node has none."]
    "num.network.threads" = "3", Int(1, i32::MAX), Dynamic;
    #[doc = "how many threads load the logs of a directory. A node has none."]
    "num.recovery.threads.per.data.dir" = "2", Int(1, i32::MAX), Dynamic;
    #[doc = "how many threads fetch from each other broker. A node has none."]
    "num.replica.fetchers" = "1", Int(1, i32::MAX), Dynamic;
    #[doc = "where clients reach the broker, as the cluster names it."]
    "advertised.listeners" = "", Text, ReadOnly;
    #[doc = "the broker's id."]
    "broker.id" = "", Text, ReadOnly;
    #[doc = "the broker's rack."]
    "broker.rack" = "", Text, ReadOnly;
    #[doc = "the quorum's voters."]
    "controller.quorum.voters" = "", Text, ReadOnly;
    #[doc = "the listener that brokers use with each other."]
    "inter.broker.listener.name" = "PLAINTEXT", Text, ReadOnly;
    #[doc = "where the broker listens, as the cluster names it."]
    "listeners" = "", Text, ReadOnly;
    #[doc = "whether compacted topics are compacted."]
    "log.cleaner.enable" = "true", Bool, ReadOnly;
    #[doc = "whether a new segment's file gets its whole size at once."]
    "log.preallocate" = "false", Bool, ReadOnly;
    #[doc = "how many hours a record is kept; log.retention.ms says it."]
    "log.retention.hours" = "168", Int(-1, i32::MAX), ReadOnly;
    #[doc = "the node's id."]
    "node.id" = "", Text, ReadOnly;
    #[doc = "what the node is."]
    "process.roles" = "broker,controller", Text, ReadOnly;
    #[doc = "whether logs may be tiered (KIP-405)."]
    "remote.log.storage.system.enable" = "false", Bool, ReadOnly;
}

configs! {
    /// The group configs.
    table GROUP;

    #[doc = "how often members send heartbeats, in milliseconds."]
    "consumer.heartbeat.interval.ms" = "5000", Int(1, i32::MAX), Broker("group.consumer.heartbeat.interval.ms");
    #[doc = "how long a member may be silent before it is thrown out, in milliseconds."]
    "consumer.session.timeout.ms" = "45000", Int(1, i32::MAX), Broker("group.consumer.session.timeout.ms");
}
