//! Checks that the kinds of file which 0.6.0 first wrote mean the same: an imported repository, an error's replay and a
//! sweep.

use super::{V0_6, answer, printed};
use crate::harness::{text, trial_in};

#[test]
fn an_imported_repository_passes() {
    printed(&V0_6.unpack("repository").join("files"), &["run", "shop.toml", "--no-reruns"]);
}

#[test]
fn the_replay_of_an_error_is_red_until_its_fix_is_applied() {
    let folder = V0_6.unpack("error").join("files");
    let red = trial_in(&folder).args(["run", "slow-batch.toml", "--no-reruns"]).output().unwrap();
    assert_eq!(red.status.code(), Some(1), "{}{}", text(&red.stdout), text(&red.stderr));

    printed(&folder, &["run", "slow-batch.toml", "--no-reruns", "--set", "max.poll.records=50"]);
}

#[test]
fn a_sweep_is_compared() {
    let comparison = answer(&V0_6.unpack("sweep").join("files"), "compare sweep sweep");
    assert_eq!(comparison["loads"][0]["figures"][0]["values"].as_array().unwrap().len(), 2);
}
