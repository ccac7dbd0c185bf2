//! Runs ordinary programs with the library of real brokers.

use std::os::unix::fs::MetadataExt;
use std::time::Duration;

use tempfile::TempDir;
use trial_process::{DiskEffect, FileChange, FileEvent, HostControls, run_to_end};

use crate::{PATIENCE, keeper, shell};

struct Host {
    controls: HostControls,
    disk: TempDir,
}

impl Host {
    fn new() -> Host {
        let disk = tempfile::tempdir().unwrap();
        Host { controls: HostControls::create(disk.path(), disk.path()).unwrap(), disk }
    }

    fn run(&self, script: &str) -> String {
        let mut launch = shell(script);
        launch.folder = Some(self.disk.path().to_owned());
        launch.env.push(("LC_ALL".into(), "C".into()));
        self.controls.attach(&mut launch);
        let ended = run_to_end(&keeper(), &launch, PATIENCE).unwrap();
        String::from_utf8(ended.stdout).unwrap() + &ended.stderr
    }

    fn wall(&self) -> Duration {
        Duration::from_nanos(self.run("date +%s%N").trim().parse().unwrap())
    }
}

#[test]
fn the_wall_clock_can_be_wrong() {
    let host = Host::new();
    assert!(!host.controls.is_obeyed());
    let began = host.wall();
    assert!(host.controls.is_obeyed());

    host.controls.set_skew(-86_400_000_000_000).unwrap();
    assert!(host.wall() < began);
}

#[test]
fn a_rule_fails_only_its_folder_until_it_ends() {
    let host = Host::new();
    let write = |folder| {
        host.run(&format!("mkdir -p {folder}; dd if=/dev/zero of={folder}/a count=1 conv=fsync status=none"))
    };
    for (effect, error) in [
        (DiskEffect::NoSpace, "No space left"),
        (DiskEffect::FailWrite, "Input/output error"),
        (DiskEffect::FailSync, "fsync failed"),
    ] {
        host.controls.aim_rule(3, Some("orders-1")).unwrap();
        host.controls.set_effects(3, &[effect]).unwrap();
        assert_eq!((write("orders-10").as_str(), host.controls.has_hit(3)), ("", false));
        assert!(write("orders-1").contains(error) && host.controls.has_hit(3), "{effect:?}");

        host.controls.set_effects(3, &[]).unwrap();
        assert_eq!(write("orders-1"), "");
    }
}

#[test]
fn creations_and_syncs_are_noted_once() {
    let mut host = Host::new();
    host.run("printf abc >a; sync a");
    let inode = host.disk.path().join("a").metadata().unwrap().ino();
    let event = |size, change| FileEvent { inode, size, change };
    assert_eq!(
        host.controls.take_events().unwrap(),
        [event(0, FileChange::Shortened), event(3, FileChange::Synced)]
    );
    assert_eq!(host.controls.take_events().unwrap(), []);
}

#[test]
fn writes_are_noted_only_for_segments() {
    let mut host = Host::new();
    host.run(
        "perl -e 'for (qw(a.log a.index)) { open F, q(>), $_; print F 1; close F } rename q(a.log), q(b)'",
    );
    let changes = host.controls.take_events().unwrap().into_iter().map(|it| it.change);
    let changes = Vec::from_iter(changes.filter(|it| *it != FileChange::Shortened));
    assert_eq!(changes, [FileChange::Moved, FileChange::Written, FileChange::Moved]);
}
