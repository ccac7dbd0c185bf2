//! A command that the core's binary hands over must end as if the whole binary had had it from the start.

use std::fs;
use std::io::Write;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::{Command, Stdio};

use crate::harness::{binary, folder, text};

/// A scenario with a service, and with a config that has no effect, so that it gets a note.
const REGISTRY: &str = r#"duration = "6s"
cluster = { nodes = 3 }
topic = [{ name = "t", partitions = 1, replication_factor = 1 }]
workload = [{ kind = "produce", topic = "t", rate = "5/s", config = { "metric.reporters" = "a.B" } }]
[registry]
"#;

/// Returns the exit code, the output and the errors of a command, and the parts for which it was handed over.
fn outcome(program: &Path, folder: &Path, line: &str) -> ((Option<i32>, String, String), String) {
    let launcher = folder.join("launcher");
    let script = format!("#!/bin/sh\necho \"$TRIAL_NEEDS\" >>needs\nexec '{}' \"$@\"\n", binary());
    if !launcher.exists() {
        fs::write(&launcher, script).unwrap();
        fs::set_permissions(&launcher, fs::Permissions::from_mode(0o755)).unwrap();
    }
    fs::write(folder.join("needs"), "").unwrap();

    let mut command = Command::new(program);
    command.current_dir(folder).env("TRIAL_LAUNCHER", launcher).args(line.split(' '));
    let mut child =
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    // Not every command reads it.
    child.stdin.take().unwrap().write_all(REGISTRY.as_bytes()).ok();
    let output = child.wait_with_output().unwrap();

    let needs = fs::read_to_string(folder.join("needs")).unwrap();
    ((output.status.code(), text(&output.stdout), text(&output.stderr)), needs)
}

#[test]
fn output_and_exit_code_are_those_of_the_whole_binary() {
    let folder = folder("handover");
    let core = Path::new(binary()).with_file_name("trial-core");
    assert!(
        core.exists(),
        "{} is missing; test the whole workspace, or run scripts/build core",
        core.display()
    );
    fs::write(folder.join("plain.toml"), REGISTRY.replace("[registry]", "")).unwrap();
    fs::write(folder.join("typo.toml"), REGISTRY.replace("[registry]", "[regsitry]")).unwrap();

    for (line, is_handed_over, code) in [
        // The core has emptied the pipe.
        ("run - --seeds 2", true, 0),
        // It has also printed a note, a result and an error.
        ("check plain.toml typo.toml - plain.toml", true, 2),
        ("run plain.toml --seeds 1 --engine turmoil", true, 0),
        ("serve -h", true, 0),
        ("run plain.toml --seeds 2", false, 0),
        ("run typo.toml", false, 2),
        ("run plain.toml --set regsitry.instances=2", false, 2),
        ("--help", false, 0),
        ("run --help", false, 0),
        ("list", false, 0),
    ] {
        let (whole, _) = outcome(Path::new(binary()), &folder, line);
        let (staged, needs) = outcome(&core, &folder, line);

        assert_eq!(staged, whole, "{line}");
        assert_eq!(
            (needs.lines().count(), whole.0),
            (usize::from(is_handed_over), Some(code)),
            "{line}: {whole:?}"
        );
    }
}
