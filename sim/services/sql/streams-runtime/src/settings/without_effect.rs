//! Settings of Kafka Streams and of a ksqlDB server that Trial accepts and does not obey.
//!
//! Of a ksqlDB server's properties, only these take effect: `ksql.output.topic.name.prefix`,
//! `ksql.persistence.default.format.key` and `.value`, `ksql.persistence.wrap.single.values`,
//! `ksql.functions.collect_list.limit` and `ksql.functions.collect_set.limit`.

/// Names, in standard spelling. One that ends in a dot stands for all that start with it.
const OF_STREAMS: &str = "
    application.id application.server built.in.metrics.version default.dsl.store default.key.serde default.value.serde
    dsl.store.suppliers.class log.summary.interval.ms num.stream.threads poll.ms rack.aware.assignment.
    rocksdb.config.setter shutdown.timeout.ms state.dir topology.optimization upgrade.from
    windowstore.changelog.additional.retention.ms";

/// The names of a server that do not start with `ksql.`.
const OF_SERVER: &str = "
    access.control.allow. authentication.method authentication.realm authentication.roles authentication.skip.paths
    confluent.metadata. confluent.monitoring. confluent.support. confluent.telemetry. host.name listeners
    listeners.proxy.protocol query.stream.disconnect.check ssl.client.auth ssl.client.authentication
    ssl.keystore.reload ssl.keystore.watch.location";

/// The names after `ksql.`. The last are variables of its container image.
const OF_KSQL: &str = "
    access.validator.enable admin.request.retry.timeout.ms advertised.listener assert. authentication.plugin.class
    authorization.cache. cast.strings.preserve.nulls client.ip.port.configuration.enabled connect.
    create.or.replace.enabled create.topic.inherit.source.replicas.enabled deployment.type endpoint. error.classifier.
    extension.dir fetch.remote.hosts.max.timeout.seconds functions..global.. headers.columns.enabled
    healthcheck.interval.ms heartbeat. hidden.topics idle.connection.timeout.seconds insert.into.values.enabled internal.
    json.sr.converter.deserializer.enabled kafka.client.additional.config.prefixes lag.reporting. lambdas.enabled
    local.commands.location logging. max.push.queries metastore.backup.location metrics. nested.error.set.null
    new.query.planner.enabled persistent.prefix properties.overrides. proxy.protocol.local.mode.enabled
    pull.queries.enable queries.file query.cleanup.shutdown.timeout.ms query.error.max.queue.size query.persistent.
    query.pull.cancel.on.disconnect.enabled query.pull.consistency.token.enabled query.pull.coordinator.queue.capacity
    query.pull.forwarding.timeout.ms query.pull.interpreter.enabled query.pull.limit.clause.enabled query.pull.max.
    query.pull.metrics.enabled query.pull.range.scan.enabled query.pull.router. query.pull.stream.enabled
    query.pull.table.scan.enabled query.pull.thread.pool.size query.push.v2. query.retry.backoff.
    query.status.running.threshold.seconds query.transient.max.bytes.buffering.total queryanonymizer. readonly.topics
    resource.extension.class rowpartition.rowoffset.enabled runtime.feature.shared.enabled schema.registry.
    security.extension.class server. service.id shared.runtimes.count sink.partitions sink.replicas
    sink.window.change.log.additional.retention source.table.materialization.enabled ssl.keystore.alias.
    suppress.buffer.size.bytes suppress.enabled timestamp.throw.on.invalid transient. udf. udfs.enabled
    variable.substitution.enable verticle.instances websocket.connection.max.timeout.ms worker.pool.size
    config.dir heap.opts jmx.opts jvm.performance.opts log4j. opts";

/// Those of the names above that can change a query's results, each with the value that describes what Trial does.
const DECIDING: [(&str, &str); 20] = [
    ("ksql.cast.strings.preserve.nulls", "true"),
    ("ksql.headers.columns.enabled", "true"),
    ("ksql.insert.into.values.enabled", "true"),
    ("ksql.json.sr.converter.deserializer.enabled", "true"),
    ("ksql.lambdas.enabled", "true"),
    ("ksql.nested.error.set.null", "true"),
    ("ksql.pull.queries.enable", "true"),
    ("ksql.queries.file", ""),
    ("ksql.query.pull.max.allowed.offset.lag", "9223372036854775807"),
    ("ksql.query.pull.max.qps", "2147483647"),
    ("ksql.query.pull.table.scan.enabled", "true"),
    ("ksql.rowpartition.rowoffset.enabled", "true"),
    ("ksql.sink.partitions", ""),
    ("ksql.sink.replicas", ""),
    ("ksql.sink.window.change.log.additional.retention", "1000000"),
    ("ksql.source.table.materialization.enabled", "true"),
    ("ksql.suppress.buffer.size.bytes", "-1"),
    ("ksql.suppress.enabled", "true"),
    ("ksql.timestamp.throw.on.invalid", "false"),
    ("windowstore.changelog.additional.retention.ms", "86400000"),
];

/// Returns true if ignoring this value can change a query's results.
pub fn decides_results(name: &str, value: &str) -> bool {
    DECIDING.iter().any(|(known, usual)| *known == name && !value.trim().eq_ignore_ascii_case(usual))
}

fn lists(list: &str, name: &str) -> bool {
    list.split_whitespace().any(|known| known == name || (known.ends_with('.') && name.starts_with(known)))
}

/// Returns true for such a name that no broker or client has.
pub fn is_of_queries(name: &str) -> bool {
    lists(OF_STREAMS, name) || name.strip_prefix("ksql.").is_some_and(|name| lists(OF_KSQL, name))
}

pub fn contains(name: &str) -> bool {
    is_of_queries(name) || lists(OF_SERVER, name)
}

/// Lists the whole names, for suggestions.
pub fn names() -> impl Iterator<Item = String> {
    let plain = [OF_STREAMS, OF_SERVER].into_iter().flat_map(str::split_whitespace).map(str::to_owned);
    plain
        .chain(OF_KSQL.split_whitespace().map(|name| format!("ksql.{name}")))
        .filter(|name| !name.ends_with('.'))
}
