//! Tests `--bootstrap` on clusters that are old, managed, throttled or guarded. A relay plays each of them;
//! `scripts/conformance/versions` and `restrictions` do the same with Apache Kafka.

use std::path::Path;
use std::process::Output;
use std::sync::atomic::{AtomicU32, Ordering};

use serde_json::Value;
use trial_wire::messages::create_topics_response::CreatableTopicResult;
use trial_wire::messages::delete_topics_response::DeletableTopicResult;
use trial_wire::messages::{CreateTopicsResponse, DeleteTopicsResponse};
use trial_wire::{ApiKey, ErrorCode, RequestKind, ResponseKind};

use crate::harness::{Cluster, bench, folder, text, trial_in};
use crate::relay::{old_broker, relay, relay_with};

const PIPELINE: &str = r#"
duration = "3s"
warmup = "1s"
settle = "60s"
# The fault is skipped, so the loss is not demanded.
fault = [{ at = "2s", power_off = "broker-1", for = "500ms" }]
expect = { violations = ["lost-write"] }
variants = { group_protocol = ["classic", "consumer"] }
cluster = { nodes = 1 }
topic = [
    { name = "orders", partitions = 1, replication_factor = 1, config = { "segment.bytes" = 2000000 } },
    { name = "invoices", partitions = 1, replication_factor = 1 },
]
workload = [
    { kind = "produce", topic = "orders", rate = "20/s" },
    { kind = "pipeline", from = "orders", to = "invoices", group = "billing" },
]
"#;

const LOAD: [&str; 13] = [
    "--json",
    "--rate",
    "200/s",
    "--partitions",
    "1",
    "--producers",
    "1",
    "--consumers",
    "1",
    "--duration",
    "2s",
    "--warmup",
    "1s",
];

/// The newest versions of Kafka 2.8 for the APIs that Trial's clients use.
const KAFKA_2_8: [(ApiKey, i16); 26] = [
    (ApiKey::Produce, 9),
    (ApiKey::Fetch, 12),
    (ApiKey::ListOffsets, 6),
    (ApiKey::Metadata, 11),
    (ApiKey::OffsetCommit, 8),
    (ApiKey::OffsetFetch, 7),
    (ApiKey::FindCoordinator, 3),
    (ApiKey::JoinGroup, 7),
    (ApiKey::Heartbeat, 4),
    (ApiKey::LeaveGroup, 4),
    (ApiKey::SyncGroup, 5),
    (ApiKey::DescribeGroups, 5),
    (ApiKey::ListGroups, 4),
    (ApiKey::ApiVersions, 3),
    (ApiKey::CreateTopics, 7),
    (ApiKey::DeleteTopics, 6),
    (ApiKey::InitProducerId, 4),
    (ApiKey::OffsetForLeaderEpoch, 4),
    (ApiKey::AddPartitionsToTxn, 3),
    (ApiKey::AddOffsetsToTxn, 3),
    (ApiKey::EndTxn, 3),
    (ApiKey::TxnOffsetCommit, 3),
    (ApiKey::DescribeConfigs, 4),
    (ApiKey::DescribeLogDirs, 2),
    (ApiKey::DeleteGroups, 2),
    (ApiKey::DescribeCluster, 0),
];

fn run(folder: &Path, address: &str, flags: &[&str]) -> Output {
    std::fs::write(folder.join("pipeline.toml"), PIPELINE).unwrap();
    trial_in(folder)
        .args(["run", "pipeline.toml", "--json", "--bootstrap", address])
        // The scenario has a power cut, which no remote cluster can have.
        .args(["--allow", "fault-skipped,not-judged,setting-ignored"])
        .args(flags)
        .output()
        .unwrap()
}

fn json(output: &Output) -> Value {
    serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{}", text(&output.stderr)))
}

#[track_caller]
fn assert_passes(output: &Output) -> Value {
    let record = json(output);
    assert_eq!(record["verdict"], "pass", "{record:#}");
    assert_eq!(record["pipelines"][0]["outputs"], record["pipelines"][0]["inputs"]);
    record
}

#[track_caller]
fn assert_refused(output: &Output, expected: &str) {
    let message = text(&output.stderr);
    assert_eq!(output.status.code(), Some(2), "{message}{}", text(&output.stdout));
    assert!(message.contains(expected), "{message}");
}

#[test]
fn a_pipeline_passes_on_old_brokers() {
    let folder = folder("old-brokers");
    let cluster = Cluster::single(&folder);

    // Kafka 3.1 offers the Fetch that needs topic ids even if its protocol version is too old to have them.
    let mut kafka_3_1 = KAFKA_2_8.to_vec();
    kafka_3_1[1] = (ApiKey::Fetch, 13);
    for (versions, release) in [(KAFKA_2_8.to_vec(), "Kafka 2.8 or newer"), (kafka_3_1, "Kafka 3.1 or newer")]
    {
        let record = assert_passes(&run(&folder, &old_broker(&cluster, versions), &[]));
        assert_eq!(record["guest"]["software"], release);
    }
    cluster.assert_empty("");
}

#[test]
fn what_a_cluster_lacks_is_said_before_the_run() {
    let folder = folder("lacking");
    let cluster = Cluster::single(&folder);

    // Kafka 3.7 offers the new protocol's API, but has it switched off.
    let preview = [&KAFKA_2_8[..], &[(ApiKey::ConsumerGroupHeartbeat, 0)]].concat();
    let output = run(&folder, &old_broker(&cluster, preview), &["--group-protocol", "consumer"]);
    assert_refused(&output, "cannot use group.protocol=consumer: it needs group.version=1");

    let without_transactions = KAFKA_2_8.into_iter().filter(|(api, _)| *api != ApiKey::EndTxn).collect();
    let output = run(&folder, &old_broker(&cluster, without_transactions), &[]);
    assert_refused(&output, "cannot use transactions: the cluster does not offer EndTxn");
    cluster.assert_empty("");

    std::fs::write(folder.join("small.toml"), "duration='6s'\ntopic=[]\ncluster.nodes=1\ncluster.config.'transaction.state.log.replication.factor'=3").unwrap();
    let small = Cluster::serve(&folder, &["small.toml"]);
    assert_refused(
        &run(&folder, &small.bootstrap, &[]),
        "transaction.state.log.replication.factor is 3 and only 1",
    );
}

#[test]
fn a_missing_right_is_bad_input_and_not_a_failure() {
    let folder = folder("rights");
    let cluster = Cluster::single(&folder);
    let refused = |edit: fn(&mut ResponseKind), expected: &str| {
        assert_refused(&run(&folder, &relay(&cluster, move |_, response| edit(response)), &[]), expected);
        cluster.assert_empty("");
    };

    refused(
        |response| {
            if let ResponseKind::EndTxn(end) = response {
                end.error_code = ErrorCode::TransactionalIdAuthorizationFailed.code();
            }
        },
        "billing-0: User:ANONYMOUS is not authorized; grant Write on this transactional id",
    );
    refused(
        |response| {
            if let ResponseKind::Heartbeat(beat) = response {
                beat.error_code = ErrorCode::GroupAuthorizationFailed.code();
            }
        },
        "cannot join the group trial-",
    );
    refused(
        |response| {
            if let ResponseKind::Metadata(metadata) = response {
                metadata.topics.iter_mut().for_each(|topic| topic.topic_authorized_operations &= !(1 << 4));
            }
        },
        "cannot write to the topic trial-",
    );
    // No probe shows this one, so the first client that meets it ends the run.
    refused(
        |response| {
            if let ResponseKind::InitProducerId(init) = response {
                init.error_code = ErrorCode::InvalidTransactionTimeout.code();
            }
        },
        "choose a transaction.timeout.ms of at most",
    );
}

/// Refuses a factor of one and small segments, as Confluent Cloud does.
fn policy(request: &RequestKind, _: i16) -> Option<ResponseKind> {
    let RequestKind::CreateTopics(create) = request else { return None };
    let is_allowed = create.topics.iter().all(|topic| {
        topic.replication_factor == -1
            && topic.configs.iter().all(|config| config.name.as_str() != "segment.bytes")
    });
    let refusals = create.topics.iter().map(|topic| {
        CreatableTopicResult::default()
            .with_name(topic.name.clone())
            .with_error_code(ErrorCode::PolicyViolation.code())
            .with_error_message(Some("not in this plan".into()))
    });
    (!is_allowed).then(|| CreateTopicsResponse::default().with_topics(refusals.collect()).into())
}

#[test]
fn a_managed_service_gets_its_own_defaults() {
    let folder = folder("managed");
    let cluster = Cluster::single(&folder);
    let managed = relay_with(&cluster, policy, |_, _| {});

    let skipped = assert_passes(&run(&folder, &managed, &[]))["guest"]["skipped"].to_string();
    assert!(skipped.contains("invoices: the cluster refuses the replication factor 1"), "{skipped}");
    assert!(
        skipped.contains("refuses segment.bytes=2000000, so its default applies (not in this plan)"),
        "{skipped}"
    );
    assert!(!skipped.contains("retention.ms"), "accepted configs stay: {skipped}");

    let output = bench(
        &folder,
        &[&LOAD[..], &["--bootstrap", &managed, "--topic-config", "segment.bytes=2000000"]].concat(),
    );
    assert!(json(&output)["notes"].to_string().contains("refuses segment.bytes=2000000"));

    let output =
        bench(&folder, &[&LOAD[..], &["--bootstrap", &managed, "--topic-config", "retension.ms=5"]].concat());
    assert_refused(&output, "retension.ms");
    cluster.assert_empty("");
}

#[test]
fn quotas_are_waited_out_and_named() {
    let folder = folder("quotas");
    let cluster = Cluster::single(&folder);

    // Every other change of topics exceeds `controller_mutation_rate`.
    let changes = AtomicU32::new(0);
    let exceeded = ErrorCode::ThrottlingQuotaExceeded.code();
    let refuse = move |request: &RequestKind, _| {
        let refusal: ResponseKind = match request {
            RequestKind::CreateTopics(create) => {
                let topic = CreatableTopicResult::default().with_name(create.topics[0].name.clone());
                CreateTopicsResponse::default()
                    .with_throttle_time_ms(200)
                    .with_topics(vec![topic.with_error_code(exceeded)])
                    .into()
            }
            RequestKind::DeleteTopics(delete) => {
                let topic = DeletableTopicResult::default().with_name(delete.topics[0].name.clone());
                DeleteTopicsResponse::default()
                    .with_throttle_time_ms(200)
                    .with_responses(vec![topic.with_error_code(exceeded)])
                    .into()
            }
            _ => return None,
        };
        changes.fetch_add(1, Ordering::Relaxed).is_multiple_of(2).then_some(refusal)
    };
    let throttled = relay_with(&cluster, refuse, |_, response| {
        if let ResponseKind::Produce(produce) = response {
            produce.throttle_time_ms = 900;
        }
    });

    let record = json(&bench(&folder, &[&LOAD[..], &["--bootstrap", &throttled]].concat()));
    assert!(
        record["answer"].to_string().contains("The limit is a quota (producer_byte_rate"),
        "{}",
        record["answer"]
    );
    assert_eq!(record["runs"][0]["throttled"]["produce_ns"], 900_000_000);
    cluster.assert_empty("");
}
