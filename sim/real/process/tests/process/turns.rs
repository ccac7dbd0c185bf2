//! Runs the programs of `threads.c` under the seeded scheduler. All times are on its clock.

use std::io::{Read, Write};
use std::os::unix::net::UnixStream;
use std::process::Command;
use std::time::Duration;

use tempfile::TempDir;
use trial_process::{
    Child, Exit, Fork, Launch, Patience, Process, Scheduler, Service, SharedCore, Template, TurnError,
    TurnFolder, Turns,
};

use crate::clock::compile;
use crate::keeper;

const WALL_OFFSET_NS: i64 = 1_000_000_000_000_000_000;

const AS_APPLICATION: &str = "-DAPPLICATION";

struct Program<P = Process> {
    process: P,
    turns: Turns,
    now: Duration,
    folder: TurnFolder,
    _home: TempDir,
}

impl Program {
    fn start(name: &str, seed: u64) -> Program {
        Program::start_with(name, seed, Patience::default(), &["-pthread"]).unwrap()
    }

    fn service(name: &str, seed: u64) -> Program {
        Program::start_with(name, seed, Patience::default(), &["-pthread", AS_APPLICATION]).unwrap()
    }

    fn start_with(name: &str, seed: u64, patience: Patience, flags: &[&str]) -> Result<Program, TurnError> {
        // The name is too long for a socket's address.
        let home = tempfile::Builder::new().prefix(&"long".repeat(30)).tempdir()?;
        let program = home.path().join("threads");
        compile("threads.c", flags, &program);

        let folder = TurnFolder::open(home.path())?;
        let launch = Launch {
            program: program.clone().into(),
            args: vec![name.into()],
            env: Vec::new(),
            folder: Some(home.path().to_owned()),
        };
        let scheduler = Scheduler::create(home.path(), patience)?;
        let (process, turns) = if flags.contains(&AS_APPLICATION) {
            let service = Service::new(&program, [name.as_bytes()], home.path());
            scheduler.start_service(&keeper(), (launch, &service), &folder, seed, &|| false)?
        } else {
            scheduler.start(&keeper(), &launch, &folder, seed)?
        };
        Ok(Program { process, turns, now: Duration::from_secs(1), folder, _home: home })
    }

    /// Starts an interpreter of this machine on one of the test's programs.
    fn interpreted(command: &[&str], reaches_own_code: bool) -> Program {
        let home = tempfile::tempdir().unwrap();
        let mut launch = Launch {
            program: command[0].into(),
            args: command[1..].iter().map(Into::into).collect(),
            env: vec![("JAVA_TOOL_OPTIONS".into(), "-Xbatch -XX:+UseSerialGC".into())],
            folder: None,
        };
        if reaches_own_code {
            Scheduler::reach_own_code(&mut launch);
        }

        let arguments = command[1..].iter().map(|word| word.as_bytes());
        let service = Service::new(command[0].as_ref(), arguments, home.path());
        let folder = TurnFolder::open(home.path()).unwrap();
        let scheduler = Scheduler::create(home.path(), Patience::default()).unwrap();
        let (process, turns) =
            scheduler.start_service(&keeper(), (launch, &service), &folder, 1, &|| false).unwrap();
        Program { process, turns, now: Duration::from_secs(1), folder, _home: home }
    }

    fn into_template(mut self) -> (Template, TempDir) {
        while !self.turns.is_template {
            assert_eq!(self.process.exit(), None);
            self.now = self.turns.wake_at.max(self.now + Scheduler::TICK);
            self.turn().unwrap();
        }
        (Template::new(self.process, self.turns).unwrap(), self._home)
    }
}

impl Program<Fork> {
    /// Runs a fork until it has nothing more to do.
    fn fork(template: &Template, seed: u64) -> (Program<Fork>, Vec<String>) {
        let home = tempfile::tempdir().unwrap();
        let folder = TurnFolder::open(home.path()).unwrap();
        let launch = Launch {
            program: "".into(),
            args: Vec::new(),
            env: Vec::new(),
            folder: Some(home.path().to_owned()),
        };
        let (process, turns) = template.fork(&launch, &folder, seed).unwrap();

        let mut fork = Program { process, turns, now: Duration::from_secs(5), folder, _home: home };
        while fork.turns.wake_at < Duration::from_secs(10) {
            fork.now = fork.turns.wake_at.max(fork.now + Scheduler::TICK);
            fork.turn().unwrap();
        }
        let lines = fork.turns.take_lines().unwrap().into_iter().map(|line| line.text).collect();
        (fork, lines)
    }
}

impl<P: Child> Program<P> {
    fn turn(&mut self) -> Result<(), TurnError> {
        self.turns.begin(self.now, WALL_OFFSET_NS);
        self.turns.finish(&mut self.process)
    }

    #[track_caller]
    fn run_out(&mut self) -> Vec<String> {
        while self.process.exit().is_none() {
            self.now = self.turns.wake_at.max(self.now + Scheduler::TICK);
            assert!(self.now < Duration::from_secs(86_400), "it waits for ever");
            self.turn().unwrap();
        }

        let lines = Vec::from_iter(self.turns.take_lines().unwrap().into_iter().map(|line| line.text));
        assert_eq!(self.process.exit(), Some(Exit::Code(0)), "{lines:?}");
        lines
    }
}

#[test]
fn only_the_seed_decides_a_race() {
    let [first, again, other] = [1, 1, 2].map(|seed| {
        let mut program = Program::start("race", seed);
        let [order, random, surroundings] = program.run_out().try_into().unwrap();
        assert_eq!(surroundings, "/proc/self/cwd/file 1000000001 0");
        [order, random, program.turns.schedule.to_string()]
    });

    assert_eq!(first, again);
    assert!(first.iter().zip(&other).all(|(ours, theirs)| ours != theirs), "{first:?} {other:?}");
}

#[test]
fn a_fork_has_the_threads_of_its_template_and_nothing_of_an_earlier_fork() {
    let (template, _home) = Program::start("template", 0).into_template();
    let [first, again, other] = [1, 1, 2].map(|seed| {
        let (mut fork, lines) = Program::fork(&template, seed);
        let [state, order, random, _] = lines.try_into().unwrap();
        // The second number is the first byte of a program.
        assert_eq!(state, "2 127");
        assert!(fork._home.path().join("file").exists());

        assert_eq!(fork.process.exit(), None);
        fork.process.kill();
        assert_eq!(fork.process.exit(), Some(Exit::Signal(9)));
        [order, random, fork.turns.schedule.to_string()]
    });

    assert_eq!(first, again);
    assert!(first.iter().zip(&other).all(|(ours, theirs)| ours != theirs), "{first:?} {other:?}");
}

#[test]
fn a_fork_shuts_down_while_another_lives() {
    let (template, _home) = Program::start("template", 0).into_template();
    let [(mut first, _), (mut second, _)] = [1, 2].map(|seed| Program::fork(&template, seed));
    drop(template);

    for fork in [&mut first, &mut second] {
        assert_eq!(fork.process.exit(), None);
        fork.turns.terminate();
        assert_eq!(fork.run_out(), ["5"]);
    }
}

#[test]
fn starvation_delays_whole_pools_but_no_helper_of_the_jvm() {
    let late = |starvation| {
        let mut program = Program::start("pools", 1);
        program.turns.starvation = starvation;
        program.run_out()
    };
    assert_eq!(late(0), [""; 0]);

    let all = [1, 2, 3].map(late);
    assert!(all.iter().any(|it| (1..8).contains(&it.len())), "{all:?}");
    for pair in all.iter().flat_map(|it| it.chunks(2)) {
        assert_eq!(pair, [1, 2].map(|number| format!("{}-{number}", &pair[0][..1])));
    }
}

#[test]
fn a_blocking_write_or_read_lets_the_other_end_run() {
    assert_eq!(Program::start("flood", 1).run_out(), ["4194304"]);
}

#[test]
fn folders_are_listed_by_name() {
    assert_eq!(Program::start("list", 1).run_out(), ["...abcdef", "...abdef"]);
}

#[test]
fn the_caller_gets_its_cores_back() {
    let cores = || rustix::thread::sched_getaffinity(None).unwrap().count();
    let before = cores();
    let mut program = Program::start("serve", 1);
    let mut core = SharedCore::default();
    for _ in 0..200 {
        core.admit(&mut program.turns);
        program.turn().unwrap();
    }

    assert_eq!(cores(), 1);
    drop(core);
    assert_eq!(cores(), before);
}

#[test]
fn six_kinds_of_wait_skip_an_hour_each() {
    assert_eq!(Program::start("waits", 1).run_out(), ["21600"]);
}

#[test]
fn the_longest_wait_of_a_jvm_is_not_taken_for_a_date_in_the_past() {
    let mut program = Program::start("longest", 1);
    program.turn().unwrap();
    assert_eq!(program.turns.wake_at.as_secs(), 100_000_001);
}

#[test]
fn threads_that_spin_until_time_passes_let_it_pass() {
    let mut program = Program::start("impatient", 1);
    program.run_out();
    assert_eq!(program.now.as_secs(), 3);
}

#[test]
fn a_paused_process_gets_sigterm_in_its_next_turn() {
    let mut program = Program::start("shut-down", 1);
    program.turn().unwrap();
    program.turns.terminate();
    program.now = Duration::from_secs(500);
    assert_eq!(program.run_out(), ["500"]);
}

#[test]
fn a_port_is_a_file_and_closes_with_a_kill() {
    let mut program = Program::start("serve", 1);
    program.turn().unwrap();
    let mut client = UnixStream::connect(program.folder.path(20_000)).unwrap();
    program.turn().unwrap();
    program.process.kill();

    // Nothing may be left to wait for.
    client.set_nonblocking(true).unwrap();
    let mut greeting = String::new();
    client.read_to_string(&mut greeting).unwrap();
    assert_eq!(greeting, "127.0.0.1:32769");
    assert!(UnixStream::connect(program.folder.path(20_000)).is_err());
}

#[test]
fn the_watchdog_names_a_thread_that_blocks_unseen_or_spins() {
    let short = Duration::from_millis(300);
    let hang =
        |name, patience| Program::start_with(name, 1, patience, &["-pthread"]).unwrap().turn().unwrap_err();

    let error = hang("sleeper", Patience { blocked: short, ..Patience::default() });
    assert!(matches!(&error, TurnError::Blocked { thread } if thread == "sleeper"), "{error}");
    let error = hang("spinner", Patience { spinning: short, ..Patience::default() });
    assert!(matches!(&error, TurnError::Spins { thread } if thread == "spinner"), "{error}");
}

#[test]
fn a_program_that_cannot_load_the_library_is_reported() {
    let started = Program::start_with("race", 1, Patience::default(), &["-pthread", "-static"]);
    assert!(matches!(started, Err(TurnError::NotLoaded)));
}

#[test]
fn a_limit_of_the_library_does_not_pass_for_a_crash() {
    let error = Program::start("crowd", 1).turn().unwrap_err();
    assert_eq!(error.to_string(), "was stopped: the threads poll too many files for Trial's scheduler");
}

fn caller(host: &str, flag: &str) -> Program {
    let program = Program::start_with(host, 1, Patience::default(), &["-pthread", flag]).unwrap();
    program.folder.add_host("known-host", [127, 1, 0, 7].into()).unwrap();
    program
}

#[test]
fn an_application_reaches_a_host_by_name_and_keeps_its_variables_and_file_times() {
    let mut program = caller("known-host", AS_APPLICATION);
    let listener = program.folder.listen("127.1.0.7:9092").unwrap();
    program.turn().unwrap();

    listener.accept().unwrap().0.write_all(b"hello").unwrap();
    program.turn().unwrap();
    assert_eq!(program.run_out(), ["hello 1 1"]);
}

#[test]
fn only_an_application_gives_up_at_the_edge_of_the_world() {
    for (host, words) in [("known-host", "127.1.0.7:9092"), ("other-host", "the host other-host")] {
        let error = caller(host, AS_APPLICATION).turn().unwrap_err().to_string();
        assert!(error.contains(words) && error.ends_with("outside the schedule"), "{error}");
        assert_eq!(caller(host, "-O0").run_out(), ["nothing 0 0"]);
    }
}

#[test]
fn the_waits_and_random_numbers_of_other_runtimes_follow_the_schedule() {
    let [first, again, other] = [1, 1, 2].map(|seed| Program::service("runtimes", seed).run_out());

    assert_eq!(first[0], "28800 4", "eight hours, and four cores");
    assert_eq!(first, again);
    assert_ne!(first[1], other[1]);
}

#[test]
fn sigterm_interrupts_the_first_thread_of_a_service() {
    let mut program = Program::service("interrupted", 1);
    for _ in 0..2 {
        program.now += Duration::from_secs(1);
        program.turn().unwrap();
    }
    program.turns.terminate();
    assert_eq!(program.run_out(), ["1"]);
}

#[test]
fn the_clock_stands_still_while_a_child_of_a_service_runs() {
    assert_eq!(Program::service("child", 1).run_out(), ["1 3"]);
}

#[test]
fn some_threads_of_a_service_stall_and_none_for_longer_than_asked() {
    let longest = |stall_ms, choice| {
        let mut program = Program::service("stalls", 1);
        (program.turns.stall_max, program.turns.starvation) = (Duration::from_millis(stall_ms), choice);
        Vec::from_iter(program.run_out().iter().map(|line| line.parse::<u64>().unwrap()))
    };
    assert_eq!(longest(0, 1), [0; 16]);

    let stalls = longest(400, 1);
    assert!(stalls.contains(&0) && (200..=400).contains(stalls.iter().max().unwrap()), "{stalls:?}");
    assert_eq!(stalls, longest(400, 1));
    assert_ne!(stalls, longest(400, 2));
}

#[test]
fn a_turn_that_never_ends_can_be_abandoned() {
    let mut program = Program::service("spinner", 1);
    program.turns.begin(program.now, WALL_OFFSET_NS);
    assert!(matches!(program.turns.finish_unless(&mut program.process, &|| true), Err(TurnError::Abandoned)));
}

/// The program prints how many updates a race has lost, and then the same for a step that nothing may split.
#[track_caller]
fn assert_stalls_only_in_real_gaps(command: &[&str]) {
    let losses = |reaches_own_code| {
        Vec::from_iter((0..4).map(|choice| {
            let mut program = Program::interpreted(command, reaches_own_code);
            (program.turns.stall_max, program.turns.starvation) = (Duration::from_millis(5), choice);
            program.run_out().pop().unwrap()
        }))
    };

    let reached = losses(true);
    assert!(reached.iter().any(|line| line != "0 0"), "{reached:?}");
    assert!(reached.iter().all(|line| line.ends_with(" 0")), "{reached:?}");
    assert_eq!(reached, losses(true));
    assert_eq!(losses(false), ["0 0"; 4]);
}

#[test]
fn a_thread_of_python_stalls_at_a_call_but_never_between_two_plain_statements() {
    let real_path = "import os, sys; print(os.path.realpath(sys.executable), end='')";
    let python = Command::new("python3").args(["-c", real_path]).output().unwrap().stdout;
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/programs/counters.py");
    assert_stalls_only_in_real_gaps(&[str::from_utf8(&python).unwrap(), script]);
}

#[test]
fn a_thread_of_java_stalls_between_two_locked_parts() {
    let classes = tempfile::tempdir().unwrap();
    let classes = classes.path().to_str().unwrap();
    let source = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/programs/Counters.java");
    assert!(Command::new("javac").args(["-d", classes, source]).status().unwrap().success());
    assert_stalls_only_in_real_gaps(&["java", "-cp", classes, "counting.Counters"]);
}
