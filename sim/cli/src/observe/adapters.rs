//! Carries the adapters of `sim/plugins/swap`, and brings them into a project's tests through the environment.

use std::ffi::OsString;
use std::fs;
use std::io;
use std::path::Path;

use trial_import::observed::SETTINGS;

macro_rules! carried {
    ($from:literal, $to:literal: $($name:literal)*) => {
        &[$((concat!($to, $name), include_bytes!(concat!("../../../plugins/swap/", $from, $name)))),*]
    };
}

/// The files, each with its place in the folder. Jest transforms no file below `node_modules`.
const FILES: [&[(&str, &[u8])]; 4] = [
    carried!("java/", "": "trial-swap.jar"),
    carried!("python/", "python/": "sitecustomize.py"),
    carried!("python/trial_swap/", "python/trial_swap/": "__init__.py" "binary.py" "built.py" "clients.py" "cluster.py"
        "container.py" "control.py" "notes.py" "observe.py" "plugin.py" "settings.py"),
    carried!("node/", "node_modules/trial-swap/": "package.json" "src/built.js" "src/cluster.js" "src/container.js"
        "src/index.js" "src/notes.js" "src/observe.js" "src/preload.js" "src/runners.js" "src/settings.js" "src/shared.js"
        "src/tests.js"),
];

/// Writes the adapters into a folder, and returns the variables that load them.
pub(super) fn unpack(folder: &Path) -> io::Result<Vec<(&'static str, OsString)>> {
    for (name, bytes) in FILES.concat() {
        let path = folder.join(name);
        fs::create_dir_all(path.with_file_name(""))?;
        fs::write(path, bytes)?;
    }
    fs::write(folder.join("settings"), SETTINGS.join("\n") + "\n")?;

    let folder = folder.display();
    let variables = [
        ("JAVA_TOOL_OPTIONS", format!("-javaagent:\"{folder}/trial-swap.jar\""), " "),
        ("PYTHONPATH", format!("{folder}/python"), ":"),
        ("NODE_OPTIONS", format!("--require \"{folder}/node_modules/trial-swap/src/preload.js\""), " "),
        // Go would repeat an earlier result in place of a run.
        ("GOFLAGS", "-count=1".to_owned(), " "),
    ];
    let before_users = |(name, own, separator): (&'static str, String, &str)| {
        let mut value = OsString::from(own);
        if let Some(users) = std::env::var_os(name).filter(|it| !it.is_empty()) {
            value.push(separator);
            value.push(users);
        }
        (name, value)
    };
    Ok(variables.map(before_users).into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_file_of_the_adapters_is_carried() {
        let folder = tempfile::tempdir().unwrap();
        unpack(folder.path()).unwrap();

        let swap = Path::new(env!("CARGO_MANIFEST_DIR")).join("../plugins/swap");
        for (from, to) in
            [("python/trial_swap", "python/trial_swap"), ("node/src", "node_modules/trial-swap/src")]
        {
            for entry in fs::read_dir(swap.join(from)).unwrap().flatten().filter(|it| it.path().is_file()) {
                assert!(folder.path().join(to).join(entry.file_name()).exists(), "{entry:?} is missing");
            }
        }
    }
}
