use std::path::Path;
use std::process::Command;

use tempfile::TempDir;
use trial_process::SharedClock;

use super::*;

/// The folder's name has characters that `LD_PRELOAD` cannot express.
pub fn clock() -> (TempDir, SharedClock) {
    let folder = tempfile::Builder::new().prefix("a b:").tempdir().unwrap();
    let clock = SharedClock::create(folder.path()).unwrap().unwrap();
    (folder, clock)
}

pub fn compile(source: &str, flags: &[&str], program: &Path) {
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/programs").join(source);
    assert!(Command::new("cc").arg(source).args(flags).arg("-o").arg(program).status().unwrap().success());
}

#[test]
fn every_kind_of_wait_follows_the_skips() {
    let (folder, mut clock) = clock();
    let program = folder.path().join("waits");
    compile("waits.c", &["-pthread"], &program);

    let launch = Launch { program: program.into(), ..Launch::default() };
    let mut process = Process::start(&keeper(), &launch, Some(&clock)).unwrap();
    wait_for(|| {
        if !process.is_busy() {
            clock.skip(Duration::from_millis(300));
        }
        process.exit()
    });
    assert_eq!(run_out(&mut process), (Exit::Code(0), vec!["done".into()]));
}

#[test]
fn a_wait_either_follows_the_skips_or_is_reported() {
    let (folder, mut clock) = clock();
    let program = folder.path().join("deadline");
    let libraries = tempfile::tempdir().unwrap();
    compile("listener.c", &["-shared", "-fPIC"], &libraries.path().join("libbeside.so"));
    let runpath = format!("-Wl,--enable-new-dtags,-rpath,{}", libraries.path().display());
    compile("deadline.c", &["-ldl", &runpath], &program);

    for (source, how, follows) in [
        ("librt.so.1", "timeout", true),
        ("librt.so.1", "deadline", true),
        ("libc.so.6", "ticks", true),
        ("libc.so.6", "schedule", true),
        ("libc.so.6", "alarm", false),
        ("libc.so.6", "timerfd", false),
        ("real", "timeout", false),
        ("real", "deadline", false),
    ] {
        let args = vec![source.into(), how.into()];
        let launch = Launch { program: program.clone().into(), args, ..Launch::default() };
        let mut process = Process::start(&keeper(), &launch, Some(&clock)).unwrap();
        wait_until(|| {
            clock.skip(Duration::from_secs(5));
            process.exit().is_some() || process.has_left_clock()
        });

        assert_eq!(process.has_left_clock(), !follows, "{source} {how}");
        assert!(!follows || process.exit() == Some(Exit::Code(0)), "{source} {how}");
    }
}

#[test]
fn a_paused_wait_catches_up() {
    let (_folder, mut clock) = clock();
    let mut process = Process::start(&keeper(), &shell("echo up; exec sleep 9999"), Some(&clock)).unwrap();
    first_line(&mut process);
    wait_until(|| !process.is_busy());

    process.pause();
    clock.skip(Duration::from_secs(10_000));
    process.resume();
    assert_eq!(run_out(&mut process).0, Exit::Code(0));
}

#[test]
fn the_users_preload_stays() {
    let (_folder, clock) = clock();
    let launch = Launch { env: vec![("LD_PRELOAD".into(), "libm.so.6".into())], ..shell("echo $LD_PRELOAD") };
    let (_, lines) = run_out(&mut Process::start(&keeper(), &launch, Some(&clock)).unwrap());
    assert!(lines[0].starts_with("libm.so.6:/"), "{lines:?}");
}

#[test]
fn only_the_processes_that_do_the_work_decide_whether_the_clock_is_followed() {
    let (folder, clock) = clock();
    compile("listener.c", &[], &folder.path().join("plain"));
    compile("listener.c", &["-DGO"], &folder.path().join("go"));

    for (script, is_followed) in [
        ("./plain; true", true),
        ("LD_PRELOAD= sleep 999 & ./plain; true", true),
        ("sleep 999 & LD_PRELOAD= ./plain; true", false),
        ("sleep 999 & ./go; true", false),
        ("sh -c 'echo ready; read line'; true", true),
        ("LD_PRELOAD= sh -c 'echo ready; read line'; true", false),
    ] {
        let launch = Launch { folder: Some(folder.path().into()), ..shell(script) };
        let mut process = Process::start(&keeper(), &launch, Some(&clock)).unwrap();
        assert_eq!(first_line(&mut process), "ready");
        assert_eq!(process.follows_clock(), is_followed, "{script}");
    }
}
