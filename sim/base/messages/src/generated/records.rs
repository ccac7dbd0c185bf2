//! The value of each control record. Generated from Kafka 3.9.1 and 4.4.0 by `scripts/generate/messages`; do not edit.

messages! {
    end_txn_marker {
        EndTxnMarker {
            coordinator_epoch with_coordinator_epoch: i32, field(0, 0);
        }
    }
    k_raft_version_record {
        KRaftVersionRecord {
            version with_version: i16, field(0, 0);
            k_raft_version with_k_raft_version: i16, field(0, 0);
        }
    }
    leader_change_message {
        LeaderChangeMessage {
            version with_version: i16, field(0, 1);
            leader_id with_leader_id: BrokerId, field(0, 1);
            voters with_voters: Vec<Voter>, field(0, 1);
            granting_voters with_granting_voters: Vec<Voter>, field(0, 1);
        }
        Voter {
            voter_id with_voter_id: i32, field(0, 1);
            voter_directory_id with_voter_directory_id: Uuid, field(1, 1);
        }
    }
    snapshot_footer_record {
        SnapshotFooterRecord {
            version with_version: i16, field(0, 0);
        }
    }
    snapshot_header_record {
        SnapshotHeaderRecord {
            version with_version: i16, field(0, 0);
            last_contained_log_timestamp with_last_contained_log_timestamp: i64, field(0, 0);
        }
    }
    voters_record {
        VotersRecord {
            version with_version: i16, field(0, 0);
            voters with_voters: Vec<Voter>, field(0, 0);
        }
        Voter {
            voter_id with_voter_id: BrokerId, field(0, 0);
            voter_directory_id with_voter_directory_id: Uuid, field(0, 0);
            endpoints with_endpoints: Vec<Endpoint>, field(0, 0);
            k_raft_version_feature with_k_raft_version_feature: KRaftVersionFeature, field(0, 0);
        }
        Endpoint {
            name with_name: StrBytes, field(0, 0);
            host with_host: StrBytes, field(0, 0);
            port with_port: u16, field(0, 0);
        }
        KRaftVersionFeature {
            min_supported_version with_min_supported_version: i16, field(0, 0);
            max_supported_version with_max_supported_version: i16, field(0, 0);
        }
    }
}
