//! The body of each request. Generated from Kafka 3.9.1 and 4.4.0 by `scripts/generate/messages`; do not edit.

messages! {
    produce_request {
        ProduceRequest {
            transactional_id with_transactional_id: Option<TransactionalId>, field(3, 13);
            acks with_acks: i16, field(0, 13);
            timeout_ms with_timeout_ms: i32, field(0, 13);
            topic_data with_topic_data: Vec<TopicProduceData>, field(0, 13);
        }
        TopicProduceData {
            name with_name: TopicName, ignorable(0, 12);
            topic_id with_topic_id: Uuid, ignorable(13, 13);
            partition_data with_partition_data: Vec<PartitionProduceData>, field(0, 13);
        }
        PartitionProduceData {
            index with_index: i32, field(0, 13);
            records with_records: Option<Bytes> = Some(Default::default()), field(0, 13);
        }
    }
    fetch_request {
        FetchRequest {
            cluster_id with_cluster_id: Option<StrBytes>, tag(0, 12, 18);
            replica_id with_replica_id: BrokerId = BrokerId(-1), field(0, 14);
            replica_state with_replica_state: ReplicaState, tag(1, 15, 18);
            max_wait_ms with_max_wait_ms: i32, field(0, 18);
            min_bytes with_min_bytes: i32, field(0, 18);
            max_bytes with_max_bytes: i32 = 0x7fffffff, ignorable(3, 18);
            isolation_level with_isolation_level: i8, ignorable(4, 18);
            session_id with_session_id: i32, ignorable(7, 18);
            session_epoch with_session_epoch: i32 = -1, ignorable(7, 18);
            topics with_topics: Vec<FetchTopic>, field(0, 18);
            forgotten_topics_data with_forgotten_topics_data: Vec<ForgottenTopic>, field(7, 18);
            rack_id with_rack_id: StrBytes, ignorable(11, 18);
        }
        ReplicaState {
            replica_id with_replica_id: BrokerId = BrokerId(-1), field(15, 18);
            replica_epoch with_replica_epoch: i64 = -1, field(15, 18);
        }
        FetchTopic {
            topic with_topic: TopicName, ignorable(0, 12);
            topic_id with_topic_id: Uuid, ignorable(13, 18);
            partitions with_partitions: Vec<FetchPartition>, field(0, 18);
        }
        FetchPartition {
            partition with_partition: i32, field(0, 18);
            current_leader_epoch with_current_leader_epoch: i32 = -1, ignorable(9, 18);
            fetch_offset with_fetch_offset: i64, field(0, 18);
            last_fetched_epoch with_last_fetched_epoch: i32 = -1, field(12, 18);
            log_start_offset with_log_start_offset: i64 = -1, ignorable(5, 18);
            partition_max_bytes with_partition_max_bytes: i32, field(0, 18);
            replica_directory_id with_replica_directory_id: Uuid, tag(0, 17, 18);
            high_watermark with_high_watermark: i64 = 9223372036854775807, tag(1, 18, 18);
        }
        ForgottenTopic {
            topic with_topic: TopicName, ignorable(7, 12);
            topic_id with_topic_id: Uuid, ignorable(13, 18);
            partitions with_partitions: Vec<i32>, field(7, 18);
        }
    }
    list_offsets_request {
        ListOffsetsRequest {
            replica_id with_replica_id: BrokerId, field(0, 11);
            isolation_level with_isolation_level: i8, field(2, 11);
            topics with_topics: Vec<ListOffsetsTopic>, field(0, 11);
            timeout_ms with_timeout_ms: i32, ignorable(10, 11);
        }
        ListOffsetsTopic {
            name with_name: TopicName, field(0, 11);
            partitions with_partitions: Vec<ListOffsetsPartition>, field(0, 11);
        }
        ListOffsetsPartition {
            partition_index with_partition_index: i32, field(0, 11);
            current_leader_epoch with_current_leader_epoch: i32 = -1, ignorable(4, 11);
            timestamp with_timestamp: i64, field(0, 11);
            max_num_offsets with_max_num_offsets: i32 = 1, field(0, 0);
        }
    }
    metadata_request {
        MetadataRequest {
            topics with_topics: Option<Vec<MetadataRequestTopic>> = Some(Default::default()), field(0, 13);
            allow_auto_topic_creation with_allow_auto_topic_creation: bool = true, field(4, 13);
            include_cluster_authorized_operations with_include_cluster_authorized_operations: bool, field(8, 10);
            include_topic_authorized_operations with_include_topic_authorized_operations: bool, field(8, 13);
        }
        MetadataRequestTopic {
            topic_id with_topic_id: Uuid, ignorable(10, 13);
            name with_name: Option<TopicName> = Some(Default::default()), field(0, 13);
        }
    }
    offset_commit_request {
        OffsetCommitRequest {
            group_id with_group_id: GroupId, field(0, 10);
            generation_id_or_member_epoch with_generation_id_or_member_epoch: i32 = -1, ignorable(1, 10);
            member_id with_member_id: StrBytes, ignorable(1, 10);
            group_instance_id with_group_instance_id: Option<StrBytes>, field(7, 10);
            retention_time_ms with_retention_time_ms: i64 = -1, ignorable(2, 4);
            topics with_topics: Vec<OffsetCommitRequestTopic>, field(0, 10);
        }
        OffsetCommitRequestTopic {
            name with_name: TopicName, ignorable(0, 9);
            topic_id with_topic_id: Uuid, ignorable(10, 10);
            partitions with_partitions: Vec<OffsetCommitRequestPartition>, field(0, 10);
        }
        OffsetCommitRequestPartition {
            partition_index with_partition_index: i32, field(0, 10);
            committed_offset with_committed_offset: i64, field(0, 10);
            committed_leader_epoch with_committed_leader_epoch: i32 = -1, ignorable(6, 10);
            commit_timestamp with_commit_timestamp: i64 = -1, field(1, 1);
            committed_metadata with_committed_metadata: Option<StrBytes> = Some(Default::default()), field(0, 10);
        }
    }
    offset_fetch_request {
        OffsetFetchRequest {
            group_id with_group_id: GroupId, field(0, 7);
            topics with_topics: Option<Vec<OffsetFetchRequestTopic>> = Some(Default::default()), field(0, 7);
            groups with_groups: Vec<OffsetFetchRequestGroup>, field(8, 10);
            require_stable with_require_stable: bool, field(7, 10);
        }
        OffsetFetchRequestTopic {
            name with_name: TopicName, field(0, 7);
            partition_indexes with_partition_indexes: Vec<i32>, field(0, 7);
        }
        OffsetFetchRequestGroup {
            group_id with_group_id: GroupId, field(8, 10);
            member_id with_member_id: Option<StrBytes>, ignorable(9, 10);
            member_epoch with_member_epoch: i32 = -1, ignorable(9, 10);
            topics with_topics: Option<Vec<OffsetFetchRequestTopics>> = Some(Default::default()), field(8, 10);
        }
        OffsetFetchRequestTopics {
            name with_name: TopicName, ignorable(8, 9);
            topic_id with_topic_id: Uuid, ignorable(10, 10);
            partition_indexes with_partition_indexes: Vec<i32>, field(8, 10);
        }
    }
    find_coordinator_request {
        FindCoordinatorRequest {
            key with_key: StrBytes, field(0, 3);
            key_type with_key_type: i8, field(1, 6);
            coordinator_keys with_coordinator_keys: Vec<StrBytes>, field(4, 6);
        }
    }
    join_group_request {
        JoinGroupRequest {
            group_id with_group_id: GroupId, field(0, 9);
            session_timeout_ms with_session_timeout_ms: i32, field(0, 9);
            rebalance_timeout_ms with_rebalance_timeout_ms: i32 = -1, ignorable(1, 9);
            member_id with_member_id: StrBytes, field(0, 9);
            group_instance_id with_group_instance_id: Option<StrBytes>, field(5, 9);
            protocol_type with_protocol_type: StrBytes, field(0, 9);
            protocols with_protocols: Vec<JoinGroupRequestProtocol>, field(0, 9);
            reason with_reason: Option<StrBytes>, ignorable(8, 9);
        }
        JoinGroupRequestProtocol {
            name with_name: StrBytes, field(0, 9);
            metadata with_metadata: Bytes, field(0, 9);
        }
    }
    heartbeat_request {
        HeartbeatRequest {
            group_id with_group_id: GroupId, field(0, 4);
            generation_id with_generation_id: i32, field(0, 4);
            member_id with_member_id: StrBytes, field(0, 4);
            group_instance_id with_group_instance_id: Option<StrBytes>, field(3, 4);
        }
    }
    leave_group_request {
        LeaveGroupRequest {
            group_id with_group_id: GroupId, field(0, 5);
            member_id with_member_id: StrBytes, field(0, 2);
            members with_members: Vec<MemberIdentity>, field(3, 5);
        }
        MemberIdentity {
            member_id with_member_id: StrBytes, field(3, 5);
            group_instance_id with_group_instance_id: Option<StrBytes>, field(3, 5);
            reason with_reason: Option<StrBytes>, ignorable(5, 5);
        }
    }
    sync_group_request {
        SyncGroupRequest {
            group_id with_group_id: GroupId, field(0, 5);
            generation_id with_generation_id: i32, field(0, 5);
            member_id with_member_id: StrBytes, field(0, 5);
            group_instance_id with_group_instance_id: Option<StrBytes>, field(3, 5);
            protocol_type with_protocol_type: Option<StrBytes>, ignorable(5, 5);
            protocol_name with_protocol_name: Option<StrBytes>, ignorable(5, 5);
            assignments with_assignments: Vec<SyncGroupRequestAssignment>, field(0, 5);
        }
        SyncGroupRequestAssignment {
            member_id with_member_id: StrBytes, field(0, 5);
            assignment with_assignment: Bytes, field(0, 5);
        }
    }
    describe_groups_request {
        DescribeGroupsRequest {
            groups with_groups: Vec<GroupId>, field(0, 6);
            include_authorized_operations with_include_authorized_operations: bool, field(3, 6);
        }
    }
    list_groups_request {
        ListGroupsRequest {
            states_filter with_states_filter: Vec<StrBytes>, field(4, 5);
            types_filter with_types_filter: Vec<StrBytes>, field(5, 5);
        }
    }
    sasl_handshake_request {
        SaslHandshakeRequest {
            mechanism with_mechanism: StrBytes, field(0, 1);
        }
    }
    api_versions_request {
        ApiVersionsRequest {
            client_software_name with_client_software_name: StrBytes, ignorable(3, 5);
            client_software_version with_client_software_version: StrBytes, ignorable(3, 5);
            cluster_id with_cluster_id: Option<StrBytes>, ignorable(5, 5);
            node_id with_node_id: i32 = -1, ignorable(5, 5);
        }
    }
    create_topics_request {
        CreateTopicsRequest {
            topics with_topics: Vec<CreatableTopic>, field(0, 7);
            timeout_ms with_timeout_ms: i32 = 60000, field(0, 7);
            validate_only with_validate_only: bool, field(1, 7);
        }
        CreatableTopic {
            name with_name: TopicName, field(0, 7);
            num_partitions with_num_partitions: i32, field(0, 7);
            replication_factor with_replication_factor: i16, field(0, 7);
            assignments with_assignments: Vec<CreatableReplicaAssignment>, field(0, 7);
            configs with_configs: Vec<CreatableTopicConfig>, field(0, 7);
        }
        CreatableReplicaAssignment {
            partition_index with_partition_index: i32, field(0, 7);
            broker_ids with_broker_ids: Vec<BrokerId>, field(0, 7);
        }
        CreatableTopicConfig {
            name with_name: StrBytes, field(0, 7);
            value with_value: Option<StrBytes> = Some(Default::default()), field(0, 7);
        }
    }
    delete_topics_request {
        DeleteTopicsRequest {
            topics with_topics: Vec<DeleteTopicState>, field(6, 6);
            topic_names with_topic_names: Vec<TopicName>, ignorable(0, 5);
            timeout_ms with_timeout_ms: i32, field(0, 6);
        }
        DeleteTopicState {
            name with_name: Option<TopicName>, field(6, 6);
            topic_id with_topic_id: Uuid, field(6, 6);
        }
    }
    delete_records_request {
        DeleteRecordsRequest {
            topics with_topics: Vec<DeleteRecordsTopic>, field(0, 2);
            timeout_ms with_timeout_ms: i32, field(0, 2);
        }
        DeleteRecordsTopic {
            name with_name: TopicName, field(0, 2);
            partitions with_partitions: Vec<DeleteRecordsPartition>, field(0, 2);
        }
        DeleteRecordsPartition {
            partition_index with_partition_index: i32, field(0, 2);
            offset with_offset: i64, field(0, 2);
        }
    }
    init_producer_id_request {
        InitProducerIdRequest {
            transactional_id with_transactional_id: Option<TransactionalId> = Some(Default::default()), field(0, 6);
            transaction_timeout_ms with_transaction_timeout_ms: i32, field(0, 6);
            producer_id with_producer_id: ProducerId = ProducerId(-1), field(3, 6);
            producer_epoch with_producer_epoch: i16 = -1, field(3, 6);
            enable_2_pc with_enable_2_pc: bool, field(6, 6);
            keep_prepared_txn with_keep_prepared_txn: bool, field(6, 6);
        }
    }
    offset_for_leader_epoch_request {
        OffsetForLeaderEpochRequest {
            replica_id with_replica_id: BrokerId = BrokerId(-2), ignorable(3, 4);
            topics with_topics: Vec<OffsetForLeaderTopic>, field(0, 4);
        }
        OffsetForLeaderTopic {
            topic with_topic: TopicName, field(0, 4);
            partitions with_partitions: Vec<OffsetForLeaderPartition>, field(0, 4);
        }
        OffsetForLeaderPartition {
            partition with_partition: i32, field(0, 4);
            current_leader_epoch with_current_leader_epoch: i32 = -1, ignorable(2, 4);
            leader_epoch with_leader_epoch: i32, field(0, 4);
        }
    }
    add_partitions_to_txn_request {
        AddPartitionsToTxnRequest {
            transactions with_transactions: Vec<AddPartitionsToTxnTransaction>, field(4, 5);
            v3_and_below_transactional_id with_v3_and_below_transactional_id: TransactionalId, field(0, 3);
            v3_and_below_producer_id with_v3_and_below_producer_id: ProducerId, field(0, 3);
            v3_and_below_producer_epoch with_v3_and_below_producer_epoch: i16, field(0, 3);
            v3_and_below_topics with_v3_and_below_topics: Vec<AddPartitionsToTxnTopic>, field(0, 3);
        }
        AddPartitionsToTxnTransaction {
            transactional_id with_transactional_id: TransactionalId, field(4, 5);
            producer_id with_producer_id: ProducerId, field(4, 5);
            producer_epoch with_producer_epoch: i16, field(4, 5);
            verify_only with_verify_only: bool, field(4, 5);
            topics with_topics: Vec<AddPartitionsToTxnTopic>, field(4, 5);
        }
        AddPartitionsToTxnTopic {
            name with_name: TopicName, field(0, 5);
            partitions with_partitions: Vec<i32>, field(0, 5);
        }
    }
    add_offsets_to_txn_request {
        AddOffsetsToTxnRequest {
            transactional_id with_transactional_id: TransactionalId, field(0, 4);
            producer_id with_producer_id: ProducerId, field(0, 4);
            producer_epoch with_producer_epoch: i16, field(0, 4);
            group_id with_group_id: GroupId, field(0, 4);
        }
    }
    end_txn_request {
        EndTxnRequest {
            transactional_id with_transactional_id: TransactionalId, field(0, 5);
            producer_id with_producer_id: ProducerId, field(0, 5);
            producer_epoch with_producer_epoch: i16, field(0, 5);
            committed with_committed: bool, field(0, 5);
        }
    }
    write_txn_markers_request {
        WriteTxnMarkersRequest {
            markers with_markers: Vec<WritableTxnMarker>, field(0, 2);
        }
        WritableTxnMarker {
            producer_id with_producer_id: ProducerId, field(0, 2);
            producer_epoch with_producer_epoch: i16, field(0, 2);
            transaction_result with_transaction_result: bool, field(0, 2);
            topics with_topics: Vec<WritableTxnMarkerTopic>, field(0, 2);
            coordinator_epoch with_coordinator_epoch: i32, field(0, 2);
            transaction_version with_transaction_version: i8, ignorable(2, 2);
        }
        WritableTxnMarkerTopic {
            name with_name: TopicName, field(0, 2);
            partition_indexes with_partition_indexes: Vec<i32>, field(0, 2);
        }
    }
    txn_offset_commit_request {
        TxnOffsetCommitRequest {
            transactional_id with_transactional_id: TransactionalId, field(0, 6);
            group_id with_group_id: GroupId, field(0, 6);
            producer_id with_producer_id: ProducerId, field(0, 6);
            producer_epoch with_producer_epoch: i16, field(0, 6);
            generation_id with_generation_id: i32 = -1, field(3, 6);
            member_id with_member_id: StrBytes, field(3, 6);
            group_instance_id with_group_instance_id: Option<StrBytes>, field(3, 6);
            topics with_topics: Vec<TxnOffsetCommitRequestTopic>, field(0, 6);
        }
        TxnOffsetCommitRequestTopic {
            name with_name: TopicName, ignorable(0, 5);
            topic_id with_topic_id: Uuid, ignorable(6, 6);
            partitions with_partitions: Vec<TxnOffsetCommitRequestPartition>, field(0, 6);
        }
        TxnOffsetCommitRequestPartition {
            partition_index with_partition_index: i32, field(0, 6);
            committed_offset with_committed_offset: i64, field(0, 6);
            committed_leader_epoch with_committed_leader_epoch: i32 = -1, ignorable(2, 6);
            committed_metadata with_committed_metadata: Option<StrBytes> = Some(Default::default()), field(0, 6);
        }
    }
    describe_acls_request {
        DescribeAclsRequest {
            resource_type_filter with_resource_type_filter: i8, field(0, 3);
            resource_name_filter with_resource_name_filter: Option<StrBytes> = Some(Default::default()), field(0, 3);
            pattern_type_filter with_pattern_type_filter: i8 = 3, field(1, 3);
            principal_filter with_principal_filter: Option<StrBytes> = Some(Default::default()), field(0, 3);
            host_filter with_host_filter: Option<StrBytes> = Some(Default::default()), field(0, 3);
            operation with_operation: i8, field(0, 3);
            permission_type with_permission_type: i8, field(0, 3);
        }
    }
    create_acls_request {
        CreateAclsRequest {
            creations with_creations: Vec<AclCreation>, field(0, 3);
        }
        AclCreation {
            resource_type with_resource_type: i8, field(0, 3);
            resource_name with_resource_name: StrBytes, field(0, 3);
            resource_pattern_type with_resource_pattern_type: i8 = 3, field(1, 3);
            principal with_principal: StrBytes, field(0, 3);
            host with_host: StrBytes, field(0, 3);
            operation with_operation: i8, field(0, 3);
            permission_type with_permission_type: i8, field(0, 3);
        }
    }
    delete_acls_request {
        DeleteAclsRequest {
            filters with_filters: Vec<DeleteAclsFilter>, field(0, 3);
        }
        DeleteAclsFilter {
            resource_type_filter with_resource_type_filter: i8, field(0, 3);
            resource_name_filter with_resource_name_filter: Option<StrBytes> = Some(Default::default()), field(0, 3);
            pattern_type_filter with_pattern_type_filter: i8 = 3, field(1, 3);
            principal_filter with_principal_filter: Option<StrBytes> = Some(Default::default()), field(0, 3);
            host_filter with_host_filter: Option<StrBytes> = Some(Default::default()), field(0, 3);
            operation with_operation: i8, field(0, 3);
            permission_type with_permission_type: i8, field(0, 3);
        }
    }
    describe_configs_request {
        DescribeConfigsRequest {
            resources with_resources: Vec<DescribeConfigsResource>, field(0, 4);
            include_synonyms with_include_synonyms: bool, field(1, 4);
            include_documentation with_include_documentation: bool, field(3, 4);
        }
        DescribeConfigsResource {
            resource_type with_resource_type: i8, field(0, 4);
            resource_name with_resource_name: StrBytes, field(0, 4);
            configuration_keys with_configuration_keys: Option<Vec<StrBytes>> = Some(Default::default()), field(0, 4);
        }
    }
    alter_configs_request {
        AlterConfigsRequest {
            resources with_resources: Vec<AlterConfigsResource>, field(0, 2);
            validate_only with_validate_only: bool, field(0, 2);
        }
        AlterConfigsResource {
            resource_type with_resource_type: i8, field(0, 2);
            resource_name with_resource_name: StrBytes, field(0, 2);
            configs with_configs: Vec<AlterableConfig>, field(0, 2);
        }
        AlterableConfig {
            name with_name: StrBytes, field(0, 2);
            value with_value: Option<StrBytes> = Some(Default::default()), field(0, 2);
        }
    }
    alter_replica_log_dirs_request {
        AlterReplicaLogDirsRequest {
            dirs with_dirs: Vec<AlterReplicaLogDir>, field(0, 2);
        }
        AlterReplicaLogDir {
            path with_path: StrBytes, field(0, 2);
            topics with_topics: Vec<AlterReplicaLogDirTopic>, field(0, 2);
        }
        AlterReplicaLogDirTopic {
            name with_name: TopicName, field(0, 2);
            partitions with_partitions: Vec<i32>, field(0, 2);
        }
    }
    describe_log_dirs_request {
        DescribeLogDirsRequest {
            topics with_topics: Option<Vec<DescribableLogDirTopic>> = Some(Default::default()), field(0, 5);
        }
        DescribableLogDirTopic {
            topic with_topic: TopicName, field(0, 5);
            partitions with_partitions: Vec<i32>, field(0, 5);
        }
    }
    sasl_authenticate_request {
        SaslAuthenticateRequest {
            auth_bytes with_auth_bytes: Bytes, field(0, 2);
        }
    }
    create_partitions_request {
        CreatePartitionsRequest {
            topics with_topics: Vec<CreatePartitionsTopic>, field(0, 3);
            timeout_ms with_timeout_ms: i32, field(0, 3);
            validate_only with_validate_only: bool, field(0, 3);
        }
        CreatePartitionsTopic {
            name with_name: TopicName, field(0, 3);
            count with_count: i32, field(0, 3);
            assignments with_assignments: Option<Vec<CreatePartitionsAssignment>> = Some(Default::default()), field(0, 3);
        }
        CreatePartitionsAssignment {
            broker_ids with_broker_ids: Vec<BrokerId>, field(0, 3);
        }
    }
    create_delegation_token_request {
        CreateDelegationTokenRequest {
            owner_principal_type with_owner_principal_type: Option<StrBytes> = Some(Default::default()), field(3, 3);
            owner_principal_name with_owner_principal_name: Option<StrBytes> = Some(Default::default()), field(3, 3);
            renewers with_renewers: Vec<CreatableRenewers>, field(0, 3);
            max_lifetime_ms with_max_lifetime_ms: i64, field(0, 3);
        }
        CreatableRenewers {
            principal_type with_principal_type: StrBytes, field(0, 3);
            principal_name with_principal_name: StrBytes, field(0, 3);
        }
    }
    renew_delegation_token_request {
        RenewDelegationTokenRequest {
            hmac with_hmac: Bytes, field(0, 2);
            renew_period_ms with_renew_period_ms: i64, field(0, 2);
        }
    }
    expire_delegation_token_request {
        ExpireDelegationTokenRequest {
            hmac with_hmac: Bytes, field(0, 2);
            expiry_time_period_ms with_expiry_time_period_ms: i64, field(0, 2);
        }
    }
    describe_delegation_token_request {
        DescribeDelegationTokenRequest {
            owners with_owners: Option<Vec<DescribeDelegationTokenOwner>> = Some(Default::default()), field(0, 3);
        }
        DescribeDelegationTokenOwner {
            principal_type with_principal_type: StrBytes, field(0, 3);
            principal_name with_principal_name: StrBytes, field(0, 3);
        }
    }
    delete_groups_request {
        DeleteGroupsRequest {
            groups_names with_groups_names: Vec<GroupId>, field(0, 3);
        }
    }
    elect_leaders_request {
        ElectLeadersRequest {
            election_type with_election_type: i8, field(1, 2);
            topic_partitions with_topic_partitions: Option<Vec<TopicPartitions>> = Some(Default::default()), field(0, 2);
            timeout_ms with_timeout_ms: i32 = 60000, field(0, 2);
        }
        TopicPartitions {
            topic with_topic: TopicName, field(0, 2);
            partitions with_partitions: Vec<i32>, field(0, 2);
        }
    }
    incremental_alter_configs_request {
        IncrementalAlterConfigsRequest {
            resources with_resources: Vec<AlterConfigsResource>, field(0, 1);
            validate_only with_validate_only: bool, field(0, 1);
        }
        AlterConfigsResource {
            resource_type with_resource_type: i8, field(0, 1);
            resource_name with_resource_name: StrBytes, field(0, 1);
            configs with_configs: Vec<AlterableConfig>, field(0, 1);
        }
        AlterableConfig {
            name with_name: StrBytes, field(0, 1);
            config_operation with_config_operation: i8, field(0, 1);
            value with_value: Option<StrBytes> = Some(Default::default()), field(0, 1);
        }
    }
    alter_partition_reassignments_request {
        AlterPartitionReassignmentsRequest {
            timeout_ms with_timeout_ms: i32 = 60000, field(0, 1);
            allow_replication_factor_change with_allow_replication_factor_change: bool = true, field(1, 1);
            topics with_topics: Vec<ReassignableTopic>, field(0, 1);
        }
        ReassignableTopic {
            name with_name: TopicName, field(0, 1);
            partitions with_partitions: Vec<ReassignablePartition>, field(0, 1);
        }
        ReassignablePartition {
            partition_index with_partition_index: i32, field(0, 1);
            replicas with_replicas: Option<Vec<BrokerId>>, field(0, 1);
        }
    }
    list_partition_reassignments_request {
        ListPartitionReassignmentsRequest {
            timeout_ms with_timeout_ms: i32 = 60000, field(0, 0);
            topics with_topics: Option<Vec<ListPartitionReassignmentsTopics>>, field(0, 0);
        }
        ListPartitionReassignmentsTopics {
            name with_name: TopicName, field(0, 0);
            partition_indexes with_partition_indexes: Vec<i32>, field(0, 0);
        }
    }
    offset_delete_request {
        OffsetDeleteRequest {
            group_id with_group_id: GroupId, field(0, 0);
            topics with_topics: Vec<OffsetDeleteRequestTopic>, field(0, 0);
        }
        OffsetDeleteRequestTopic {
            name with_name: TopicName, field(0, 0);
            partitions with_partitions: Vec<OffsetDeleteRequestPartition>, field(0, 0);
        }
        OffsetDeleteRequestPartition {
            partition_index with_partition_index: i32, field(0, 0);
        }
    }
    describe_client_quotas_request {
        DescribeClientQuotasRequest {
            components with_components: Vec<ComponentData>, field(0, 1);
            strict with_strict: bool, field(0, 1);
        }
        ComponentData {
            entity_type with_entity_type: StrBytes, field(0, 1);
            match_type with_match_type: i8, field(0, 1);
            _match with_match: Option<StrBytes> = Some(Default::default()), field(0, 1);
        }
    }
    alter_client_quotas_request {
        AlterClientQuotasRequest {
            entries with_entries: Vec<EntryData>, field(0, 1);
            validate_only with_validate_only: bool, field(0, 1);
        }
        EntryData {
            entity with_entity: Vec<EntityData>, field(0, 1);
            ops with_ops: Vec<OpData>, field(0, 1);
        }
        EntityData {
            entity_type with_entity_type: StrBytes, field(0, 1);
            entity_name with_entity_name: Option<StrBytes> = Some(Default::default()), field(0, 1);
        }
        OpData {
            key with_key: StrBytes, field(0, 1);
            value with_value: f64, field(0, 1);
            remove with_remove: bool, field(0, 1);
        }
    }
    describe_user_scram_credentials_request {
        DescribeUserScramCredentialsRequest {
            users with_users: Option<Vec<UserName>> = Some(Default::default()), field(0, 0);
        }
        UserName {
            name with_name: StrBytes, field(0, 0);
        }
    }
    alter_user_scram_credentials_request {
        AlterUserScramCredentialsRequest {
            deletions with_deletions: Vec<ScramCredentialDeletion>, field(0, 0);
            upsertions with_upsertions: Vec<ScramCredentialUpsertion>, field(0, 0);
        }
        ScramCredentialDeletion {
            name with_name: StrBytes, field(0, 0);
            mechanism with_mechanism: i8, field(0, 0);
        }
        ScramCredentialUpsertion {
            name with_name: StrBytes, field(0, 0);
            mechanism with_mechanism: i8, field(0, 0);
            iterations with_iterations: i32, field(0, 0);
            salt with_salt: Bytes, field(0, 0);
            salted_password with_salted_password: Bytes, field(0, 0);
        }
    }
    vote_request {
        VoteRequest {
            cluster_id with_cluster_id: Option<StrBytes>, field(0, 2);
            voter_id with_voter_id: BrokerId = BrokerId(-1), ignorable(1, 2);
            topics with_topics: Vec<TopicData>, field(0, 2);
        }
        TopicData {
            topic_name with_topic_name: TopicName, field(0, 2);
            partitions with_partitions: Vec<PartitionData>, field(0, 2);
        }
        PartitionData {
            partition_index with_partition_index: i32, field(0, 2);
            replica_epoch with_replica_epoch: i32, field(0, 2);
            replica_id with_replica_id: BrokerId, field(0, 2);
            replica_directory_id with_replica_directory_id: Uuid, ignorable(1, 2);
            voter_directory_id with_voter_directory_id: Uuid, ignorable(1, 2);
            last_offset_epoch with_last_offset_epoch: i32, field(0, 2);
            last_offset with_last_offset: i64, field(0, 2);
            pre_vote with_pre_vote: bool, field(2, 2);
        }
    }
    begin_quorum_epoch_request {
        BeginQuorumEpochRequest {
            cluster_id with_cluster_id: Option<StrBytes>, field(0, 1);
            voter_id with_voter_id: BrokerId = BrokerId(-1), ignorable(1, 1);
            topics with_topics: Vec<TopicData>, field(0, 1);
            leader_endpoints with_leader_endpoints: Vec<LeaderEndpoint>, ignorable(1, 1);
        }
        TopicData {
            topic_name with_topic_name: TopicName, field(0, 1);
            partitions with_partitions: Vec<PartitionData>, field(0, 1);
        }
        PartitionData {
            partition_index with_partition_index: i32, field(0, 1);
            voter_directory_id with_voter_directory_id: Uuid, ignorable(1, 1);
            leader_id with_leader_id: BrokerId, field(0, 1);
            leader_epoch with_leader_epoch: i32, field(0, 1);
        }
        LeaderEndpoint {
            name with_name: StrBytes, field(1, 1);
            host with_host: StrBytes, field(1, 1);
            port with_port: u16, field(1, 1);
        }
    }
    end_quorum_epoch_request {
        EndQuorumEpochRequest {
            cluster_id with_cluster_id: Option<StrBytes>, field(0, 1);
            topics with_topics: Vec<TopicData>, field(0, 1);
            leader_endpoints with_leader_endpoints: Vec<LeaderEndpoint>, ignorable(1, 1);
        }
        TopicData {
            topic_name with_topic_name: TopicName, field(0, 1);
            partitions with_partitions: Vec<PartitionData>, field(0, 1);
        }
        PartitionData {
            partition_index with_partition_index: i32, field(0, 1);
            leader_id with_leader_id: BrokerId, field(0, 1);
            leader_epoch with_leader_epoch: i32, field(0, 1);
            preferred_successors with_preferred_successors: Vec<i32>, ignorable(0, 0);
            preferred_candidates with_preferred_candidates: Vec<ReplicaInfo>, ignorable(1, 1);
        }
        ReplicaInfo {
            candidate_id with_candidate_id: BrokerId, field(1, 1);
            candidate_directory_id with_candidate_directory_id: Uuid, field(1, 1);
        }
        LeaderEndpoint {
            name with_name: StrBytes, field(1, 1);
            host with_host: StrBytes, field(1, 1);
            port with_port: u16, field(1, 1);
        }
    }
    describe_quorum_request {
        DescribeQuorumRequest {
            topics with_topics: Vec<TopicData>, field(0, 2);
        }
        TopicData {
            topic_name with_topic_name: TopicName, field(0, 2);
            partitions with_partitions: Vec<PartitionData>, field(0, 2);
        }
        PartitionData {
            partition_index with_partition_index: i32, field(0, 2);
        }
    }
    alter_partition_request {
        AlterPartitionRequest {
            broker_id with_broker_id: BrokerId, field(2, 3);
            broker_epoch with_broker_epoch: i64 = -1, field(2, 3);
            topics with_topics: Vec<TopicData>, field(2, 3);
        }
        TopicData {
            topic_id with_topic_id: Uuid, ignorable(2, 3);
            partitions with_partitions: Vec<PartitionData>, field(2, 3);
        }
        PartitionData {
            partition_index with_partition_index: i32, field(2, 3);
            leader_epoch with_leader_epoch: i32, field(2, 3);
            new_isr with_new_isr: Vec<BrokerId>, field(2, 2);
            new_isr_with_epochs with_new_isr_with_epochs: Vec<BrokerState>, field(3, 3);
            leader_recovery_state with_leader_recovery_state: i8, field(2, 3);
            partition_epoch with_partition_epoch: i32, field(2, 3);
        }
        BrokerState {
            broker_id with_broker_id: BrokerId, field(3, 3);
            broker_epoch with_broker_epoch: i64 = -1, field(3, 3);
        }
    }
    update_features_request {
        UpdateFeaturesRequest {
            timeout_ms with_timeout_ms: i32 = 60000, field(0, 2);
            feature_updates with_feature_updates: Vec<FeatureUpdateKey>, field(0, 2);
            validate_only with_validate_only: bool, field(1, 2);
        }
        FeatureUpdateKey {
            feature with_feature: StrBytes, field(0, 2);
            max_version_level with_max_version_level: i16, field(0, 2);
            allow_downgrade with_allow_downgrade: bool, field(0, 0);
            upgrade_type with_upgrade_type: i8 = 1, field(1, 2);
        }
    }
    envelope_request {
        EnvelopeRequest {
            request_data with_request_data: Bytes, field(0, 0);
            request_principal with_request_principal: Option<Bytes> = Some(Default::default()), field(0, 0);
            client_host_address with_client_host_address: Bytes, field(0, 0);
        }
    }
    fetch_snapshot_request {
        FetchSnapshotRequest {
            cluster_id with_cluster_id: Option<StrBytes>, tag(0, 0, 1);
            replica_id with_replica_id: BrokerId = BrokerId(-1), field(0, 1);
            max_bytes with_max_bytes: i32 = 0x7fffffff, field(0, 1);
            topics with_topics: Vec<TopicSnapshot>, field(0, 1);
        }
        TopicSnapshot {
            name with_name: TopicName, field(0, 1);
            partitions with_partitions: Vec<PartitionSnapshot>, field(0, 1);
        }
        PartitionSnapshot {
            partition with_partition: i32, field(0, 1);
            current_leader_epoch with_current_leader_epoch: i32, field(0, 1);
            snapshot_id with_snapshot_id: SnapshotId, field(0, 1);
            position with_position: i64, field(0, 1);
            replica_directory_id with_replica_directory_id: Uuid, tag(0, 1, 1);
        }
        SnapshotId {
            end_offset with_end_offset: i64, field(0, 1);
            epoch with_epoch: i32, field(0, 1);
        }
    }
    describe_cluster_request {
        DescribeClusterRequest {
            include_cluster_authorized_operations with_include_cluster_authorized_operations: bool, field(0, 2);
            endpoint_type with_endpoint_type: i8 = 1, field(1, 2);
            include_fenced_brokers with_include_fenced_brokers: bool, field(2, 2);
        }
    }
    describe_producers_request {
        DescribeProducersRequest {
            topics with_topics: Vec<TopicRequest>, field(0, 0);
        }
        TopicRequest {
            name with_name: TopicName, field(0, 0);
            partition_indexes with_partition_indexes: Vec<i32>, field(0, 0);
        }
    }
    broker_registration_request {
        BrokerRegistrationRequest {
            broker_id with_broker_id: BrokerId, field(0, 4);
            cluster_id with_cluster_id: StrBytes, field(0, 4);
            incarnation_id with_incarnation_id: Uuid, field(0, 4);
            listeners with_listeners: Vec<Listener>, field(0, 4);
            features with_features: Vec<Feature>, field(0, 4);
            rack with_rack: Option<StrBytes> = Some(Default::default()), field(0, 4);
            is_migrating_zk_broker with_is_migrating_zk_broker: bool, field(1, 4);
            log_dirs with_log_dirs: Vec<Uuid>, ignorable(2, 4);
            previous_broker_epoch with_previous_broker_epoch: i64 = -1, ignorable(3, 4);
        }
        Listener {
            name with_name: StrBytes, field(0, 4);
            host with_host: StrBytes, field(0, 4);
            port with_port: u16, field(0, 4);
            security_protocol with_security_protocol: i16, field(0, 4);
        }
        Feature {
            name with_name: StrBytes, field(0, 4);
            min_supported_version with_min_supported_version: i16, field(0, 4);
            max_supported_version with_max_supported_version: i16, field(0, 4);
        }
    }
    broker_heartbeat_request {
        BrokerHeartbeatRequest {
            broker_id with_broker_id: BrokerId, field(0, 2);
            broker_epoch with_broker_epoch: i64 = -1, field(0, 2);
            current_metadata_offset with_current_metadata_offset: i64, field(0, 2);
            want_fence with_want_fence: bool, field(0, 2);
            want_shut_down with_want_shut_down: bool, field(0, 2);
            offline_log_dirs with_offline_log_dirs: Vec<Uuid>, tag(0, 1, 2);
            cordoned_log_dirs with_cordoned_log_dirs: Option<Vec<Uuid>>, tag(1, 2, 2);
        }
    }
    unregister_broker_request {
        UnregisterBrokerRequest {
            broker_id with_broker_id: BrokerId, field(0, 0);
        }
    }
    describe_transactions_request {
        DescribeTransactionsRequest {
            transactional_ids with_transactional_ids: Vec<TransactionalId>, field(0, 0);
        }
    }
    list_transactions_request {
        ListTransactionsRequest {
            state_filters with_state_filters: Vec<StrBytes>, field(0, 2);
            producer_id_filters with_producer_id_filters: Vec<ProducerId>, field(0, 2);
            duration_filter with_duration_filter: i64 = -1, field(1, 2);
            transactional_id_pattern with_transactional_id_pattern: Option<StrBytes>, field(2, 2);
        }
    }
    allocate_producer_ids_request {
        AllocateProducerIdsRequest {
            broker_id with_broker_id: BrokerId, field(0, 0);
            broker_epoch with_broker_epoch: i64 = -1, field(0, 0);
        }
    }
    consumer_group_heartbeat_request {
        ConsumerGroupHeartbeatRequest {
            group_id with_group_id: GroupId, field(0, 1);
            member_id with_member_id: StrBytes, field(0, 1);
            member_epoch with_member_epoch: i32, field(0, 1);
            instance_id with_instance_id: Option<StrBytes>, field(0, 1);
            rack_id with_rack_id: Option<StrBytes>, field(0, 1);
            rebalance_timeout_ms with_rebalance_timeout_ms: i32 = -1, field(0, 1);
            subscribed_topic_names with_subscribed_topic_names: Option<Vec<TopicName>>, field(0, 1);
            subscribed_topic_regex with_subscribed_topic_regex: Option<StrBytes>, field(1, 1);
            server_assignor with_server_assignor: Option<StrBytes>, field(0, 1);
            topic_partitions with_topic_partitions: Option<Vec<TopicPartitions>>, field(0, 1);
        }
        TopicPartitions {
            topic_id with_topic_id: Uuid, field(0, 1);
            partitions with_partitions: Vec<i32>, field(0, 1);
        }
    }
    consumer_group_describe_request {
        ConsumerGroupDescribeRequest {
            group_ids with_group_ids: Vec<GroupId>, field(0, 1);
            include_authorized_operations with_include_authorized_operations: bool, field(0, 1);
        }
    }
    controller_registration_request {
        ControllerRegistrationRequest {
            controller_id with_controller_id: i32, field(0, 0);
            incarnation_id with_incarnation_id: Uuid, field(0, 0);
            zk_migration_ready with_zk_migration_ready: bool, field(0, 0);
            listeners with_listeners: Vec<Listener>, field(0, 0);
            features with_features: Vec<Feature>, field(0, 0);
        }
        Listener {
            name with_name: StrBytes, field(0, 0);
            host with_host: StrBytes, field(0, 0);
            port with_port: u16, field(0, 0);
            security_protocol with_security_protocol: i16, field(0, 0);
        }
        Feature {
            name with_name: StrBytes, field(0, 0);
            min_supported_version with_min_supported_version: i16, field(0, 0);
            max_supported_version with_max_supported_version: i16, field(0, 0);
        }
    }
    get_telemetry_subscriptions_request {
        GetTelemetrySubscriptionsRequest {
            client_instance_id with_client_instance_id: Uuid, field(0, 0);
        }
    }
    push_telemetry_request {
        PushTelemetryRequest {
            client_instance_id with_client_instance_id: Uuid, field(0, 0);
            subscription_id with_subscription_id: i32, field(0, 0);
            terminating with_terminating: bool, field(0, 0);
            compression_type with_compression_type: i8, field(0, 0);
            metrics with_metrics: Bytes, field(0, 0);
        }
    }
    assign_replicas_to_dirs_request {
        AssignReplicasToDirsRequest {
            broker_id with_broker_id: BrokerId, field(0, 0);
            broker_epoch with_broker_epoch: i64 = -1, field(0, 0);
            directories with_directories: Vec<DirectoryData>, field(0, 0);
        }
        DirectoryData {
            id with_id: Uuid, field(0, 0);
            topics with_topics: Vec<TopicData>, field(0, 0);
        }
        TopicData {
            topic_id with_topic_id: Uuid, field(0, 0);
            partitions with_partitions: Vec<PartitionData>, field(0, 0);
        }
        PartitionData {
            partition_index with_partition_index: i32, field(0, 0);
        }
    }
    list_config_resources_request {
        ListConfigResourcesRequest {
            resource_types with_resource_types: Vec<i8>, field(1, 1);
        }
    }
    describe_topic_partitions_request {
        DescribeTopicPartitionsRequest {
            topics with_topics: Vec<TopicRequest>, field(0, 0);
            response_partition_limit with_response_partition_limit: i32 = 2000, field(0, 0);
            cursor with_cursor: Option<Cursor>, field(0, 0);
        }
        TopicRequest {
            name with_name: TopicName, field(0, 0);
        }
        Cursor {
            topic_name with_topic_name: TopicName, field(0, 0);
            partition_index with_partition_index: i32, field(0, 0);
        }
    }
    share_group_heartbeat_request {
        ShareGroupHeartbeatRequest {
            group_id with_group_id: GroupId, field(1, 1);
            member_id with_member_id: StrBytes, field(1, 1);
            member_epoch with_member_epoch: i32, field(1, 1);
            rack_id with_rack_id: Option<StrBytes>, field(1, 1);
            subscribed_topic_names with_subscribed_topic_names: Option<Vec<TopicName>>, field(1, 1);
        }
    }
    share_group_describe_request {
        ShareGroupDescribeRequest {
            group_ids with_group_ids: Vec<GroupId>, field(1, 1);
            include_authorized_operations with_include_authorized_operations: bool, field(1, 1);
        }
    }
    share_fetch_request {
        ShareFetchRequest {
            group_id with_group_id: Option<GroupId>, field(1, 2);
            member_id with_member_id: Option<StrBytes> = Some(Default::default()), field(1, 2);
            share_session_epoch with_share_session_epoch: i32, field(1, 2);
            max_wait_ms with_max_wait_ms: i32, field(1, 2);
            min_bytes with_min_bytes: i32, field(1, 2);
            max_bytes with_max_bytes: i32 = 0x7fffffff, field(1, 2);
            max_records with_max_records: i32, field(1, 2);
            batch_size with_batch_size: i32, field(1, 2);
            share_acquire_mode with_share_acquire_mode: i8, ignorable(2, 2);
            is_renew_ack with_is_renew_ack: bool, field(2, 2);
            topics with_topics: Vec<FetchTopic>, field(1, 2);
            forgotten_topics_data with_forgotten_topics_data: Vec<ForgottenTopic>, field(1, 2);
        }
        FetchTopic {
            topic_id with_topic_id: Uuid, field(1, 2);
            partitions with_partitions: Vec<FetchPartition>, field(1, 2);
        }
        FetchPartition {
            partition_index with_partition_index: i32, field(1, 2);
            acknowledgement_batches with_acknowledgement_batches: Vec<AcknowledgementBatch>, field(1, 2);
        }
        AcknowledgementBatch {
            first_offset with_first_offset: i64, field(1, 2);
            last_offset with_last_offset: i64, field(1, 2);
            acknowledge_types with_acknowledge_types: Vec<i8>, field(1, 2);
        }
        ForgottenTopic {
            topic_id with_topic_id: Uuid, field(1, 2);
            partitions with_partitions: Vec<i32>, field(1, 2);
        }
    }
    share_acknowledge_request {
        ShareAcknowledgeRequest {
            group_id with_group_id: Option<GroupId>, field(1, 2);
            member_id with_member_id: Option<StrBytes> = Some(Default::default()), field(1, 2);
            share_session_epoch with_share_session_epoch: i32, field(1, 2);
            is_renew_ack with_is_renew_ack: bool, field(2, 2);
            topics with_topics: Vec<AcknowledgeTopic>, field(1, 2);
        }
        AcknowledgeTopic {
            topic_id with_topic_id: Uuid, field(1, 2);
            partitions with_partitions: Vec<AcknowledgePartition>, field(1, 2);
        }
        AcknowledgePartition {
            partition_index with_partition_index: i32, field(1, 2);
            acknowledgement_batches with_acknowledgement_batches: Vec<AcknowledgementBatch>, field(1, 2);
        }
        AcknowledgementBatch {
            first_offset with_first_offset: i64, field(1, 2);
            last_offset with_last_offset: i64, field(1, 2);
            acknowledge_types with_acknowledge_types: Vec<i8>, field(1, 2);
        }
    }
    add_raft_voter_request {
        AddRaftVoterRequest {
            cluster_id with_cluster_id: Option<StrBytes> = Some(Default::default()), field(0, 1);
            timeout_ms with_timeout_ms: i32, field(0, 1);
            voter_id with_voter_id: i32, field(0, 1);
            voter_directory_id with_voter_directory_id: Uuid, field(0, 1);
            listeners with_listeners: Vec<Listener>, field(0, 1);
            ack_when_committed with_ack_when_committed: bool = true, field(1, 1);
        }
        Listener {
            name with_name: StrBytes, field(0, 1);
            host with_host: StrBytes, field(0, 1);
            port with_port: u16, field(0, 1);
        }
    }
    remove_raft_voter_request {
        RemoveRaftVoterRequest {
            cluster_id with_cluster_id: Option<StrBytes> = Some(Default::default()), field(0, 0);
            voter_id with_voter_id: i32, field(0, 0);
            voter_directory_id with_voter_directory_id: Uuid, field(0, 0);
        }
    }
    update_raft_voter_request {
        UpdateRaftVoterRequest {
            cluster_id with_cluster_id: Option<StrBytes> = Some(Default::default()), field(0, 0);
            current_leader_epoch with_current_leader_epoch: i32, field(0, 0);
            voter_id with_voter_id: i32, field(0, 0);
            voter_directory_id with_voter_directory_id: Uuid, field(0, 0);
            listeners with_listeners: Vec<Listener>, field(0, 0);
            k_raft_version_feature with_k_raft_version_feature: KRaftVersionFeature, field(0, 0);
        }
        Listener {
            name with_name: StrBytes, field(0, 0);
            host with_host: StrBytes, field(0, 0);
            port with_port: u16, field(0, 0);
        }
        KRaftVersionFeature {
            min_supported_version with_min_supported_version: i16, field(0, 0);
            max_supported_version with_max_supported_version: i16, field(0, 0);
        }
    }
    initialize_share_group_state_request {
        InitializeShareGroupStateRequest {
            group_id with_group_id: StrBytes, field(0, 0);
            topics with_topics: Vec<InitializeStateData>, field(0, 0);
        }
        InitializeStateData {
            topic_id with_topic_id: Uuid, field(0, 0);
            partitions with_partitions: Vec<PartitionData>, field(0, 0);
        }
        PartitionData {
            partition with_partition: i32, field(0, 0);
            state_epoch with_state_epoch: i32, field(0, 0);
            start_offset with_start_offset: i64, field(0, 0);
        }
    }
    read_share_group_state_request {
        ReadShareGroupStateRequest {
            group_id with_group_id: StrBytes, field(0, 0);
            topics with_topics: Vec<ReadStateData>, field(0, 0);
        }
        ReadStateData {
            topic_id with_topic_id: Uuid, field(0, 0);
            partitions with_partitions: Vec<PartitionData>, field(0, 0);
        }
        PartitionData {
            partition with_partition: i32, field(0, 0);
            leader_epoch with_leader_epoch: i32, field(0, 0);
        }
    }
    write_share_group_state_request {
        WriteShareGroupStateRequest {
            group_id with_group_id: StrBytes, field(0, 1);
            topics with_topics: Vec<WriteStateData>, field(0, 1);
        }
        WriteStateData {
            topic_id with_topic_id: Uuid, field(0, 1);
            partitions with_partitions: Vec<PartitionData>, field(0, 1);
        }
        PartitionData {
            partition with_partition: i32, field(0, 1);
            state_epoch with_state_epoch: i32, field(0, 1);
            leader_epoch with_leader_epoch: i32, field(0, 1);
            start_offset with_start_offset: i64, field(0, 1);
            delivery_complete_count with_delivery_complete_count: i32 = -1, ignorable(1, 1);
            state_batches with_state_batches: Vec<StateBatch>, field(0, 1);
        }
        StateBatch {
            first_offset with_first_offset: i64, field(0, 1);
            last_offset with_last_offset: i64, field(0, 1);
            delivery_state with_delivery_state: i8, field(0, 1);
            delivery_count with_delivery_count: i16, field(0, 1);
        }
    }
    delete_share_group_state_request {
        DeleteShareGroupStateRequest {
            group_id with_group_id: StrBytes, field(0, 0);
            topics with_topics: Vec<DeleteStateData>, field(0, 0);
        }
        DeleteStateData {
            topic_id with_topic_id: Uuid, field(0, 0);
            partitions with_partitions: Vec<PartitionData>, field(0, 0);
        }
        PartitionData {
            partition with_partition: i32, field(0, 0);
        }
    }
    read_share_group_state_summary_request {
        ReadShareGroupStateSummaryRequest {
            group_id with_group_id: StrBytes, field(0, 1);
            topics with_topics: Vec<ReadStateSummaryData>, field(0, 1);
        }
        ReadStateSummaryData {
            topic_id with_topic_id: Uuid, field(0, 1);
            partitions with_partitions: Vec<PartitionData>, field(0, 1);
        }
        PartitionData {
            partition with_partition: i32, field(0, 1);
            leader_epoch with_leader_epoch: i32, field(0, 1);
        }
    }
    streams_group_heartbeat_request {
        StreamsGroupHeartbeatRequest {
            group_id with_group_id: GroupId, field(0, 1);
            member_id with_member_id: StrBytes, field(0, 1);
            member_epoch with_member_epoch: i32, field(0, 1);
            endpoint_information_epoch with_endpoint_information_epoch: i32, field(0, 1);
            instance_id with_instance_id: Option<StrBytes>, field(0, 1);
            rack_id with_rack_id: Option<StrBytes>, field(0, 1);
            rebalance_timeout_ms with_rebalance_timeout_ms: i32 = -1, field(0, 1);
            topology with_topology: Option<Topology>, field(0, 1);
            active_tasks with_active_tasks: Option<Vec<TaskIds>>, field(0, 1);
            standby_tasks with_standby_tasks: Option<Vec<TaskIds>>, field(0, 1);
            warmup_tasks with_warmup_tasks: Option<Vec<TaskIds>>, field(0, 1);
            process_id with_process_id: Option<StrBytes>, field(0, 1);
            user_endpoint with_user_endpoint: Option<Endpoint>, field(0, 1);
            client_tags with_client_tags: Option<Vec<KeyValue>>, field(0, 1);
            task_offsets with_task_offsets: Option<Vec<TaskOffset>>, field(0, 1);
            task_end_offsets with_task_end_offsets: Option<Vec<TaskOffset>>, field(0, 1);
            shutdown_application with_shutdown_application: bool, field(0, 1);
        }
        Topology {
            epoch with_epoch: i32, field(0, 1);
            subtopologies with_subtopologies: Vec<Subtopology>, field(0, 1);
        }
        Subtopology {
            subtopology_id with_subtopology_id: StrBytes, field(0, 1);
            source_topics with_source_topics: Vec<TopicName>, field(0, 1);
            source_topic_regex with_source_topic_regex: Vec<StrBytes>, field(0, 1);
            state_changelog_topics with_state_changelog_topics: Vec<TopicInfo>, field(0, 1);
            repartition_sink_topics with_repartition_sink_topics: Vec<TopicName>, field(0, 1);
            repartition_source_topics with_repartition_source_topics: Vec<TopicInfo>, field(0, 1);
            copartition_groups with_copartition_groups: Vec<CopartitionGroup>, field(0, 1);
        }
        TopicInfo {
            name with_name: TopicName, field(0, 1);
            partitions with_partitions: i32, field(0, 1);
            replication_factor with_replication_factor: i16, field(0, 1);
            topic_configs with_topic_configs: Vec<KeyValue>, field(0, 1);
        }
        KeyValue {
            key with_key: StrBytes, field(0, 1);
            value with_value: StrBytes, field(0, 1);
        }
        CopartitionGroup {
            source_topics with_source_topics: Vec<i16>, field(0, 1);
            source_topic_regex with_source_topic_regex: Vec<i16>, field(0, 1);
            repartition_source_topics with_repartition_source_topics: Vec<i16>, field(0, 1);
        }
        TaskIds {
            subtopology_id with_subtopology_id: StrBytes, field(0, 1);
            partitions with_partitions: Vec<i32>, field(0, 1);
        }
        Endpoint {
            host with_host: StrBytes, field(0, 1);
            port with_port: u16, field(0, 1);
        }
        TaskOffset {
            subtopology_id with_subtopology_id: StrBytes, field(0, 1);
            partition with_partition: i32, field(0, 1);
            offset with_offset: i64, field(0, 1);
        }
    }
    streams_group_describe_request {
        StreamsGroupDescribeRequest {
            group_ids with_group_ids: Vec<GroupId>, field(0, 1);
            include_authorized_operations with_include_authorized_operations: bool, field(0, 1);
            include_topology_description with_include_topology_description: bool, field(1, 1);
        }
    }
    describe_share_group_offsets_request {
        DescribeShareGroupOffsetsRequest {
            groups with_groups: Vec<DescribeShareGroupOffsetsRequestGroup>, field(0, 1);
        }
        DescribeShareGroupOffsetsRequestGroup {
            group_id with_group_id: GroupId, field(0, 1);
            topics with_topics: Option<Vec<DescribeShareGroupOffsetsRequestTopic>> = Some(Default::default()), field(0, 1);
        }
        DescribeShareGroupOffsetsRequestTopic {
            topic_name with_topic_name: TopicName, field(0, 1);
            partitions with_partitions: Vec<i32>, field(0, 1);
        }
    }
    alter_share_group_offsets_request {
        AlterShareGroupOffsetsRequest {
            group_id with_group_id: GroupId, field(0, 0);
            topics with_topics: Vec<AlterShareGroupOffsetsRequestTopic>, field(0, 0);
        }
        AlterShareGroupOffsetsRequestTopic {
            topic_name with_topic_name: TopicName, field(0, 0);
            partitions with_partitions: Vec<AlterShareGroupOffsetsRequestPartition>, field(0, 0);
        }
        AlterShareGroupOffsetsRequestPartition {
            partition_index with_partition_index: i32, field(0, 0);
            start_offset with_start_offset: i64, field(0, 0);
        }
    }
    delete_share_group_offsets_request {
        DeleteShareGroupOffsetsRequest {
            group_id with_group_id: GroupId, field(0, 0);
            topics with_topics: Vec<DeleteShareGroupOffsetsRequestTopic>, field(0, 0);
        }
        DeleteShareGroupOffsetsRequestTopic {
            topic_name with_topic_name: TopicName, field(0, 0);
        }
    }
    streams_group_topology_description_update_request {
        StreamsGroupTopologyDescriptionUpdateRequest {
            group_id with_group_id: GroupId, field(0, 0);
            member_id with_member_id: StrBytes, field(0, 0);
            topology_epoch with_topology_epoch: i32, field(0, 0);
            topology_description with_topology_description: TopologyDescription, field(0, 0);
        }
        TopologyDescription {
            subtopologies with_subtopologies: Vec<TopologyDescriptionSubtopology>, field(0, 0);
            global_stores with_global_stores: Vec<TopologyDescriptionGlobalStore>, field(0, 0);
        }
        TopologyDescriptionSubtopology {
            subtopology_id with_subtopology_id: StrBytes, field(0, 0);
            nodes with_nodes: Vec<TopologyDescriptionNode>, field(0, 0);
        }
        TopologyDescriptionNode {
            name with_name: StrBytes, field(0, 0);
            node_type with_node_type: i8, field(0, 0);
            source_topics with_source_topics: Vec<TopicName>, field(0, 0);
            sink_topic with_sink_topic: Option<TopicName>, field(0, 0);
            stores with_stores: Vec<StrBytes>, field(0, 0);
            successors with_successors: Vec<StrBytes>, field(0, 0);
        }
        TopologyDescriptionGlobalStore {
            source with_source: TopologyDescriptionNode, field(0, 0);
            processor with_processor: TopologyDescriptionNode, field(0, 0);
        }
    }
    unregister_controller_request {
        UnregisterControllerRequest {
            controller_id with_controller_id: i32, field(0, 0);
        }
    }
}
