//! The names of the services, for a program that lacks their code.

use trial_run_record::QueryFigures;
use trial_scenarios::Services;
use trial_service_api::secret::Script;
use trial_service_api::{Manifest, ServiceKind, uses_tiered_storage};

/// Returns a stand-in for each service, in their order. A test in `trial_parts` compares them with the real ones.
pub fn stand_ins() -> Services {
    let plain = Manifest::new;
    let of_kind = |table, plural, kind| Manifest { kind, ..plain(table, plural) };
    let sql = Script { field: "sql", mask: |_, _, _| trial_slot::missing(Services::PART) };
    let tiered = ServiceKind::Implied { is_needed: uses_tiered_storage };

    Services::default()
        .with_stand_in(
            Manifest { script: Some(sql), ..plain("query", QueryFigures::KEY) },
            &["query-result", "store-changelog", "standby-store", "final-window"],
        )
        .with_stand_in(
            of_kind("registry", "registry", ServiceKind::SchemaRegistry),
            &["schema-id", "lost-schema", "unreadable-record"],
        )
        .with_stand_in(plain("rest", "rest"), &["rest-skip"])
        .with_stand_in(plain("ksql", "ksql"), &["lost-definition"])
        .with_stand_in(plain("connect_files", "connect_files"), &[])
        .with_stand_in(of_kind("connector", "connectors", ServiceKind::Jobs { workers: "connect" }), &[])
        .with_stand_in(plain("connect", "connect"), &["failed-task"])
        .with_stand_in(plain("table", "tables"), &["missed-row", "duplicate-row", "wrong-copy"])
        .with_stand_in(
            Manifest { in_every_cluster: true, ..plain("mirror", "mirrors") },
            &["mirror-gap", "mirror-offset", "mirror-aborted", "mirror-duplicate", "mirror-order"],
        )
        .with_stand_in(plain("directory", "directory"), &[])
        .with_stand_in(plain("failover", "failovers"), &["failover-skip", "move-order"])
        .with_stand_in(
            of_kind("object_store", "object_store", tiered),
            &["local-deletion", "remote-deletion", "remote-copy"],
        )
}
