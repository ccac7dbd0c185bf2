//! Tests that a reader of a compacted topic fails if it keeps a deleted key, and only then.

use crate::promise::Design;

/// Keys come and go for 16 s. After that, one key keeps the cleaner at work.
const TABLE: &str = r#"
duration = "40s"
cluster = { nodes = 1, config = { "log.cleaner.backoff.ms" = 1000, "offsets.topic.num.partitions" = 1, "offsets.topic.replication.factor" = 1, "transaction.state.log.num.partitions" = 1, "transaction.state.log.replication.factor" = 1, "transaction.state.log.min.isr" = 1, "group.initial.rebalance.delay.ms" = 0 } }
topic = [
  { name = "users", partitions = 1, replication_factor = 1, config = { "cleanup.policy" = "compact", "delete.retention.ms" = 1000, "segment.ms" = 1000, "min.cleanable.dirty.ratio" = 0.0 } },
  { name = "out", partitions = 1, replication_factor = 1 },
]
[[workload]]
kind = "produce"
topic = "users"
rate = "2/s"
records = { key = "id", fields = [{ name = "id", range = [0, 0], prefix = "u" }, { name = "n", sequence = 1 }] }
[[workload]]
kind = "produce"
topic = "users"
rate = "20/s"
stop = "16s"
records = { key = "id", tombstone_percent = 30, fields = [{ name = "id", range = [1, 40], prefix = "u" }, { name = "n", sequence = 1 }] }
"#;
const READER: &str =
    "[[workload]]\nkind = 'consume'\ntopic = 'users'\nconfig.auto.offset.reset = 'earliest'\n";
const GROUP: &str = "group = 'cache'\n";
const RUN: &str = "run s.toml --no-reruns";
const MISSED: &str = "deletions in users";

fn away(fault: &str, host: &str) -> String {
    format!("[[fault]]\nat = '12s'\n{fault} = '{host}'\nfor = '23s'\n")
}

/// Checks that the reader fails with and without a promise, and passes once tombstones stay for long enough.
#[track_caller]
fn misses_deletions(name: &str, reader: &str, fault: &str) {
    let design = Design::new(&format!("deletions-{name}"), &[TABLE, reader, fault]);
    design.expect(RUN, 1, &[MISSED, "delete.retention.ms=1000"]);
    design.expect(&format!("{RUN} --promise at-least-once"), 1, &[MISSED, "no record is lost on the way"]);
    design.expect(&format!("{RUN} --set topic.users.delete.retention.ms=60000"), 0, &[]);
}

#[test]
fn a_group_that_keeps_a_deleted_key_fails_unless_the_loss_is_accepted() {
    let design = Design::new("deletions-group", &[TABLE, READER, GROUP, &away("kill", "consume-0")]);
    let fix = "delete.retention.ms=86400000";
    design.expect("run s.toml --jobs 1", 1, &[MISSED, fix]);
    design.expect("run s.toml --jobs 1 --promise exactly-once", 1, &[MISSED, fix]);
    design.expect(&format!("{RUN} --set expect.lost_max=1"), 1, &[MISSED]);

    for way_out in ["--set expect.lost_max=40", "--set expect.allow=lost-records", "--promise at-most-once"] {
        design.expect(&format!("{RUN} {way_out}"), 0, &[MISSED]);
    }
}

#[test]
fn a_reader_without_the_old_value_or_with_a_newer_one_has_lost_nothing() {
    let promised = format!("{RUN} --promise at-least-once");
    Design::new("deletions-late", &[TABLE, READER, GROUP, "start = '35s'\n"]).expect(
        &format!("{promised} --survive none"),
        0,
        &[],
    );
    Design::new("deletions-anew", &[TABLE, READER, &away("kill", "consume-0")]).expect(&promised, 0, &[]);

    let rewriter = "[[workload]]\nkind = 'produce'\ntopic = 'users'\nrate = '200/s'\nstart = '37s'\n\
        records = { key = 'id', fields = [{ name = 'id', range = [1, 40], prefix = 'u' }, { name = 'n', sequence = 1 }] }\n";
    let parts = [TABLE, READER, GROUP, rewriter, &away("kill", "consume-0")];
    Design::new("deletions-rewritten", &parts).expect(&promised, 0, &[]);
}

#[test]
fn a_reader_without_a_group_misses_deletions_while_it_stands_still() {
    misses_deletions("alone", READER, &away("pause", "consume-0"));
}

#[test]
fn a_pipeline_misses_deletions() {
    let pipeline = "[[workload]]\nkind = 'pipeline'\nfrom = 'users'\nto = 'out'\ngroup = 'g'\n";
    misses_deletions("pipeline", pipeline, &away("kill", "pipeline-0"));
}

#[test]
fn a_query_misses_deletions_in_a_table_but_not_in_a_stream() {
    let query = |kind: &str, key: &str| {
        format!(
            "[[query]]\nsql = \"CREATE {kind} users (id STRING {key}, n BIGINT) WITH (KAFKA_TOPIC='users', VALUE_FORMAT='JSON'); \
             CREATE {kind} copies WITH (KAFKA_TOPIC='out') AS SELECT * FROM users EMIT CHANGES;\"\n\
             config = {{ 'commit.interval.ms' = 500 }}\n"
        )
    };
    let fault = away("kill", "query-0");
    misses_deletions("table", &query("TABLE", "PRIMARY KEY"), &fault);
    Design::new("deletions-stream", &[TABLE, &query("STREAM", "KEY"), &fault]).expect(RUN, 0, &[]);
}

#[test]
fn a_client_of_the_rest_proxy_misses_deletions() {
    let rest = "[rest]\nclients = 1\ntopic = 'users'\nconsumer = { 'auto.offset.reset' = 'earliest' }\n";
    misses_deletions("rest", rest, &away("pause", "rest-0"));
}

#[test]
fn a_mirror_misses_deletions() {
    let table = TABLE
        .replace("cluster = { nodes = 1,", "cluster = [{ name = 'B', nodes = 3 }, { name = 'A', nodes = 3,")
        .replace("delay.ms\" = 0 } }", "delay.ms\" = 0 } }]")
        .replace("{ name = \"users\"", "{ cluster = 'A', name = \"users\"")
        .replace("{ name = \"out\"", "{ cluster = 'A', name = \"out\"")
        .replace("kind = \"produce\"", "kind = \"produce\"\ncluster = 'A'");
    let mirror = "[[mirror]]\nfrom = 'A'\nto = 'B'\nconfig = { topics = 'users' }\n";
    let design = Design::new("deletions-mirror", &[&table, mirror, &away("pause", "b-mirror-a-0")]);

    design.expect(RUN, 1, &[MISSED, "delete.retention.ms=1000"]);
    design.expect(&format!("{RUN} --promise at-least-once"), 1, &[MISSED]);
    design.expect(&format!("{RUN} --set topic.users.delete.retention.ms=60000"), 0, &[]);
}

const SINK: &str = r#"
[registry]
[connect]
workers = 1
[[table]]
name = "unused"
key = "id"
inserts = "1/s"
[[connector]]
name = "sink"
[connector.config]
"connector.class" = "io.debezium.connector.jdbc.JdbcSinkConnector"
"connection.url" = "jdbc:postgresql://warehouse/warehouse"
topics = "users"
"insert.mode" = "upsert"
"primary.key.mode" = "record_key"
"primary.key.fields" = "id"
"delete.enabled" = true
"schema.evolution" = "basic"
"key.converter" = "io.confluent.connect.avro.AvroConverter"
"key.converter.schema.registry.url" = "http://registry-0:8081"
"value.converter" = "io.confluent.connect.avro.AvroConverter"
"value.converter.schema.registry.url" = "http://registry-0:8081"
"#;

#[test]
fn a_sink_that_deletes_rows_misses_deletions() {
    let table = TABLE.replace("records = {", "records = { key_format = 'avro', format = 'avro',");
    let design = Design::new("deletions-sink", &[&table, SINK, &away("kill", "connect-0")]);

    design.expect(RUN, 1, &["sink missed", MISSED]);
    design.expect(&format!("{RUN} --set delete.retention.ms=600000"), 0, &[]);
}

#[test]
fn a_campaign_deletes_keys_to_find_a_short_retention_of_tombstones() {
    let design = r#"
        promise = "at-least-once"
        survive = "none"
        duration = "15s"
        cluster = { nodes = 1, config = { "offsets.topic.num.partitions" = 1, "offsets.topic.replication.factor" = 1 } }
        topic = [{ name = "users", partitions = 3, replication_factor = 1, config = { "cleanup.policy" = "compact" } }]
        [[workload]]
        kind = "produce"
        topic = "users"
        rate = "10/s"
        keys = 3
    "#;
    let campaign = "campaign s.toml --fresh --no-shrink --no-reruns --jobs 1 --report c --seeds 20";
    for (name, group) in [("group", GROUP), ("alone", "")] {
        let design = Design::new(&format!("deletions-campaign-{name}"), &[design, READER, group]);
        let short = format!("{campaign} --set topic.users.delete.retention.ms=60000");

        design.expect(campaign, 0, &[]);
        design.expect(&short, 1, &[MISSED, "delete.retention.ms"]);
        design.expect(&format!("{short} --set workload.1.tombstone_percent=0"), 0, &[]);
    }
}
