use std::fs;
use std::net::TcpListener;
use std::path::Path;
use std::process::Command;

use tempfile::TempDir;
use trial_process::SharedClock;

use super::clock::{clock, compile};
use super::*;

/// A clock, and a folder of programs that is the working directory and comes last in `PATH`.
struct Bench {
    clock: SharedClock,
    folder: TempDir,
}

impl Bench {
    fn new() -> Bench {
        let (folder, clock) = clock();
        let bench = Bench { clock, folder };
        bench.add_stand_in("static", &["-static", "-nostdlib", "-s"]);
        compile("wrapper.c", &[], &bench.folder.path().join("wrapper"));
        bench
    }

    fn add_stand_in(&self, name: &str, flags: &[&str]) {
        let flags = [flags, &["-nostartfiles", "-fno-stack-protector"]].concat();
        compile("like_go.c", &flags, &self.folder.path().join(name));
    }

    fn start(&self, words: &[&str]) -> Process {
        let launch = Launch {
            program: words[0].into(),
            args: words[1..].iter().map(Into::into).collect(),
            env: vec![("PATH".into(), format!("{}:.", std::env::var("PATH").unwrap()).into())],
            folder: Some(self.folder.path().into()),
        };
        Process::start(&keeper(), &launch, Some(&self.clock)).unwrap()
    }

    fn start_until_ready(&self, words: &[&str]) -> Process {
        let mut process = self.start(words);
        assert_eq!(first_line(&mut process), "ready", "{words:?}");
        process
    }

    fn skip_to_end(&mut self, process: &mut Process) -> Exit {
        assert!(process.follows_clock(), "{:?}", process.why_real_clock());
        assert_eq!(process.why_real_clock(), None);

        let exit = wait_for(|| {
            if !process.is_busy() {
                self.clock.skip(Duration::from_secs(2));
            }
            process.exit()
        });
        assert!(!process.has_left_clock());
        exit
    }
}

#[test]
fn go_follows_the_skips_however_it_is_started() {
    let mut bench = Bench::new();
    bench.add_stand_in("cgo", &["-DCGO", "-pie", "-fPIE"]);

    for words in [
        &["./static", "a b"][..],
        &["static", ""],
        &["sh", "-c", "./static a; exit $?"],
        &["env", "A=b", "static", "a"],
        &["./wrapper", "allow", "static", "a"],
        &["./cgo", "a"],
        &["./wrapper", "deny", "./cgo", "a"],
    ] {
        let mut process = bench.start_until_ready(words);
        assert_eq!(bench.skip_to_end(&mut process), Exit::Code(42), "{words:?}");
    }
}

#[test]
fn a_program_that_cannot_follow_still_runs_and_has_a_reason() {
    let bench = Bench::new();
    bench.add_stand_in("old", &["-static", "-nostdlib", "-DVERSION=\"go1.19.8\""]);
    compile("listener.c", &["-static"], &bench.folder.path().join("static-c"));
    compile("listener.c", &["-static", "-DGO"], &bench.folder.path().join("static-cgo"));
    compile("listener.c", &["-DGO"], &bench.folder.path().join("unknown"));

    for (words, reason) in [
        (&["./wrapper", "deny", "./static"][..], "forbids ptrace"),
        (&["./wrapper", "kill", "./static"], "forbids ptrace"),
        (&["env", "-i", "./static"], "keep its environment"),
        (&["./old"], "Go 1.20 or later"),
        (&["./unknown"], "could not adapt"),
        (&["./static-c"], "links libc statically"),
        (&["./static-cgo"], "links libc statically"),
    ] {
        let mut process = bench.start_until_ready(words);
        assert!(!process.follows_clock(), "{words:?}");
        assert!(
            process.why_real_clock().unwrap().contains(reason),
            "{words:?}: {:?}",
            process.why_real_clock()
        );
    }
}

#[test]
fn a_runtime_that_waits_in_another_way_is_reported() {
    let bench = Bench::new();
    bench.add_stand_in("future", &["-static", "-nostdlib", "-DOTHER_WAIT"]);
    let process = bench.start(&["./future"]);
    wait_until(|| process.has_left_clock());
}

#[test]
fn the_program_keeps_its_id_and_words_and_only_go_run_gets_more() {
    let bench = Bench::new();
    fs::hard_link(bench.folder.path().join("static"), bench.folder.path().join("go")).unwrap();

    for (command, expected) in [
        ("static run a", "static run a "),
        ("./go vet run", "./go vet run "),
        ("./go run -C a .", "./go run -C a -exec /proc/"),
    ] {
        let _process = bench.start_until_ready(&["sh", "-c", &format!("echo $$ >pid; exec {command}")]);
        let pid = fs::read_to_string(bench.folder.path().join("pid")).unwrap();
        let read = |file: &str| fs::read_to_string(format!("/proc/{}/{file}", pid.trim())).unwrap();

        assert!(read("cmdline").replace('\0', " ").starts_with(expected), "{:?}", read("cmdline"));
        assert!(read("status").contains("TracerPid:\t0\n"));
    }
}

#[test]
fn signals_work_even_during_the_start() {
    let bench = Bench::new();
    for _ in 0..30 {
        let mut paused = bench.start(&["./static"]);
        paused.pause();
        paused.resume();
        assert_eq!(first_line(&mut paused), "ready");
        assert!(paused.follows_clock(), "{:?}", paused.why_real_clock());

        for mut process in [bench.start(&["./static"]), paused] {
            process.terminate();
            assert_eq!(run_out(&mut process).0, Exit::Signal(15));
        }
    }
}

#[test]
#[ignore = "needs Go 1.20 or later"]
fn real_go_follows_the_skips_and_shows_its_peers() {
    let mut bench = Bench::new();
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/programs/go");
    let server = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = server.local_addr().unwrap();
    let peer = format!("PEER={address}");

    let mut commands = Vec::new();
    for (name, cgo, flag) in [
        ("./pure", "0", "-ldflags=-s -w"),
        ("./pie", "0", "-buildmode=pie"),
        ("./cgo", "1", "-ldflags=-s -w"),
    ] {
        let mut build = Command::new("go");
        build.args(["build", "-buildvcs=false", flag, "-o"]).arg(bench.folder.path().join(name));
        assert!(build.env("CGO_ENABLED", cgo).current_dir(&source).status().unwrap().success());
        commands.push(vec![name]);
    }
    for cgo in ["CGO_ENABLED=0", "CGO_ENABLED=1"] {
        commands.push(vec![cgo, "go", "run", "-C", source.to_str().unwrap(), "."]);
    }

    for command in commands {
        let mut process = bench.start_until_ready(&[&["env", &peer], &command[..]].concat());
        assert_eq!(process.new_peer_ports(), [address.port()], "{command:?}");
        assert_eq!(bench.skip_to_end(&mut process), Exit::Code(0), "{command:?}: {:?}", process.take_lines());
    }
}
