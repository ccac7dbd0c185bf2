//! Holds the order of the rooms, from the crates' manifests. Tests may import anything.

use std::path::{Path, PathBuf};

use toml::{Table, Value};
use trial_sorted::SortedSet;

/// The rooms from the bottom. A crate belongs to the longest folder that its path starts with, and imports only from
/// its own room and from those below.
const ROOMS: [&[&str]; 13] = [
    &["sim/base"],
    &["sim/kafka"],
    &["reports/run-record", "reports/histogram"],
    &["sim/engines"],
    &["sim/scenario-parts"],
    &["scenarios"],
    &["sim/judges"],
    // The services stand above scenarios and judges, so that those rest on none of them, even indirectly.
    &["sim/services/kit"],
    &["sim/services"],
    &["sim/runner"],
    &["reports"],
    &["sim/tools", "bench"],
    &["sim/cli"],
];

#[test]
fn crates_import_only_downward() {
    let workspace = manifest("");
    let shared = workspace["workspace"]["dependencies"].as_table().unwrap();
    let mut seen = SortedSet::from_iter(shared.values().filter_map(|it| folder_of(it, "")));
    let mut unchecked = Vec::from_iter(seen.iter().cloned());

    let mut wrong = Vec::new();
    while let Some(path) = unchecked.pop() {
        for imported in imports(&path, shared) {
            if level(&imported) > level(&path) || (is_service(&path) && is_hidden_from_services(&imported)) {
                wrong.push(format!("{path} imports {imported}"));
            }
            // A crate with one user need not be among the workspace's dependencies.
            if seen.insert(imported.clone()) {
                unchecked.push(imported);
            }
        }
    }
    assert_eq!(wrong, [""; 0]);
}

fn is_service(path: &str) -> bool {
    path.starts_with("sim/services")
        || (path.starts_with("sim/scenario-parts") && !is_hidden_from_services(path))
}

/// A service sees its surroundings only through `ScenarioView` and `RunView`.
fn is_hidden_from_services(path: &str) -> bool {
    ["sim/engines", "scenarios", "sim/judges", "sim/scenario-parts/checkers"]
        .iter()
        .any(|room| path.starts_with(room))
}

fn level(path: &str) -> usize {
    let room = |folder: &Path| ROOMS.iter().position(|room| room.iter().any(|it| Path::new(it) == folder));
    Path::new(path).ancestors().find_map(room).unwrap_or_else(|| panic!("{path} is in no room"))
}

/// Returns the folder of a dependency that the manifest in `from` gives by its path.
fn folder_of(dependency: &Value, from: &str) -> Option<String> {
    let folder = root().join(from).join(dependency.get("path")?.as_str()?).canonicalize().unwrap();
    Some(folder.strip_prefix(root()).unwrap().display().to_string())
}

/// Lists the folders of those of our crates that a crate imports on any platform.
fn imports(path: &str, shared: &Table) -> Vec<String> {
    let manifest = manifest(path);
    let targets = manifest.get("target").and_then(|it| it.as_table()).into_iter().flat_map(Table::values);
    let lists = targets.map(|target| target.get("dependencies")).chain([manifest.get("dependencies")]);
    let dependencies = lists.filter_map(|list| list?.as_table()).flatten();
    dependencies
        .filter_map(|(name, it)| folder_of(it, path).or_else(|| folder_of(shared.get(name)?, "")))
        .collect()
}

fn manifest(folder: &str) -> Table {
    std::fs::read_to_string(root().join(folder).join("Cargo.toml")).unwrap().parse().unwrap()
}

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").canonicalize().unwrap()
}
