//! Checks that the flags and keys of earlier releases mean what their new names mean.

use std::path::Path;

use crate::harness::{folder, text, trial_in};

fn printed(folder: &Path, line: &str) -> String {
    let output = trial_in(folder).args(line.split(' ')).output().unwrap();
    text(&output.stdout) + &text(&output.stderr)
}

#[test]
fn a_flag_works_under_both_names() {
    let folder = folder("renamed-flags");
    for (line, names, answer) in [
        ("list FLAG", ["--kafka-bugs", "--kafka-faults"], "sixth-batch"),
        ("list FLAG", ["--fixed-bugs", "--bugs"], "vote-forgotten"),
        ("run leader-crash FLAG none.txt", ["--payload", "--corpus"], "--payload none.txt: cannot be read"),
        ("bench FLAG x", ["--shard", "--share"], "for '--shard"),
        ("bench FLAG x", ["--processing-time", "--job-time"], "for '--processing-time"),
        ("calibrate FLAG", ["--output", "--out"], "required for '--output"),
        ("confirm FLAG=x", ["--no-fix", "--no-cure"], "for '--no-fix"),
    ] {
        for name in names {
            let printed = printed(&folder, &line.replace("FLAG", name));
            assert!(printed.contains(answer), "{name}: {printed}");
        }
    }
}
