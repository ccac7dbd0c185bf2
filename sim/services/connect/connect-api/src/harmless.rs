//! The settings that Trial may leave out without a reservation, because they do not decide what is delivered.
//!
//! Any other setting gets one, so a gap in these lists never hides a loss.

use crate::Properties;

// An entry is a name, with `*` for any start or end. With `=VALUE`, only that value is harmless.
const LOGINS: &str = "*.user *.username *password *ssl.* database.ssl* *sasl.* *security.* *basic.auth.* \
    *bearer.auth.* jdbc.credentials.* config.providers* config.action.reload inter.worker.* \
    *.allowPublicKeyRetrieval *.access.key *.access.key.id *.private.key *.passphrase *.secret *.secret.key";

const PLACES: &str = "*bootstrap.servers *.schema.registry.url *listeners* rest.* access.control.* response.http.* \
    client.* plugin.* database.port database.dbname database.server.id* database.protocol database.jdbc.driver \
    dialect.name publication.name schema.history.internal.* database.history* \
    schema.history.internal=io.debezium.storage.kafka.history.KafkaSchemaHistory";

const MONITORING: &str =
    "metric* custom.metric.tags log4j.* openlineage.* topic.tracking.* trim.sensitive.log";

const TUNING: &str = "batch.size max.queue.size* max.buffer.size poll.linger.ms *.fetch.size *.buffer.bytes \
    *.cache.size *.cache.config snapshot.max.threads snapshot.lock* incremental.snapshot.chunk.size \
    status.update.interval.ms table.poll.interval.ms connection.pool.* hibernate.c3p0.* database.tcpKeepAlive \
    reconnect.backoff.* retry.backoff.* request.timeout.ms metadata.max.age.ms connections.max.idle.ms \
    socket.connection.*";

/// They concern column types, names and statements that no simulated table has.
const FORMS: &str = "decimal.handling.mode binary.handling.mode hstore.handling.mode interval.handling.mode \
    bigint.unsigned.handling.mode include.unknown.datatypes numeric.* *.adjustment.mode *quote.* \
    validate.non.null truncate.enabled";

/// A distributed worker of Kafka's ignores these too, such as the keys that people use for comments.
/// `JsonConverter` is alone in reading `schemas.enable`.
const IDLE: &str = "internal.key.converter* internal.value.converter* *.converter.schemas.enable _* //* #* \
    comment* database.server.name";

/// Trial always acts as these values say.
const GIVEN: &str = "db.timezone=UTC use.time.zone=UTC database.time_zone=UTC *.connectionTimeZone=UTC \
    table.types=TABLE provide.transaction.metadata=false include.schema.changes=false include.query=false \
    use.reduction.buffer=false topic.delimiter=. *.failure.handling.mode=fail *.encoding=UTF-8 \
    publication.autocreate.mode=all_tables publication.autocreate.mode=filtered connect.keep.alive=true \
    transaction.isolation.mode=DEFAULT transaction.isolation.mode=READ_COMMITTED \
    timestamp.granularity=connect_logical";

/// Returns true if a run without the setting `name` of `config` shows as much as one that obeys it.
pub fn is_harmless(name: &str, config: &Properties) -> bool {
    let value = config.get(name).map_or("", |value| value.trim());
    let lists = [LOGINS, PLACES, MONITORING, TUNING, FORMS, IDLE, GIVEN];
    let is_listed = lists.iter().flat_map(|list| list.split_whitespace()).any(|entry| {
        let (pattern, wanted) = entry.split_once('=').unwrap_or((entry, value));
        matches(pattern, name) && wanted.eq_ignore_ascii_case(value)
    });

    // These names end with a table's, which may well be `user`.
    let is_of_table = name.starts_with("snapshot.select.");
    (is_listed && !is_of_table) || value.is_empty() || has_no_owner(name, config)
}

fn matches(pattern: &str, name: &str) -> bool {
    let text = pattern.trim_matches('*');
    match (pattern.starts_with('*'), pattern.ends_with('*')) {
        (true, true) => name.contains(text),
        (true, false) => name.ends_with(text),
        (false, true) => name.starts_with(text),
        (false, false) => name == text,
    }
}

/// Returns true for a setting of a transform or predicate that is not listed. Connect ignores those too.
fn has_no_owner(name: &str, config: &Properties) -> bool {
    let Some((list @ ("transforms" | "predicates"), rest)) = name.split_once('.') else { return false };
    let mut aliases = config.get(list).into_iter().flat_map(|aliases| aliases.split(','));
    !aliases.any(|alias| rest.strip_prefix(alias.trim()).is_some_and(|rest| rest.starts_with('.')))
}
