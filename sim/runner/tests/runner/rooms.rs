//! Holds the order of the rooms, the edge of the core, and the frozen parts as leaves, from the crates' manifests.

use std::path::{Path, PathBuf};

use toml::{Table, Value};
use trial_sorted::SortedSet;

/// The rooms of the core, from the bottom. A crate belongs to the longest folder that its path starts with, and
/// imports only from its own room and from those below. Tests may import upward.
const CORE: &[&[&str]] = &[
    &["sim/base"],
    &["sim/kafka"],
    &["reports/run-record", "reports/histogram"],
    &["sim/engines"],
    &["sim/load", "sim/judges/checkers"],
    &["scenarios"],
    &["sim/judges"],
    &["sim/runner"],
    &["reports"],
    &["sim/runner/campaign", "sim/runner/share-link", "bench"],
    &["sim/commands"],
];

/// The rooms beside the core, from the bottom. All of them stand above [`CORE`].
const BESIDE: &[&[&str]] = &[
    &["sim/services/java", "sim/services/schema-formats", "sim/services/registry-client"],
    &["sim/services/kit"],
    &["sim/services"],
    &["sim/real"],
    &["sim/contracts", "sim/operations", "sim/unit-test-rig"],
    &["reports/size"],
    &["sim/apps", "sim/sql-shell", "bench/real", "bench/rabbitmq", "bench/sizing"],
    &["sim/import/inputs", "sim/import/shell"],
    &["sim/import/logs"],
    &["sim/import/cluster", "sim/import/metrics"],
    &["sim/import/diagnosis"],
    &["sim/cli/parts"],
    &["sim/cli"],
];

/// The folders of the crates that get no new features.
const FROZEN: &[&str] = &[
    "sim/services/sql",
    "sim/services/schemas",
    "sim/services/connect/database-connectors",
    "sim/sql-shell",
    "sim/contracts",
    "bench/rabbitmq",
];

/// The folders of the crates that put a whole program together.
const TOPS: &[&str] = &["sim/cli"];

/// A service sees its surroundings only through `ScenarioView` and `RunView`, so it imports only from these.
const OPEN_TO_SERVICES: &[&str] =
    &["sim/base", "sim/kafka", "reports/run-record", "reports/histogram", "sim/load", "sim/services"];

/// The lists of a manifest that a crate is built with.
const BUILT_WITH: &[&str] = &["dependencies", "build-dependencies"];
const TESTED_WITH: &[&str] = &["dependencies", "build-dependencies", "dev-dependencies"];

#[test]
fn crates_import_only_downward() {
    assert_no_import(BUILT_WITH, |from, to| level(to) > level(from));
}

#[test]
fn the_core_reaches_nothing_beside_it_even_in_tests() {
    let is_core = |path: &str| level(path) < CORE.len();
    assert_no_import(TESTED_WITH, |from, to| is_core(from) && !is_core(to));
}

#[test]
fn only_the_tops_name_a_frozen_crate() {
    assert_no_import(TESTED_WITH, |from, to| is_in(to, FROZEN) && !is_in(from, FROZEN) && !is_in(from, TOPS));
}

#[test]
fn a_service_knows_no_engine_scenario_or_judge() {
    let is_service = |path: &str| is_in(path, &["sim/services", "sim/load"]);
    assert_no_import(BUILT_WITH, |from, to| is_service(from) && !is_in(to, OPEN_TO_SERVICES));
}

/// A misspelt folder would switch its rule off.
#[test]
fn every_folder_in_these_lists_has_a_crate() {
    let members = members();
    let folders = CORE.iter().chain(BESIDE).chain([&FROZEN, &TOPS, &OPEN_TO_SERVICES]).copied().flatten();
    let empty = folders.copied().filter(|folder| !members.iter().any(|path| is_in(path, &[folder])));
    assert_eq!(Vec::from_iter(empty), [""; 0]);
}

/// Fails if `is_wrong` holds for the folder of a crate and that of one in its `lists`.
#[track_caller]
fn assert_no_import(lists: &[&str], is_wrong: impl Fn(&str, &str) -> bool) {
    let mut wrong = Vec::new();
    for path in members().iter() {
        for imported in imports(path, lists) {
            if is_wrong(path, &imported) {
                wrong.push(format!("{path} imports {imported}"));
            }
        }
    }
    assert_eq!(wrong, [""; 0]);
}

fn is_in(path: &str, folders: &[&str]) -> bool {
    folders.iter().any(|folder| Path::new(path).starts_with(folder))
}

fn level(path: &str) -> usize {
    let room = |folder: &Path| {
        CORE.iter().chain(BESIDE).position(|room| room.iter().any(|it| Path::new(it) == folder))
    };
    Path::new(path).ancestors().find_map(room).unwrap_or_else(|| panic!("{path} is in no room"))
}

/// Lists the folders of the workspace's crates. As for Cargo, a crate that a member imports is a member too.
fn members() -> SortedSet<String> {
    let mut unseen = Vec::new();
    for member in manifest("")["workspace"]["members"].as_array().unwrap() {
        let member = member.as_str().unwrap();
        let Some(parent) = member.strip_suffix("/*") else {
            unseen.push(member.to_owned());
            continue;
        };
        for entry in std::fs::read_dir(root().join(parent)).unwrap().map(Result::unwrap) {
            if entry.path().join("Cargo.toml").exists() {
                unseen.push(format!("{parent}/{}", entry.file_name().display()));
            }
        }
    }

    let mut members = SortedSet::new();
    while let Some(path) = unseen.pop() {
        if members.insert(path.clone()) {
            unseen.extend(imports(&path, TESTED_WITH));
        }
    }
    members
}

/// Lists the folders of those of our crates that a crate has in its `lists`, on any platform.
fn imports(path: &str, lists: &[&str]) -> Vec<String> {
    let own = manifest(path);
    let targets = own.get("target").and_then(Value::as_table).into_iter().flat_map(Table::values);
    let sections = targets.filter_map(Value::as_table).chain([&own]);
    let dependencies =
        sections.flat_map(|section| lists.iter().filter_map(|list| section.get(*list)?.as_table()));

    let workspace = manifest("");
    let shared = &workspace["workspace"]["dependencies"];
    dependencies
        .flatten()
        .filter_map(|(name, entry)| folder_of(entry, path).or_else(|| folder_of(shared.get(name)?, "")))
        .collect()
}

/// Returns the folder of a dependency that the manifest in `from` gives by its path.
fn folder_of(dependency: &Value, from: &str) -> Option<String> {
    let folder = root().join(from).join(dependency.get("path")?.as_str()?).canonicalize().unwrap();
    Some(folder.strip_prefix(root()).unwrap().display().to_string())
}

fn manifest(folder: &str) -> Table {
    std::fs::read_to_string(root().join(folder).join("Cargo.toml")).unwrap().parse().unwrap()
}

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").canonicalize().unwrap()
}
