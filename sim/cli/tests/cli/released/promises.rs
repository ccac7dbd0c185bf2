//! Checks that the kinds of file which users could first write for 0.5.0 mean the same: promises, and what `trial init`
//! wrote.

use super::{V0_5, printed};
use crate::harness::{text, trial_in};

#[test]
fn the_files_of_init_pass_their_first_aimed_faults() {
    let folder = V0_5.unpack("init").join("files");
    printed(&folder, &["check", "test-settings.toml"]);

    for kind in ["topic", "pipeline", "sql", "cdc", "mirror", "queue"] {
        let file = format!("{kind}.toml");
        printed(&folder, &["check", &file]);
        printed(
            &folder,
            &["campaign", &file, "--seeds", "4", "--jobs", "1", "--allow", "fault-skipped", "--report", kind],
        );
        assert!(folder.join(kind).join("campaign.html").is_file(), "{kind}");
    }
}

#[test]
fn a_broken_promise_is_red_until_its_fix_is_applied() {
    let folder = V0_5.unpack("promise").join("files");
    let red = trial_in(&folder).args(["run", "incident.toml", "--jobs", "1", "--details"]).output().unwrap();
    let said = text(&red.stdout);
    assert_eq!(red.status.code(), Some(1), "{said}{}", text(&red.stderr));
    assert!(said.contains("acks=all"), "{said}");

    printed(&folder, &["run", "incident.toml", "--set", "workload.1.producer.acks=all", "--no-reruns"]);
}
