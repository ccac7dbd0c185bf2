//! Holds the order of the rooms, from the crates' manifests. Tests may import anything.

use std::path::Path;

use toml::Table;
use trial_sorted::SortedMap;

/// The rooms from the bottom. A crate belongs to the longest folder that its path starts with, and imports only from
/// its own room and from those below.
const ROOMS: [&[&str]; 13] = [
    &["sim/base"],
    &["sim/kafka"],
    &["reports/records", "reports/histogram"],
    &["sim/engines"],
    // A scenario is made of workloads with schemas, of properties, and of services in general.
    &[
        "sim/services/formats",
        "sim/services/serdes",
        "sim/services/workloads",
        "sim/services/service",
        "sim/judges/checkers",
    ],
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
    let paths = crate_paths();
    let mut wrong = Vec::new();
    for path in paths.values() {
        for name in imports(path) {
            let imported = &paths[&name];
            if level(imported) > level(path) || (is_service(path) && is_hidden_from_services(imported)) {
                wrong.push(format!("{path} imports {imported}"));
            }
        }
    }
    assert_eq!(wrong, [""; 0]);
}

fn is_service(path: &str) -> bool {
    // The rig runs services in a world, for their tests.
    path.starts_with("sim/services") && path != "sim/services/kit/rig"
}

/// A service sees its surroundings only through `ScenarioView` and `RunView`.
fn is_hidden_from_services(path: &str) -> bool {
    ["sim/engines", "scenarios", "sim/judges", "sim/services/kit/rig"]
        .iter()
        .any(|room| path.starts_with(room))
}

fn level(path: &str) -> usize {
    let room = |folder: &Path| ROOMS.iter().position(|room| room.iter().any(|it| Path::new(it) == folder));
    Path::new(path).ancestors().find_map(room).unwrap_or_else(|| panic!("{path} is in no room"))
}

/// Returns the path of each of our crates that another can import, by name.
fn crate_paths() -> SortedMap<String, String> {
    let workspace = manifest("");
    let all = workspace["workspace"]["dependencies"].as_table().unwrap();
    all.iter().filter_map(|(name, it)| Some((name.clone(), it.get("path")?.as_str()?.to_owned()))).collect()
}

/// Names those of our crates that a crate imports on any platform.
fn imports(path: &str) -> Vec<String> {
    let manifest = manifest(path);
    let targets = manifest.get("target").and_then(|it| it.as_table()).into_iter().flat_map(Table::values);
    let lists = targets.map(|target| target.get("dependencies")).chain([manifest.get("dependencies")]);
    let names = lists.filter_map(|list| list?.as_table()).flat_map(Table::keys);
    names.filter(|name| name.starts_with("trial-")).cloned().collect()
}

fn manifest(folder: &str) -> Table {
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(folder).join("Cargo.toml");
    std::fs::read_to_string(file).unwrap().parse().unwrap()
}
