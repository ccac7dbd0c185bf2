//! Holds the core's stand-ins to the real services.

use std::panic::{AssertUnwindSafe, catch_unwind};

use trial_runner::built_in::stand_ins;
use trial_scenarios::{Services, Setting};
use trial_service_api::{Manifest, ServiceKind};

use super::all;

const PLAIN: &str = r#"
duration = "10s"
cluster = { nodes = 3 }
topic = [{ name = "orders", partitions = 1, replication_factor = 3 }]
workload = [{ kind = "produce", topic = "orders", rate = "10/s" }]
"#;

/// Reads [`PLAIN`] with more lines and settings. Returns what a user would see of it.
fn read(services: &Services, more: &str, settings: &[&str]) -> Result<String, String> {
    let scenario = services.read("f.toml", &format!("{PLAIN}{more}")).map_err(|error| error.to_string())?;
    let settings: Vec<Setting> = settings.iter().map(|setting| setting.parse().unwrap()).collect();
    let scenario = scenario.with_settings(&settings).map_err(|error| error.to_string())?;
    Ok(format!("{}{:?}", scenario.masked_text(&scenario.mask()), scenario.checked_properties()))
}

fn asks_for_services<T>(work: impl FnOnce() -> T) -> bool {
    let Err(panic) = catch_unwind(AssertUnwindSafe(work)) else { return false };
    panic.downcast_ref::<String>().is_some_and(|message| message.starts_with("this needs services"))
}

#[test]
fn the_stand_ins_have_the_names_of_the_services() {
    let names = |service: Manifest| {
        let kind = match service.kind {
            ServiceKind::Implied { .. } => "Implied".to_owned(),
            other => format!("{other:?}"),
        };
        let script = service.script.map(|script| script.field);
        (service.table, service.plural, kind, service.in_every_cluster, script)
    };

    assert_eq!(
        Vec::from_iter(stand_ins().manifests().map(names)),
        Vec::from_iter(all().manifests().map(names))
    );
    assert_eq!(stand_ins().property_names(), all().property_names());
}

#[test]
fn a_file_without_services_reads_the_same_with_stand_ins() {
    let cases: [(&str, &[&str], bool); 10] = [
        ("", &[], true),
        ("", &["acks=1", "topic.partitions=2"], true),
        ("[expect]\ncheckers = ['lost-write']", &[], true),
        ("[[querry]]\nsql = ''", &[], false),
        ("[nonsense]", &[], false),
        ("[expect]\nmirors = []", &[], false),
        ("[expect]\ncheckers = ['miror-gap']", &[], false),
        ("", &["registry.instances=2"], false),
        ("", &["tasks.max=2"], false),
        ("", &["expect.nonsense=1"], false),
    ];

    for (more, settings, is_valid) in cases {
        let whole = read(&all(), more, settings);
        assert_eq!(whole.is_ok(), is_valid, "{more} {settings:?}: {whole:?}");
        assert_eq!(read(&stand_ins(), more, settings), whole);
    }
}

#[test]
fn any_use_of_a_service_asks_for_it() {
    let asks = |more: &str, settings: &[&str]| asks_for_services(|| read(&stand_ins(), more, settings));

    for Manifest { table, plural, properties, .. } in all().manifests() {
        assert!(asks(&format!("[{table}]"), &[]), "{table}");
        assert!(asks(&format!("[[{}]]", table.to_uppercase()), &[]), "{table}");
        assert!(asks(&format!("[[expect.{plural}]]"), &[]), "{plural}");
        for name in properties.iter().map(|info| info.name()) {
            assert!(asks(&format!("[expect]\ncheckers = ['{name}']"), &[]), "{name}");
        }
    }

    assert!(asks("", &["expect.violations=['mirror-gap']"]));
    assert!(asks("", &["topic.remote.storage.enable=true"]));
    assert!(asks("", &["remote.log.storage.system.enable=true"]));
    assert!(asks_for_services(|| stand_ins().properties()));
    assert!(asks_for_services(|| stand_ins().with_ports()));
}
