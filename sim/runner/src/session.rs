//! Recognizes a recorded session and refers to its inputs. `trial-serve` writes, reads and replays the file.

use std::fs::File;
use std::io::Read;
use std::path::Path;

use serde::{Deserialize, Serialize};
use trial_node::Time;

/// The first bytes of a session file.
pub const MAGIC: &[u8; 8] = b"TRIALSES";

/// Refers to one input of a session file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct InputRef {
    /// The entry's position in the file.
    pub index: usize,
    /// The time at which to apply it.
    pub at: Time,
    /// The recorded connection; `None` for the operator's commands.
    pub connection: Option<u64>,
}

/// Returns true if `path` is a regular file that begins as a session does.
pub fn is_at(path: &Path) -> bool {
    let mut start = [0; MAGIC.len()];
    path.is_file()
        && File::open(path).and_then(|mut file| file.read_exact(&mut start)).is_ok()
        && start == *MAGIC
}
