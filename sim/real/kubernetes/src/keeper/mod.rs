//! The keeper: one small pod that holds a copy of all parts' results, so that nobody has to follow their logs.
//!
//! A night's results have gigabytes, which is too much for ConfigMaps, and few clusters have a volume that many
//! nodes can write. So each part's [`Courier`] sends its lines to one [`Store`], which `kubectl exec` reads.
//!
//! The keeper is a Job of its own. It starts first, so that the parts cannot take its room, and it outlives their
//! Job, whatever the time to live of that.
//!
//! A courier opens each connection with a line that has the key, and the store answers with its id. The store then
//! confirms each line with a newline, once it is on the disk. The port gives out no results.
//!
//! Logs alone are not enough: Kubernetes usually rotates a pod's log at 10 MiB, which is about 5,000 runs, and an
//! autoscaler removes ended pods with their node. The keeper's port has no encryption.
//!
//! The keeper and its volume go a week after a part last called or the keeper last started. Other objects from
//! `--manifests` stay until the user deletes them. Someone who has only `kubectl` gets a file for `trial campaign
//! merge` from `kubectl exec job/NAME-keeper -- trial pod read /trial/results`.

mod courier;
mod manifest;
mod reader;
mod store;
#[cfg(test)]
mod tests;

use std::hash::{BuildHasher, RandomState};
use std::time::Duration;

pub use courier::Courier;
pub use manifest::KeeperSpec;
pub(crate) use manifest::{PARTS, is_keeper, name_for};
pub(crate) use reader::Reader;
pub use store::Store;

/// The variable that gives a part the keeper's address.
pub const ADDRESS_VARIABLE: &str = "KEEPER_ADDRESS";
/// The variable with the key that keeps other pods of the cluster from adding results.
pub const KEY_VARIABLE: &str = "KEEPER_KEY";
/// The time for which results wait for their owner. It covers a long weekend.
pub const RETENTION: Duration = Duration::from_secs(7 * 24 * 3_600);
/// The rights that a keeper needs beyond those for the parts.
pub const RIGHTS: [&str; 2] = ["create services", READ_RIGHT];
pub(crate) const READ_RIGHT: &str = "create pods/exec";

/// The folder of the store in its pod.
const FOLDER: &str = "/trial/results";
/// The silence after which a connection is taken for dead.
const STALE: Duration = Duration::from_secs(30);

fn random_id() -> String {
    let keyed = RandomState::new();
    format!("{:016x}{:016x}", keyed.hash_one(0), keyed.hash_one(1))
}
