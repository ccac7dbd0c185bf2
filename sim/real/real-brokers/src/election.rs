//! Reads a server's `quorum-state` file.

use std::path::Path;

use trial_node::{LeaderEpoch, NodeId};

/// The folder of the metadata log.
pub(crate) const METADATA_LOG: &str = "__cluster_metadata-0";

/// The part of a server's state in the quorum that outlasts its process.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Election {
    pub epoch: LeaderEpoch,
    pub leader: Option<NodeId>,
    pub voted_for: Option<NodeId>,
}

impl Election {
    pub fn read(folder: &Path) -> Option<Election> {
        let state: serde_json::Value =
            serde_json::from_slice(&std::fs::read(folder.join("quorum-state")).ok()?).ok()?;
        let number = |key: &str| i32::try_from(state[key].as_i64()?).ok();
        let node = |key| number(key).filter(|id| *id >= 0).map(NodeId);
        Some(Election {
            epoch: LeaderEpoch(number("leaderEpoch")?),
            leader: node("leaderId"),
            voted_for: node("votedId"),
        })
    }
}
