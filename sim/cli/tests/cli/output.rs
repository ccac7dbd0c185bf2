//! Checks that results do not depend on anybody reading the output, and that no earlier result stays.

use std::fs;
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};

use crate::harness::{binary, folder, text, trial_in};

/// A scenario that gets a note, so that both streams are written to.
const TINY: &str = "duration = '2s'\nwarmup = '1s'\ncluster = { nodes = 1, config = { node.id = 1 } }\n\
                    topic = { name = 'a', partitions = 1, replication_factor = 1 }\n";

fn with_scenario(test: &str) -> PathBuf {
    let folder = folder(&format!("output-{test}"));
    fs::write(folder.join("s.toml"), TINY).unwrap();
    folder
}

fn trial(folder: &Path, line: &str) -> Command {
    let mut command = trial_in(folder);
    command.args(line.split(' '));
    command
}

fn closed_pipe() -> Stdio {
    std::io::pipe().unwrap().1.into()
}

/// Runs `trial` in a shell in which files cannot grow beyond this many blocks.
fn with_full_disk(folder: &Path, blocks: u32, line: &str) -> Command {
    let mut shell = Command::new("sh");
    let script = format!("trap '' XFSZ; ulimit -f {blocks}; exec \"$0\" {line}");
    shell.current_dir(folder).args(["-c", &script, binary()]);
    shell
}

#[test]
fn results_are_written_though_nobody_reads() {
    let folder = with_scenario("unread");
    for (line, cases) in [("run s.toml --report out", 1), ("run s.toml --seeds 1-2", 2)] {
        let mut run = trial(&folder, &format!("{line} --junit j.xml"));
        assert_eq!(run.stdout(closed_pipe()).stderr(closed_pipe()).status().unwrap().code(), Some(141));

        let junit = fs::read_to_string(folder.join("j.xml")).unwrap();
        assert!(junit.contains(&format!("tests=\"{cases}\" ")) && !junit.contains("<error"), "{junit}");
    }
    assert!(folder.join("out/report.html").exists());
}

#[test]
fn a_session_is_whole_though_its_reader_has_left() {
    let folder = with_scenario("session");
    let mut serve = trial(&folder, "serve s.toml --listen 127.0.0.1:0 --report out --record");
    let mut server = serve.arg("a b.trial").stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
    BufReader::new(server.stdout.take().unwrap()).read_line(&mut String::new()).unwrap();
    assert!(Command::new("kill").args(["-INT", &server.id().to_string()]).status().unwrap().success());

    assert_eq!(server.wait().unwrap().code(), Some(141));
    assert!(folder.join("out/report.html").exists());
    let replay = trial(&folder, "replay").arg("a b.trial").output().unwrap();
    assert!(text(&replay.stdout).contains("identical to the recording"), "{replay:?}");
}

#[test]
fn a_failure_leaves_no_earlier_result() {
    let folder = with_scenario("stale");
    let fails = |mut command: Command| {
        fs::write(folder.join("j.xml"), "<testsuites name='green'/>").unwrap();
        assert_eq!(command.output().unwrap().status.code(), Some(2), "{command:?}");
        assert!(!fs::read_to_string(folder.join("j.xml")).unwrap().contains("green"), "{command:?}");
    };
    fails(with_full_disk(&folder, 0, "run s.toml --junit j.xml"));
    fails(trial(&folder, "run missing.toml --junit j.xml"));
    fails(with_full_disk(&folder, 0, "campaign s.toml --junit j.xml"));
    fails(trial(&folder, "run s.toml --junit j.xml --sead 1"));

    assert!(trial(&folder, "run s.toml --report out").output().unwrap().status.success());
    assert_eq!(
        with_full_disk(&folder, 0, "run s.toml --report out").output().unwrap().status.code(),
        Some(2)
    );
    assert!(!folder.join("out/record.json").exists() && !folder.join("out/report.html").exists());

    trial(&folder, "run --junit s.toml").output().unwrap();
    assert_eq!(fs::read_to_string(folder.join("s.toml")).unwrap(), TINY);
}

#[test]
fn trouble_with_a_data_folder_is_told_at_once() {
    let folder = with_scenario("data");
    let first_complaint = |blocks, start: &str| {
        let mut serve = with_full_disk(&folder, blocks, "serve s.toml --listen 127.0.0.1:0 --data-dir data");
        let mut server = serve.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        BufReader::new(server.stdout.as_mut().unwrap()).read_line(&mut String::new()).unwrap();
        assert!(Command::new("kill").args(["-INT", &server.id().to_string()]).status().unwrap().success());
        let Output { stderr, .. } = server.wait_with_output().unwrap();
        text(&stderr).lines().find(|line| line.starts_with(start)).unwrap_or_default().to_owned()
    };

    assert!(first_complaint(1, "error: broker-1 is down").contains("File too large"));
    fs::write(folder.join("data/broker-1/log-start-offset-checkpoint"), "0\n1\na b\n").unwrap();
    assert!(first_complaint(1, "warning").contains("log-start-offset-checkpoint: the file is malformed"));
}

#[test]
fn messages_cannot_steer_the_terminal() {
    let folder = with_scenario("escape");
    fs::write(folder.join("s.toml"), format!("{TINY}expect = {{ \"x\\u001b[31m\" = 1 }}")).unwrap();
    let said = text(&trial(&folder, "run s.toml").output().unwrap().stderr);
    assert!(said.contains("x\\u001b[31m") && !said.contains('\x1b'), "{said}");
}
