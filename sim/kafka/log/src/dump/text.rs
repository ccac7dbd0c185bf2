//! Formats values the way `kafka-dump-log` does.

use std::fmt;

use trial_wire::ControlRecord;
use trial_wire::messages::LeaderChangeMessage;
use trial_wire::messages::leader_change_message::Voter;

use crate::uuid_text;

/// An optional number, printed like Java's `OptionalLong`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Optional(pub Option<i64>);

impl fmt::Display for Optional {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            Some(value) => write!(f, "OptionalLong[{value}]"),
            None => f.write_str("OptionalLong.empty"),
        }
    }
}

/// Formats a control record's payload, which is printed after the record's other fields.
pub(super) fn control(record: &ControlRecord) -> String {
    match record {
        ControlRecord::Abort(end) => {
            format!("endTxnMarker: ABORT coordinatorEpoch: {}", end.coordinator_epoch)
        }
        ControlRecord::Commit(end) => {
            format!("endTxnMarker: COMMIT coordinatorEpoch: {}", end.coordinator_epoch)
        }
        ControlRecord::LeaderChange(change) => leader_change(change),
        ControlRecord::SnapshotHeader(header) => format!(
            "SnapshotHeader {{\"version\":{},\"lastContainedLogTimestamp\":{}}}",
            header.version, header.last_contained_log_timestamp
        ),
        ControlRecord::SnapshotFooter(footer) => {
            format!("SnapshotFooter {{\"version\":{}}}", footer.version)
        }
        ControlRecord::KRaftVersion(version) => format!(
            "KRaftVersion {{\"version\":{},\"kRaftVersion\":{}}}",
            version.version, version.k_raft_version
        ),
        ControlRecord::KRaftVoters(voters) => {
            let voter = |voter: &trial_wire::messages::voters_record::Voter| {
                let endpoints = voter.endpoints.iter().map(|endpoint| {
                    format!(
                        "{{\"name\":\"{}\",\"host\":\"{}\",\"port\":{}}}",
                        endpoint.name.as_str(),
                        endpoint.host.as_str(),
                        endpoint.port
                    )
                });
                let range = &voter.k_raft_version_feature;
                format!(
                    "{{\"voterId\":{},\"voterDirectoryId\":\"{}\",\"endpoints\":[{}],\
                     \"kRaftVersionFeature\":{{\"minSupportedVersion\":{},\"maxSupportedVersion\":{}}}}}",
                    voter.voter_id.0,
                    uuid_text::encode(voter.voter_directory_id),
                    endpoints.collect::<Vec<_>>().join(","),
                    range.min_supported_version,
                    range.max_supported_version
                )
            };

            let all: Vec<String> = voters.voters.iter().map(voter).collect();
            format!("KRaftVoters {{\"version\":{},\"voters\":[{}]}}", voters.version, all.join(","))
        }
    }
}

fn leader_change(change: &LeaderChangeMessage) -> String {
    let voter = |voter: &Voter| match (change.version, uuid_text::encode(voter.voter_directory_id)) {
        (0, _) => format!(r#"{{"voterId":{}}}"#, voter.voter_id),
        (_, directory) => format!(r#"{{"voterId":{},"voterDirectoryId":"{directory}"}}"#, voter.voter_id),
    };
    let list = |voters: &[Voter]| voters.iter().map(voter).collect::<Vec<_>>().join(",");
    format!(
        r#"LeaderChange: {{"version":{},"leaderId":{},"voters":[{}],"grantingVoters":[{}]}}"#,
        change.version,
        change.leader_id.0,
        list(&change.voters),
        list(&change.granting_voters)
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_leader_change_names_its_voters() {
        let change = LeaderChangeMessage::default()
            .with_leader_id(2.into())
            .with_voters(vec![Voter::default().with_voter_id(3)]);
        assert_eq!(
            control(&ControlRecord::LeaderChange(change)),
            r#"LeaderChange: {"version":0,"leaderId":2,"voters":[{"voterId":3}],"grantingVoters":[]}"#
        );
    }
}
