use std::fs;
use std::io::{BufRead, BufReader};
use std::os::unix::process::CommandExt;
use std::process::{Command, Stdio};

use rustix::process::{Pid, Signal, kill_process, kill_process_group};

use super::*;

/// Prints the ids of the shell, of a child, and of an orphan in a session of its own.
const FAMILY: &str = "sleep 999 & echo $$ $! $(setsid sh -c 'sleep 999 >/dev/null & echo $!')";

/// Returns the letters that `ps` would show, with `-` for a process that is gone.
fn states(pids: &str) -> String {
    let state =
        |pid| fs::read_to_string(format!("/proc/{pid}/stat")).ok()?.rsplit(") ").next()?.chars().next();
    pids.split(' ').map(|pid| state(pid).unwrap_or('-')).collect()
}

#[test]
fn pause_resume_and_kill_reach_the_whole_tree() {
    let mut process = start(&format!("{FAMILY}; read line"));
    let pids = first_line(&mut process);

    process.pause();
    wait_until(|| states(&pids) == "TTT");
    process.resume();
    wait_until(|| states(&pids) == "SSS");

    process.pause();
    process.kill();
    assert_eq!(states(&pids), "---");
    assert_eq!(process.exit(), Some(Exit::Signal(9)));
}

#[test]
fn leftovers_end_with_the_command() {
    let (exit, lines) = run_out(&mut start(FAMILY));
    assert_eq!((exit, &states(&lines[0])[..]), (Exit::Code(0), "---"));
}

#[test]
fn dropping_kills() {
    let pids = first_line(&mut start(&format!("{FAMILY}; wait")));
    assert_eq!(states(&pids), "---");
}

#[test]
fn a_paused_tree_ends_with_trial() {
    for signal in [Signal::KILL, Signal::TERM] {
        let mut command = Command::new(KEEPER);
        command.args(["sh", "-c", &format!("{FAMILY}; wait")]);
        let mut trial = command.process_group(0).stdout(Stdio::piped()).spawn().unwrap();
        let pids = BufReader::new(trial.stdout.take().unwrap()).lines().next().unwrap().unwrap();

        kill_process_group(Pid::from_child(&trial), signal).unwrap();
        trial.wait().unwrap();
        wait_until(|| states(&pids) == "---");
    }
}

#[test]
fn the_command_ends_with_its_keeper() {
    for signal in [Signal::KILL, Signal::TERM] {
        let mut process = start("echo $PPID $$; exec sleep 999");
        let line = first_line(&mut process);
        let (keeper, pid) = line.split_once(' ').unwrap();

        kill_process(Pid::from_raw(keeper.parse().unwrap()).unwrap(), signal).unwrap();
        assert_eq!(run_out(&mut process).0, Exit::Signal(9));
        wait_until(|| "-Z".contains(&states(pid)));
    }
}

#[test]
fn a_program_under_a_wrapper_finishes_its_shutdown() {
    let mut process =
        start(r#"sh -c 'trap "sleep 0.1; echo closed; exit 7" TERM; sleep 999 & echo up; wait'; true"#);
    first_line(&mut process);

    process.terminate();
    assert_eq!(run_out(&mut process), (Exit::Code(7), vec!["closed".into()]));
}

#[test]
fn work_is_seen_without_a_clock() {
    let mut idle = start("read line");
    wait_until(|| !idle.is_busy());

    let mut working = start("(while :; do :; done) & echo up; wait");
    first_line(&mut working);
    wait_until(|| working.cpu_time() > Duration::ZERO);
    assert!((0..1000).all(|_| working.is_busy()));

    working.pause();
    assert!(!working.is_busy());
}
