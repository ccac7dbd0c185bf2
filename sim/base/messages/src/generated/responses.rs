//! The body of each response. Generated from Kafka 3.9.1 and 4.4.0 by `scripts/generate/messages`; do not edit.

messages! {
    produce_response {
        ProduceResponse {
            responses with_responses: Vec<TopicProduceResponse>, field(0, 13);
            throttle_time_ms with_throttle_time_ms: i32, ignorable(1, 13);
            node_endpoints with_node_endpoints: Vec<NodeEndpoint>, tag(0, 10, 13);
        }
        TopicProduceResponse {
            name with_name: TopicName, ignorable(0, 12);
            topic_id with_topic_id: Uuid, ignorable(13, 13);
            partition_responses with_partition_responses: Vec<PartitionProduceResponse>, field(0, 13);
        }
        PartitionProduceResponse {
            index with_index: i32, field(0, 13);
            error_code with_error_code: i16, field(0, 13);
            base_offset with_base_offset: i64, field(0, 13);
            log_append_time_ms with_log_append_time_ms: i64 = -1, ignorable(2, 13);
            log_start_offset with_log_start_offset: i64 = -1, ignorable(5, 13);
            record_errors with_record_errors: Vec<BatchIndexAndErrorMessage>, ignorable(8, 13);
            error_message with_error_message: Option<StrBytes>, ignorable(8, 13);
            current_leader with_current_leader: LeaderIdAndEpoch, tag(0, 10, 13);
        }
        BatchIndexAndErrorMessage {
            batch_index with_batch_index: i32, field(8, 13);
            batch_index_error_message with_batch_index_error_message: Option<StrBytes>, field(8, 13);
        }
        LeaderIdAndEpoch {
            leader_id with_leader_id: BrokerId = BrokerId(-1), field(10, 13);
            leader_epoch with_leader_epoch: i32 = -1, field(10, 13);
        }
        NodeEndpoint {
            node_id with_node_id: BrokerId, field(10, 13);
            host with_host: StrBytes, field(10, 13);
            port with_port: i32, field(10, 13);
            rack with_rack: Option<StrBytes>, field(10, 13);
        }
    }
    fetch_response {
        FetchResponse {
            throttle_time_ms with_throttle_time_ms: i32, ignorable(1, 18);
            error_code with_error_code: i16, ignorable(7, 18);
            session_id with_session_id: i32, field(7, 18);
            responses with_responses: Vec<FetchableTopicResponse>, field(0, 18);
            node_endpoints with_node_endpoints: Vec<NodeEndpoint>, tag(0, 16, 18);
        }
        FetchableTopicResponse {
            topic with_topic: TopicName, ignorable(0, 12);
            topic_id with_topic_id: Uuid, ignorable(13, 18);
            partitions with_partitions: Vec<PartitionData>, field(0, 18);
        }
        PartitionData {
            partition_index with_partition_index: i32, field(0, 18);
            error_code with_error_code: i16, field(0, 18);
            high_watermark with_high_watermark: i64, field(0, 18);
            last_stable_offset with_last_stable_offset: i64 = -1, ignorable(4, 18);
            log_start_offset with_log_start_offset: i64 = -1, ignorable(5, 18);
            diverging_epoch with_diverging_epoch: EpochEndOffset, tag(0, 12, 18);
            current_leader with_current_leader: LeaderIdAndEpoch, tag(1, 12, 18);
            snapshot_id with_snapshot_id: SnapshotId, tag(2, 12, 18);
            aborted_transactions with_aborted_transactions: Option<Vec<AbortedTransaction>> = Some(Default::default()), ignorable(4, 18);
            preferred_read_replica with_preferred_read_replica: BrokerId = BrokerId(-1), field(11, 18);
            records with_records: Option<Bytes> = Some(Default::default()), field(0, 18);
        }
        EpochEndOffset {
            epoch with_epoch: i32 = -1, field(12, 18);
            end_offset with_end_offset: i64 = -1, field(12, 18);
        }
        LeaderIdAndEpoch {
            leader_id with_leader_id: BrokerId = BrokerId(-1), field(12, 18);
            leader_epoch with_leader_epoch: i32 = -1, field(12, 18);
        }
        SnapshotId {
            end_offset with_end_offset: i64 = -1, field(0, 18);
            epoch with_epoch: i32 = -1, field(0, 18);
        }
        AbortedTransaction {
            producer_id with_producer_id: ProducerId, field(4, 18);
            first_offset with_first_offset: i64, field(4, 18);
        }
        NodeEndpoint {
            node_id with_node_id: BrokerId, field(16, 18);
            host with_host: StrBytes, field(16, 18);
            port with_port: i32, field(16, 18);
            rack with_rack: Option<StrBytes>, field(16, 18);
        }
    }
    list_offsets_response {
        ListOffsetsResponse {
            throttle_time_ms with_throttle_time_ms: i32, ignorable(2, 11);
            topics with_topics: Vec<ListOffsetsTopicResponse>, field(0, 11);
        }
        ListOffsetsTopicResponse {
            name with_name: TopicName, field(0, 11);
            partitions with_partitions: Vec<ListOffsetsPartitionResponse>, field(0, 11);
        }
        ListOffsetsPartitionResponse {
            partition_index with_partition_index: i32, field(0, 11);
            error_code with_error_code: i16, field(0, 11);
            old_style_offsets with_old_style_offsets: Vec<i64>, field(0, 0);
            timestamp with_timestamp: i64 = -1, field(1, 11);
            offset with_offset: i64 = -1, field(1, 11);
            leader_epoch with_leader_epoch: i32 = -1, field(4, 11);
        }
    }
    metadata_response {
        MetadataResponse {
            throttle_time_ms with_throttle_time_ms: i32, ignorable(3, 13);
            brokers with_brokers: Vec<MetadataResponseBroker>, field(0, 13);
            cluster_id with_cluster_id: Option<StrBytes>, ignorable(2, 13);
            controller_id with_controller_id: BrokerId = BrokerId(-1), ignorable(1, 13);
            topics with_topics: Vec<MetadataResponseTopic>, field(0, 13);
            cluster_authorized_operations with_cluster_authorized_operations: i32 = -2147483648, field(8, 10);
            error_code with_error_code: i16, ignorable(13, 13);
        }
        MetadataResponseBroker {
            node_id with_node_id: BrokerId, field(0, 13);
            host with_host: StrBytes, field(0, 13);
            port with_port: i32, field(0, 13);
            rack with_rack: Option<StrBytes>, ignorable(1, 13);
        }
        MetadataResponseTopic {
            error_code with_error_code: i16, field(0, 13);
            name with_name: Option<TopicName> = Some(Default::default()), field(0, 13);
            topic_id with_topic_id: Uuid, ignorable(10, 13);
            is_internal with_is_internal: bool, ignorable(1, 13);
            partitions with_partitions: SharedList<MetadataResponsePartition>, field(0, 13);
            topic_authorized_operations with_topic_authorized_operations: i32 = -2147483648, field(8, 13);
        }
        MetadataResponsePartition {
            error_code with_error_code: i16, field(0, 13);
            partition_index with_partition_index: i32, field(0, 13);
            leader_id with_leader_id: BrokerId, field(0, 13);
            leader_epoch with_leader_epoch: i32 = -1, ignorable(7, 13);
            replica_nodes with_replica_nodes: Vec<BrokerId>, field(0, 13);
            isr_nodes with_isr_nodes: Vec<BrokerId>, field(0, 13);
            offline_replicas with_offline_replicas: Vec<BrokerId>, ignorable(5, 13);
        }
    }
    offset_commit_response {
        OffsetCommitResponse {
            throttle_time_ms with_throttle_time_ms: i32, ignorable(3, 10);
            topics with_topics: Vec<OffsetCommitResponseTopic>, field(0, 10);
        }
        OffsetCommitResponseTopic {
            name with_name: TopicName, ignorable(0, 9);
            topic_id with_topic_id: Uuid, ignorable(10, 10);
            partitions with_partitions: Vec<OffsetCommitResponsePartition>, field(0, 10);
        }
        OffsetCommitResponsePartition {
            partition_index with_partition_index: i32, field(0, 10);
            error_code with_error_code: i16, field(0, 10);
        }
    }
    offset_fetch_response {
        OffsetFetchResponse {
            throttle_time_ms with_throttle_time_ms: i32, ignorable(3, 10);
            topics with_topics: Vec<OffsetFetchResponseTopic>, field(0, 7);
            error_code with_error_code: i16, ignorable(2, 7);
            groups with_groups: Vec<OffsetFetchResponseGroup>, field(8, 10);
        }
        OffsetFetchResponseTopic {
            name with_name: TopicName, field(0, 7);
            partitions with_partitions: Vec<OffsetFetchResponsePartition>, field(0, 7);
        }
        OffsetFetchResponsePartition {
            partition_index with_partition_index: i32, field(0, 7);
            committed_offset with_committed_offset: i64, field(0, 7);
            committed_leader_epoch with_committed_leader_epoch: i32 = -1, ignorable(5, 7);
            metadata with_metadata: Option<StrBytes> = Some(Default::default()), field(0, 7);
            error_code with_error_code: i16, field(0, 7);
        }
        OffsetFetchResponseGroup {
            group_id with_group_id: GroupId, field(8, 10);
            topics with_topics: Vec<OffsetFetchResponseTopics>, field(8, 10);
            error_code with_error_code: i16, field(8, 10);
        }
        OffsetFetchResponseTopics {
            name with_name: TopicName, ignorable(8, 9);
            topic_id with_topic_id: Uuid, ignorable(10, 10);
            partitions with_partitions: Vec<OffsetFetchResponsePartitions>, field(8, 10);
        }
        OffsetFetchResponsePartitions {
            partition_index with_partition_index: i32, field(8, 10);
            committed_offset with_committed_offset: i64, field(8, 10);
            committed_leader_epoch with_committed_leader_epoch: i32 = -1, ignorable(8, 10);
            metadata with_metadata: Option<StrBytes> = Some(Default::default()), field(8, 10);
            error_code with_error_code: i16, field(8, 10);
        }
    }
    find_coordinator_response {
        FindCoordinatorResponse {
            throttle_time_ms with_throttle_time_ms: i32, ignorable(1, 6);
            error_code with_error_code: i16, field(0, 3);
            error_message with_error_message: Option<StrBytes> = Some(Default::default()), ignorable(1, 3);
            node_id with_node_id: BrokerId, field(0, 3);
            host with_host: StrBytes, field(0, 3);
            port with_port: i32, field(0, 3);
            coordinators with_coordinators: Vec<Coordinator>, field(4, 6);
        }
        Coordinator {
            key with_key: StrBytes, field(4, 6);
            node_id with_node_id: BrokerId, field(4, 6);
            host with_host: StrBytes, field(4, 6);
            port with_port: i32, field(4, 6);
            error_code with_error_code: i16, field(4, 6);
            error_message with_error_message: Option<StrBytes> = Some(Default::default()), ignorable(4, 6);
        }
    }
    join_group_response {
        JoinGroupResponse {
            throttle_time_ms with_throttle_time_ms: i32, ignorable(2, 9);
            error_code with_error_code: i16, field(0, 9);
            generation_id with_generation_id: i32 = -1, field(0, 9);
            protocol_type with_protocol_type: Option<StrBytes>, ignorable(7, 9);
            protocol_name with_protocol_name: Option<StrBytes> = Some(Default::default()), field(0, 9);
            leader with_leader: StrBytes, field(0, 9);
            skip_assignment with_skip_assignment: bool, field(9, 9);
            member_id with_member_id: StrBytes, field(0, 9);
            members with_members: Vec<JoinGroupResponseMember>, field(0, 9);
        }
        JoinGroupResponseMember {
            member_id with_member_id: StrBytes, field(0, 9);
            group_instance_id with_group_instance_id: Option<StrBytes>, ignorable(5, 9);
            metadata with_metadata: Bytes, field(0, 9);
        }
    }
    heartbeat_response {
        HeartbeatResponse {
            throttle_time_ms with_throttle_time_ms: i32, ignorable(1, 4);
            error_code with_error_code: i16, field(0, 4);
        }
    }
    leave_group_response {
        LeaveGroupResponse {
            throttle_time_ms with_throttle_time_ms: i32, ignorable(1, 5);
            error_code with_error_code: i16, field(0, 5);
            members with_members: Vec<MemberResponse>, field(3, 5);
        }
        MemberResponse {
            member_id with_member_id: StrBytes, field(3, 5);
            group_instance_id with_group_instance_id: Option<StrBytes> = Some(Default::default()), field(3, 5);
            error_code with_error_code: i16, field(3, 5);
        }
    }
    sync_group_response {
        SyncGroupResponse {
            throttle_time_ms with_throttle_time_ms: i32, ignorable(1, 5);
            error_code with_error_code: i16, field(0, 5);
            protocol_type with_protocol_type: Option<StrBytes>, ignorable(5, 5);
            protocol_name with_protocol_name: Option<StrBytes>, ignorable(5, 5);
            assignment with_assignment: Bytes, field(0, 5);
        }
    }
    describe_groups_response {
        DescribeGroupsResponse {
            throttle_time_ms with_throttle_time_ms: i32, ignorable(1, 6);
            groups with_groups: Vec<DescribedGroup>, field(0, 6);
        }
        DescribedGroup {
            error_code with_error_code: i16, field(0, 6);
            error_message with_error_message: Option<StrBytes>, field(6, 6);
            group_id with_group_id: GroupId, field(0, 6);
            group_state with_group_state: StrBytes, field(0, 6);
            protocol_type with_protocol_type: StrBytes, field(0, 6);
            protocol_data with_protocol_data: StrBytes, field(0, 6);
            members with_members: Vec<DescribedGroupMember>, field(0, 6);
            authorized_operations with_authorized_operations: i32 = -2147483648, field(3, 6);
        }
        DescribedGroupMember {
            member_id with_member_id: StrBytes, field(0, 6);
            group_instance_id with_group_instance_id: Option<StrBytes>, ignorable(4, 6);
            client_id with_client_id: StrBytes, field(0, 6);
            client_host with_client_host: StrBytes, field(0, 6);
            member_metadata with_member_metadata: Bytes, field(0, 6);
            member_assignment with_member_assignment: Bytes, field(0, 6);
        }
    }
    list_groups_response {
        ListGroupsResponse {
            throttle_time_ms with_throttle_time_ms: i32, ignorable(1, 5);
            error_code with_error_code: i16, field(0, 5);
            groups with_groups: Vec<ListedGroup>, field(0, 5);
        }
        ListedGroup {
            group_id with_group_id: GroupId, field(0, 5);
            protocol_type with_protocol_type: StrBytes, field(0, 5);
            group_state with_group_state: StrBytes, ignorable(4, 5);
            group_type with_group_type: StrBytes, ignorable(5, 5);
        }
    }
    sasl_handshake_response {
        SaslHandshakeResponse {
            error_code with_error_code: i16, field(0, 1);
            mechanisms with_mechanisms: Vec<StrBytes>, field(0, 1);
        }
    }
    api_versions_response {
        ApiVersionsResponse {
            error_code with_error_code: i16, field(0, 5);
            api_keys with_api_keys: Vec<ApiVersion>, field(0, 5);
            throttle_time_ms with_throttle_time_ms: i32, ignorable(1, 5);
            supported_features with_supported_features: Vec<SupportedFeatureKey>, tag(0, 3, 5);
            finalized_features_epoch with_finalized_features_epoch: i64 = -1, tag(1, 3, 5);
            finalized_features with_finalized_features: Vec<FinalizedFeatureKey>, tag(2, 3, 5);
            zk_migration_ready with_zk_migration_ready: bool, tag(3, 3, 5);
        }
        ApiVersion {
            api_key with_api_key: i16, field(0, 5);
            min_version with_min_version: i16, field(0, 5);
            max_version with_max_version: i16, field(0, 5);
        }
        SupportedFeatureKey {
            name with_name: StrBytes, field(3, 5);
            min_version with_min_version: i16, field(3, 5);
            max_version with_max_version: i16, field(3, 5);
        }
        FinalizedFeatureKey {
            name with_name: StrBytes, field(3, 5);
            max_version_level with_max_version_level: i16, field(3, 5);
            min_version_level with_min_version_level: i16, field(3, 5);
        }
    }
    create_topics_response {
        CreateTopicsResponse {
            throttle_time_ms with_throttle_time_ms: i32, ignorable(2, 7);
            topics with_topics: Vec<CreatableTopicResult>, field(0, 7);
        }
        CreatableTopicResult {
            name with_name: TopicName, field(0, 7);
            topic_id with_topic_id: Uuid, ignorable(7, 7);
            error_code with_error_code: i16, field(0, 7);
            error_message with_error_message: Option<StrBytes> = Some(Default::default()), ignorable(1, 7);
            topic_config_error_code with_topic_config_error_code: i16, tag(0, 5, 7);
            num_partitions with_num_partitions: i32 = -1, ignorable(5, 7);
            replication_factor with_replication_factor: i16 = -1, ignorable(5, 7);
            configs with_configs: Option<Vec<CreatableTopicConfigs>> = Some(Default::default()), ignorable(5, 7);
        }
        CreatableTopicConfigs {
            name with_name: StrBytes, field(5, 7);
            value with_value: Option<StrBytes> = Some(Default::default()), field(5, 7);
            read_only with_read_only: bool, field(5, 7);
            config_source with_config_source: i8 = -1, ignorable(5, 7);
            is_sensitive with_is_sensitive: bool, field(5, 7);
        }
    }
    delete_topics_response {
        DeleteTopicsResponse {
            throttle_time_ms with_throttle_time_ms: i32, ignorable(1, 6);
            responses with_responses: Vec<DeletableTopicResult>, field(0, 6);
        }
        DeletableTopicResult {
            name with_name: Option<TopicName> = Some(Default::default()), field(0, 6);
            topic_id with_topic_id: Uuid, ignorable(6, 6);
            error_code with_error_code: i16, field(0, 6);
            error_message with_error_message: Option<StrBytes>, ignorable(5, 6);
        }
    }
    delete_records_response {
        DeleteRecordsResponse {
            throttle_time_ms with_throttle_time_ms: i32, field(0, 2);
            topics with_topics: Vec<DeleteRecordsTopicResult>, field(0, 2);
        }
        DeleteRecordsTopicResult {
            name with_name: TopicName, field(0, 2);
            partitions with_partitions: Vec<DeleteRecordsPartitionResult>, field(0, 2);
        }
        DeleteRecordsPartitionResult {
            partition_index with_partition_index: i32, field(0, 2);
            low_watermark with_low_watermark: i64, field(0, 2);
            error_code with_error_code: i16, field(0, 2);
        }
    }
    init_producer_id_response {
        InitProducerIdResponse {
            throttle_time_ms with_throttle_time_ms: i32, ignorable(0, 6);
            error_code with_error_code: i16, field(0, 6);
            producer_id with_producer_id: ProducerId = ProducerId(-1), field(0, 6);
            producer_epoch with_producer_epoch: i16, field(0, 6);
            ongoing_txn_producer_id with_ongoing_txn_producer_id: ProducerId = ProducerId(-1), field(6, 6);
            ongoing_txn_producer_epoch with_ongoing_txn_producer_epoch: i16 = -1, field(6, 6);
        }
    }
    offset_for_leader_epoch_response {
        OffsetForLeaderEpochResponse {
            throttle_time_ms with_throttle_time_ms: i32, ignorable(2, 4);
            topics with_topics: Vec<OffsetForLeaderTopicResult>, field(0, 4);
        }
        OffsetForLeaderTopicResult {
            topic with_topic: TopicName, field(0, 4);
            partitions with_partitions: Vec<EpochEndOffset>, field(0, 4);
        }
        EpochEndOffset {
            error_code with_error_code: i16, field(0, 4);
            partition with_partition: i32, field(0, 4);
            leader_epoch with_leader_epoch: i32 = -1, ignorable(1, 4);
            end_offset with_end_offset: i64 = -1, field(0, 4);
        }
    }
    add_partitions_to_txn_response {
        AddPartitionsToTxnResponse {
            throttle_time_ms with_throttle_time_ms: i32, field(0, 5);
            error_code with_error_code: i16, ignorable(4, 5);
            results_by_transaction with_results_by_transaction: Vec<AddPartitionsToTxnResult>, field(4, 5);
            results_by_topic_v3_and_below with_results_by_topic_v3_and_below: Vec<AddPartitionsToTxnTopicResult>, field(0, 3);
        }
        AddPartitionsToTxnResult {
            transactional_id with_transactional_id: TransactionalId, field(4, 5);
            topic_results with_topic_results: Vec<AddPartitionsToTxnTopicResult>, field(4, 5);
        }
        AddPartitionsToTxnTopicResult {
            name with_name: TopicName, field(0, 5);
            results_by_partition with_results_by_partition: Vec<AddPartitionsToTxnPartitionResult>, field(0, 5);
        }
        AddPartitionsToTxnPartitionResult {
            partition_index with_partition_index: i32, field(0, 5);
            partition_error_code with_partition_error_code: i16, field(0, 5);
        }
    }
    add_offsets_to_txn_response {
        AddOffsetsToTxnResponse {
            throttle_time_ms with_throttle_time_ms: i32, field(0, 4);
            error_code with_error_code: i16, field(0, 4);
        }
    }
    end_txn_response {
        EndTxnResponse {
            throttle_time_ms with_throttle_time_ms: i32, field(0, 5);
            error_code with_error_code: i16, field(0, 5);
            producer_id with_producer_id: ProducerId = ProducerId(-1), ignorable(5, 5);
            producer_epoch with_producer_epoch: i16 = -1, ignorable(5, 5);
        }
    }
    write_txn_markers_response {
        WriteTxnMarkersResponse {
            markers with_markers: Vec<WritableTxnMarkerResult>, field(0, 2);
        }
        WritableTxnMarkerResult {
            producer_id with_producer_id: ProducerId, field(0, 2);
            topics with_topics: Vec<WritableTxnMarkerTopicResult>, field(0, 2);
        }
        WritableTxnMarkerTopicResult {
            name with_name: TopicName, field(0, 2);
            partitions with_partitions: Vec<WritableTxnMarkerPartitionResult>, field(0, 2);
        }
        WritableTxnMarkerPartitionResult {
            partition_index with_partition_index: i32, field(0, 2);
            error_code with_error_code: i16, field(0, 2);
        }
    }
    txn_offset_commit_response {
        TxnOffsetCommitResponse {
            throttle_time_ms with_throttle_time_ms: i32, field(0, 6);
            topics with_topics: Vec<TxnOffsetCommitResponseTopic>, field(0, 6);
        }
        TxnOffsetCommitResponseTopic {
            name with_name: TopicName, ignorable(0, 5);
            topic_id with_topic_id: Uuid, ignorable(6, 6);
            partitions with_partitions: Vec<TxnOffsetCommitResponsePartition>, field(0, 6);
        }
        TxnOffsetCommitResponsePartition {
            partition_index with_partition_index: i32, field(0, 6);
            error_code with_error_code: i16, field(0, 6);
        }
    }
    describe_acls_response {
        DescribeAclsResponse {
            throttle_time_ms with_throttle_time_ms: i32, field(0, 3);
            error_code with_error_code: i16, field(0, 3);
            error_message with_error_message: Option<StrBytes> = Some(Default::default()), field(0, 3);
            resources with_resources: Vec<DescribeAclsResource>, field(0, 3);
        }
        DescribeAclsResource {
            resource_type with_resource_type: i8, field(0, 3);
            resource_name with_resource_name: StrBytes, field(0, 3);
            pattern_type with_pattern_type: i8 = 3, field(1, 3);
            acls with_acls: Vec<AclDescription>, field(0, 3);
        }
        AclDescription {
            principal with_principal: StrBytes, field(0, 3);
            host with_host: StrBytes, field(0, 3);
            operation with_operation: i8, field(0, 3);
            permission_type with_permission_type: i8, field(0, 3);
        }
    }
    create_acls_response {
        CreateAclsResponse {
            throttle_time_ms with_throttle_time_ms: i32, field(0, 3);
            results with_results: Vec<AclCreationResult>, field(0, 3);
        }
        AclCreationResult {
            error_code with_error_code: i16, field(0, 3);
            error_message with_error_message: Option<StrBytes> = Some(Default::default()), field(0, 3);
        }
    }
    delete_acls_response {
        DeleteAclsResponse {
            throttle_time_ms with_throttle_time_ms: i32, field(0, 3);
            filter_results with_filter_results: Vec<DeleteAclsFilterResult>, field(0, 3);
        }
        DeleteAclsFilterResult {
            error_code with_error_code: i16, field(0, 3);
            error_message with_error_message: Option<StrBytes> = Some(Default::default()), field(0, 3);
            matching_acls with_matching_acls: Vec<DeleteAclsMatchingAcl>, field(0, 3);
        }
        DeleteAclsMatchingAcl {
            error_code with_error_code: i16, field(0, 3);
            error_message with_error_message: Option<StrBytes> = Some(Default::default()), field(0, 3);
            resource_type with_resource_type: i8, field(0, 3);
            resource_name with_resource_name: StrBytes, field(0, 3);
            pattern_type with_pattern_type: i8 = 3, field(1, 3);
            principal with_principal: StrBytes, field(0, 3);
            host with_host: StrBytes, field(0, 3);
            operation with_operation: i8, field(0, 3);
            permission_type with_permission_type: i8, field(0, 3);
        }
    }
    describe_configs_response {
        DescribeConfigsResponse {
            throttle_time_ms with_throttle_time_ms: i32, field(0, 4);
            results with_results: Vec<DescribeConfigsResult>, field(0, 4);
        }
        DescribeConfigsResult {
            error_code with_error_code: i16, field(0, 4);
            error_message with_error_message: Option<StrBytes> = Some(Default::default()), field(0, 4);
            resource_type with_resource_type: i8, field(0, 4);
            resource_name with_resource_name: StrBytes, field(0, 4);
            configs with_configs: Vec<DescribeConfigsResourceResult>, field(0, 4);
        }
        DescribeConfigsResourceResult {
            name with_name: StrBytes, field(0, 4);
            value with_value: Option<StrBytes> = Some(Default::default()), field(0, 4);
            read_only with_read_only: bool, field(0, 4);
            is_default with_is_default: bool, field(0, 0);
            config_source with_config_source: i8 = -1, ignorable(1, 4);
            is_sensitive with_is_sensitive: bool, field(0, 4);
            synonyms with_synonyms: Vec<DescribeConfigsSynonym>, ignorable(1, 4);
            config_type with_config_type: i8, ignorable(3, 4);
            documentation with_documentation: Option<StrBytes> = Some(Default::default()), ignorable(3, 4);
        }
        DescribeConfigsSynonym {
            name with_name: StrBytes, field(1, 4);
            value with_value: Option<StrBytes> = Some(Default::default()), field(1, 4);
            source with_source: i8, field(1, 4);
        }
    }
    alter_configs_response {
        AlterConfigsResponse {
            throttle_time_ms with_throttle_time_ms: i32, field(0, 2);
            responses with_responses: Vec<AlterConfigsResourceResponse>, field(0, 2);
        }
        AlterConfigsResourceResponse {
            error_code with_error_code: i16, field(0, 2);
            error_message with_error_message: Option<StrBytes> = Some(Default::default()), field(0, 2);
            resource_type with_resource_type: i8, field(0, 2);
            resource_name with_resource_name: StrBytes, field(0, 2);
        }
    }
    alter_replica_log_dirs_response {
        AlterReplicaLogDirsResponse {
            throttle_time_ms with_throttle_time_ms: i32, field(0, 2);
            results with_results: Vec<AlterReplicaLogDirTopicResult>, field(0, 2);
        }
        AlterReplicaLogDirTopicResult {
            topic_name with_topic_name: TopicName, field(0, 2);
            partitions with_partitions: Vec<AlterReplicaLogDirPartitionResult>, field(0, 2);
        }
        AlterReplicaLogDirPartitionResult {
            partition_index with_partition_index: i32, field(0, 2);
            error_code with_error_code: i16, field(0, 2);
        }
    }
    describe_log_dirs_response {
        DescribeLogDirsResponse {
            throttle_time_ms with_throttle_time_ms: i32, field(0, 5);
            error_code with_error_code: i16, ignorable(3, 5);
            results with_results: Vec<DescribeLogDirsResult>, field(0, 5);
        }
        DescribeLogDirsResult {
            error_code with_error_code: i16, field(0, 5);
            log_dir with_log_dir: StrBytes, field(0, 5);
            topics with_topics: Vec<DescribeLogDirsTopic>, field(0, 5);
            total_bytes with_total_bytes: i64 = -1, ignorable(4, 5);
            usable_bytes with_usable_bytes: i64 = -1, ignorable(4, 5);
            is_cordoned with_is_cordoned: bool, ignorable(5, 5);
        }
        DescribeLogDirsTopic {
            name with_name: TopicName, field(0, 5);
            partitions with_partitions: Vec<DescribeLogDirsPartition>, field(0, 5);
        }
        DescribeLogDirsPartition {
            partition_index with_partition_index: i32, field(0, 5);
            partition_size with_partition_size: i64, field(0, 5);
            offset_lag with_offset_lag: i64, field(0, 5);
            is_future_key with_is_future_key: bool, field(0, 5);
        }
    }
    sasl_authenticate_response {
        SaslAuthenticateResponse {
            error_code with_error_code: i16, field(0, 2);
            error_message with_error_message: Option<StrBytes> = Some(Default::default()), field(0, 2);
            auth_bytes with_auth_bytes: Bytes, field(0, 2);
            session_lifetime_ms with_session_lifetime_ms: i64, ignorable(1, 2);
        }
    }
    create_partitions_response {
        CreatePartitionsResponse {
            throttle_time_ms with_throttle_time_ms: i32, field(0, 3);
            results with_results: Vec<CreatePartitionsTopicResult>, field(0, 3);
        }
        CreatePartitionsTopicResult {
            name with_name: TopicName, field(0, 3);
            error_code with_error_code: i16, field(0, 3);
            error_message with_error_message: Option<StrBytes>, field(0, 3);
        }
    }
    create_delegation_token_response {
        CreateDelegationTokenResponse {
            error_code with_error_code: i16, field(0, 3);
            principal_type with_principal_type: StrBytes, field(0, 3);
            principal_name with_principal_name: StrBytes, field(0, 3);
            token_requester_principal_type with_token_requester_principal_type: StrBytes, field(3, 3);
            token_requester_principal_name with_token_requester_principal_name: StrBytes, field(3, 3);
            issue_timestamp_ms with_issue_timestamp_ms: i64, field(0, 3);
            expiry_timestamp_ms with_expiry_timestamp_ms: i64, field(0, 3);
            max_timestamp_ms with_max_timestamp_ms: i64, field(0, 3);
            token_id with_token_id: StrBytes, field(0, 3);
            hmac with_hmac: Bytes, field(0, 3);
            throttle_time_ms with_throttle_time_ms: i32, field(0, 3);
        }
    }
    renew_delegation_token_response {
        RenewDelegationTokenResponse {
            error_code with_error_code: i16, field(0, 2);
            expiry_timestamp_ms with_expiry_timestamp_ms: i64, field(0, 2);
            throttle_time_ms with_throttle_time_ms: i32, field(0, 2);
        }
    }
    expire_delegation_token_response {
        ExpireDelegationTokenResponse {
            error_code with_error_code: i16, field(0, 2);
            expiry_timestamp_ms with_expiry_timestamp_ms: i64, field(0, 2);
            throttle_time_ms with_throttle_time_ms: i32, field(0, 2);
        }
    }
    describe_delegation_token_response {
        DescribeDelegationTokenResponse {
            error_code with_error_code: i16, field(0, 3);
            tokens with_tokens: Vec<DescribedDelegationToken>, field(0, 3);
            throttle_time_ms with_throttle_time_ms: i32, field(0, 3);
        }
        DescribedDelegationToken {
            principal_type with_principal_type: StrBytes, field(0, 3);
            principal_name with_principal_name: StrBytes, field(0, 3);
            token_requester_principal_type with_token_requester_principal_type: StrBytes, field(3, 3);
            token_requester_principal_name with_token_requester_principal_name: StrBytes, field(3, 3);
            issue_timestamp with_issue_timestamp: i64, field(0, 3);
            expiry_timestamp with_expiry_timestamp: i64, field(0, 3);
            max_timestamp with_max_timestamp: i64, field(0, 3);
            token_id with_token_id: StrBytes, field(0, 3);
            hmac with_hmac: Bytes, field(0, 3);
            renewers with_renewers: Vec<DescribedDelegationTokenRenewer>, field(0, 3);
        }
        DescribedDelegationTokenRenewer {
            principal_type with_principal_type: StrBytes, field(0, 3);
            principal_name with_principal_name: StrBytes, field(0, 3);
        }
    }
    delete_groups_response {
        DeleteGroupsResponse {
            throttle_time_ms with_throttle_time_ms: i32, field(0, 3);
            results with_results: Vec<DeletableGroupResult>, field(0, 3);
        }
        DeletableGroupResult {
            group_id with_group_id: GroupId, field(0, 3);
            error_code with_error_code: i16, field(0, 3);
            error_message with_error_message: Option<StrBytes>, ignorable(3, 3);
        }
    }
    elect_leaders_response {
        ElectLeadersResponse {
            throttle_time_ms with_throttle_time_ms: i32, field(0, 2);
            error_code with_error_code: i16, field(1, 2);
            replica_election_results with_replica_election_results: Vec<ReplicaElectionResult>, field(0, 2);
        }
        ReplicaElectionResult {
            topic with_topic: TopicName, field(0, 2);
            partition_result with_partition_result: Vec<PartitionResult>, field(0, 2);
        }
        PartitionResult {
            partition_id with_partition_id: i32, field(0, 2);
            error_code with_error_code: i16, field(0, 2);
            error_message with_error_message: Option<StrBytes> = Some(Default::default()), field(0, 2);
        }
    }
    incremental_alter_configs_response {
        IncrementalAlterConfigsResponse {
            throttle_time_ms with_throttle_time_ms: i32, field(0, 1);
            responses with_responses: Vec<AlterConfigsResourceResponse>, field(0, 1);
        }
        AlterConfigsResourceResponse {
            error_code with_error_code: i16, field(0, 1);
            error_message with_error_message: Option<StrBytes> = Some(Default::default()), field(0, 1);
            resource_type with_resource_type: i8, field(0, 1);
            resource_name with_resource_name: StrBytes, field(0, 1);
        }
    }
    alter_partition_reassignments_response {
        AlterPartitionReassignmentsResponse {
            throttle_time_ms with_throttle_time_ms: i32, field(0, 1);
            allow_replication_factor_change with_allow_replication_factor_change: bool = true, ignorable(1, 1);
            error_code with_error_code: i16, field(0, 1);
            error_message with_error_message: Option<StrBytes> = Some(Default::default()), field(0, 1);
            responses with_responses: Vec<ReassignableTopicResponse>, field(0, 1);
        }
        ReassignableTopicResponse {
            name with_name: TopicName, field(0, 1);
            partitions with_partitions: Vec<ReassignablePartitionResponse>, field(0, 1);
        }
        ReassignablePartitionResponse {
            partition_index with_partition_index: i32, field(0, 1);
            error_code with_error_code: i16, field(0, 1);
            error_message with_error_message: Option<StrBytes> = Some(Default::default()), field(0, 1);
        }
    }
    list_partition_reassignments_response {
        ListPartitionReassignmentsResponse {
            throttle_time_ms with_throttle_time_ms: i32, field(0, 0);
            error_code with_error_code: i16, field(0, 0);
            error_message with_error_message: Option<StrBytes> = Some(Default::default()), field(0, 0);
            topics with_topics: Vec<OngoingTopicReassignment>, field(0, 0);
        }
        OngoingTopicReassignment {
            name with_name: TopicName, field(0, 0);
            partitions with_partitions: Vec<OngoingPartitionReassignment>, field(0, 0);
        }
        OngoingPartitionReassignment {
            partition_index with_partition_index: i32, field(0, 0);
            replicas with_replicas: Vec<BrokerId>, field(0, 0);
            adding_replicas with_adding_replicas: Vec<BrokerId>, field(0, 0);
            removing_replicas with_removing_replicas: Vec<BrokerId>, field(0, 0);
        }
    }
    offset_delete_response {
        OffsetDeleteResponse {
            error_code with_error_code: i16, field(0, 0);
            throttle_time_ms with_throttle_time_ms: i32, ignorable(0, 0);
            topics with_topics: Vec<OffsetDeleteResponseTopic>, field(0, 0);
        }
        OffsetDeleteResponseTopic {
            name with_name: TopicName, field(0, 0);
            partitions with_partitions: Vec<OffsetDeleteResponsePartition>, field(0, 0);
        }
        OffsetDeleteResponsePartition {
            partition_index with_partition_index: i32, field(0, 0);
            error_code with_error_code: i16, field(0, 0);
        }
    }
    describe_client_quotas_response {
        DescribeClientQuotasResponse {
            throttle_time_ms with_throttle_time_ms: i32, field(0, 1);
            error_code with_error_code: i16, field(0, 1);
            error_message with_error_message: Option<StrBytes> = Some(Default::default()), field(0, 1);
            entries with_entries: Option<Vec<EntryData>> = Some(Default::default()), field(0, 1);
        }
        EntryData {
            entity with_entity: Vec<EntityData>, field(0, 1);
            values with_values: Vec<ValueData>, field(0, 1);
        }
        EntityData {
            entity_type with_entity_type: StrBytes, field(0, 1);
            entity_name with_entity_name: Option<StrBytes> = Some(Default::default()), field(0, 1);
        }
        ValueData {
            key with_key: StrBytes, field(0, 1);
            value with_value: f64, field(0, 1);
        }
    }
    alter_client_quotas_response {
        AlterClientQuotasResponse {
            throttle_time_ms with_throttle_time_ms: i32, field(0, 1);
            entries with_entries: Vec<EntryData>, field(0, 1);
        }
        EntryData {
            error_code with_error_code: i16, field(0, 1);
            error_message with_error_message: Option<StrBytes> = Some(Default::default()), field(0, 1);
            entity with_entity: Vec<EntityData>, field(0, 1);
        }
        EntityData {
            entity_type with_entity_type: StrBytes, field(0, 1);
            entity_name with_entity_name: Option<StrBytes> = Some(Default::default()), field(0, 1);
        }
    }
    describe_user_scram_credentials_response {
        DescribeUserScramCredentialsResponse {
            throttle_time_ms with_throttle_time_ms: i32, field(0, 0);
            error_code with_error_code: i16, field(0, 0);
            error_message with_error_message: Option<StrBytes> = Some(Default::default()), field(0, 0);
            results with_results: Vec<DescribeUserScramCredentialsResult>, field(0, 0);
        }
        DescribeUserScramCredentialsResult {
            user with_user: StrBytes, field(0, 0);
            error_code with_error_code: i16, field(0, 0);
            error_message with_error_message: Option<StrBytes> = Some(Default::default()), field(0, 0);
            credential_infos with_credential_infos: Vec<CredentialInfo>, field(0, 0);
        }
        CredentialInfo {
            mechanism with_mechanism: i8, field(0, 0);
            iterations with_iterations: i32, field(0, 0);
        }
    }
    alter_user_scram_credentials_response {
        AlterUserScramCredentialsResponse {
            throttle_time_ms with_throttle_time_ms: i32, field(0, 0);
            results with_results: Vec<AlterUserScramCredentialsResult>, field(0, 0);
        }
        AlterUserScramCredentialsResult {
            user with_user: StrBytes, field(0, 0);
            error_code with_error_code: i16, field(0, 0);
            error_message with_error_message: Option<StrBytes> = Some(Default::default()), field(0, 0);
        }
    }
    vote_response {
        VoteResponse {
            error_code with_error_code: i16, field(0, 2);
            topics with_topics: Vec<TopicData>, field(0, 2);
            node_endpoints with_node_endpoints: Vec<NodeEndpoint>, tag(0, 1, 2);
        }
        TopicData {
            topic_name with_topic_name: TopicName, field(0, 2);
            partitions with_partitions: Vec<PartitionData>, field(0, 2);
        }
        PartitionData {
            partition_index with_partition_index: i32, field(0, 2);
            error_code with_error_code: i16, field(0, 2);
            leader_id with_leader_id: BrokerId, field(0, 2);
            leader_epoch with_leader_epoch: i32, field(0, 2);
            vote_granted with_vote_granted: bool, field(0, 2);
        }
        NodeEndpoint {
            node_id with_node_id: BrokerId, field(1, 2);
            host with_host: StrBytes, field(1, 2);
            port with_port: u16, field(1, 2);
        }
    }
    begin_quorum_epoch_response {
        BeginQuorumEpochResponse {
            error_code with_error_code: i16, field(0, 1);
            topics with_topics: Vec<TopicData>, field(0, 1);
            node_endpoints with_node_endpoints: Vec<NodeEndpoint>, tag(0, 1, 1);
        }
        TopicData {
            topic_name with_topic_name: TopicName, field(0, 1);
            partitions with_partitions: Vec<PartitionData>, field(0, 1);
        }
        PartitionData {
            partition_index with_partition_index: i32, field(0, 1);
            error_code with_error_code: i16, field(0, 1);
            leader_id with_leader_id: BrokerId, field(0, 1);
            leader_epoch with_leader_epoch: i32, field(0, 1);
        }
        NodeEndpoint {
            node_id with_node_id: BrokerId, field(1, 1);
            host with_host: StrBytes, field(1, 1);
            port with_port: u16, field(1, 1);
        }
    }
    end_quorum_epoch_response {
        EndQuorumEpochResponse {
            error_code with_error_code: i16, field(0, 1);
            topics with_topics: Vec<TopicData>, field(0, 1);
            node_endpoints with_node_endpoints: Vec<NodeEndpoint>, tag(0, 1, 1);
        }
        TopicData {
            topic_name with_topic_name: TopicName, field(0, 1);
            partitions with_partitions: Vec<PartitionData>, field(0, 1);
        }
        PartitionData {
            partition_index with_partition_index: i32, field(0, 1);
            error_code with_error_code: i16, field(0, 1);
            leader_id with_leader_id: BrokerId, field(0, 1);
            leader_epoch with_leader_epoch: i32, field(0, 1);
        }
        NodeEndpoint {
            node_id with_node_id: BrokerId, field(1, 1);
            host with_host: StrBytes, field(1, 1);
            port with_port: u16, field(1, 1);
        }
    }
    describe_quorum_response {
        DescribeQuorumResponse {
            error_code with_error_code: i16, field(0, 2);
            error_message with_error_message: Option<StrBytes> = Some(Default::default()), ignorable(2, 2);
            topics with_topics: Vec<TopicData>, field(0, 2);
            nodes with_nodes: Vec<Node>, field(2, 2);
        }
        TopicData {
            topic_name with_topic_name: TopicName, field(0, 2);
            partitions with_partitions: Vec<PartitionData>, field(0, 2);
        }
        PartitionData {
            partition_index with_partition_index: i32, field(0, 2);
            error_code with_error_code: i16, field(0, 2);
            error_message with_error_message: Option<StrBytes> = Some(Default::default()), ignorable(2, 2);
            leader_id with_leader_id: BrokerId, field(0, 2);
            leader_epoch with_leader_epoch: i32, field(0, 2);
            high_watermark with_high_watermark: i64, field(0, 2);
            current_voters with_current_voters: Vec<ReplicaState>, field(0, 2);
            observers with_observers: Vec<ReplicaState>, field(0, 2);
        }
        ReplicaState {
            replica_id with_replica_id: BrokerId, field(0, 2);
            replica_directory_id with_replica_directory_id: Uuid, field(2, 2);
            log_end_offset with_log_end_offset: i64, field(0, 2);
            last_fetch_timestamp with_last_fetch_timestamp: i64 = -1, ignorable(1, 2);
            last_caught_up_timestamp with_last_caught_up_timestamp: i64 = -1, ignorable(1, 2);
        }
        Node {
            node_id with_node_id: BrokerId, field(2, 2);
            listeners with_listeners: Vec<Listener>, field(2, 2);
        }
        Listener {
            name with_name: StrBytes, field(2, 2);
            host with_host: StrBytes, field(2, 2);
            port with_port: u16, field(2, 2);
        }
    }
    alter_partition_response {
        AlterPartitionResponse {
            throttle_time_ms with_throttle_time_ms: i32, field(2, 3);
            error_code with_error_code: i16, field(2, 3);
            topics with_topics: Vec<TopicData>, field(2, 3);
        }
        TopicData {
            topic_id with_topic_id: Uuid, ignorable(2, 3);
            partitions with_partitions: Vec<PartitionData>, field(2, 3);
        }
        PartitionData {
            partition_index with_partition_index: i32, field(2, 3);
            error_code with_error_code: i16, field(2, 3);
            leader_id with_leader_id: BrokerId, field(2, 3);
            leader_epoch with_leader_epoch: i32, field(2, 3);
            isr with_isr: Vec<BrokerId>, field(2, 3);
            leader_recovery_state with_leader_recovery_state: i8, ignorable(2, 3);
            partition_epoch with_partition_epoch: i32, field(2, 3);
        }
    }
    update_features_response {
        UpdateFeaturesResponse {
            throttle_time_ms with_throttle_time_ms: i32, field(0, 2);
            error_code with_error_code: i16, field(0, 2);
            error_message with_error_message: Option<StrBytes> = Some(Default::default()), field(0, 2);
            results with_results: Vec<UpdatableFeatureResult>, ignorable(0, 1);
        }
        UpdatableFeatureResult {
            feature with_feature: StrBytes, field(0, 2);
            error_code with_error_code: i16, field(0, 2);
            error_message with_error_message: Option<StrBytes> = Some(Default::default()), field(0, 2);
        }
    }
    envelope_response {
        EnvelopeResponse {
            response_data with_response_data: Option<Bytes>, field(0, 0);
            error_code with_error_code: i16, field(0, 0);
        }
    }
    fetch_snapshot_response {
        FetchSnapshotResponse {
            throttle_time_ms with_throttle_time_ms: i32, ignorable(0, 1);
            error_code with_error_code: i16, field(0, 1);
            topics with_topics: Vec<TopicSnapshot>, field(0, 1);
            node_endpoints with_node_endpoints: Vec<NodeEndpoint>, tag(0, 1, 1);
        }
        TopicSnapshot {
            name with_name: TopicName, field(0, 1);
            partitions with_partitions: Vec<PartitionSnapshot>, field(0, 1);
        }
        PartitionSnapshot {
            index with_index: i32, field(0, 1);
            error_code with_error_code: i16, field(0, 1);
            snapshot_id with_snapshot_id: SnapshotId, field(0, 1);
            current_leader with_current_leader: LeaderIdAndEpoch, tag(0, 0, 1);
            size with_size: i64, field(0, 1);
            position with_position: i64, field(0, 1);
            unaligned_records with_unaligned_records: Bytes, field(0, 1);
        }
        SnapshotId {
            end_offset with_end_offset: i64, field(0, 1);
            epoch with_epoch: i32, field(0, 1);
        }
        LeaderIdAndEpoch {
            leader_id with_leader_id: BrokerId, field(0, 1);
            leader_epoch with_leader_epoch: i32, field(0, 1);
        }
        NodeEndpoint {
            node_id with_node_id: BrokerId, field(1, 1);
            host with_host: StrBytes, field(1, 1);
            port with_port: u16, field(1, 1);
        }
    }
    describe_cluster_response {
        DescribeClusterResponse {
            throttle_time_ms with_throttle_time_ms: i32, field(0, 2);
            error_code with_error_code: i16, field(0, 2);
            error_message with_error_message: Option<StrBytes>, field(0, 2);
            endpoint_type with_endpoint_type: i8 = 1, field(1, 2);
            cluster_id with_cluster_id: StrBytes, field(0, 2);
            controller_id with_controller_id: BrokerId = BrokerId(-1), field(0, 2);
            brokers with_brokers: Vec<DescribeClusterBroker>, field(0, 2);
            cluster_authorized_operations with_cluster_authorized_operations: i32 = -2147483648, field(0, 2);
        }
        DescribeClusterBroker {
            broker_id with_broker_id: BrokerId, field(0, 2);
            host with_host: StrBytes, field(0, 2);
            port with_port: i32, field(0, 2);
            rack with_rack: Option<StrBytes>, field(0, 2);
            is_fenced with_is_fenced: bool, field(2, 2);
        }
    }
    describe_producers_response {
        DescribeProducersResponse {
            throttle_time_ms with_throttle_time_ms: i32, field(0, 0);
            topics with_topics: Vec<TopicResponse>, field(0, 0);
        }
        TopicResponse {
            name with_name: TopicName, field(0, 0);
            partitions with_partitions: Vec<PartitionResponse>, field(0, 0);
        }
        PartitionResponse {
            partition_index with_partition_index: i32, field(0, 0);
            error_code with_error_code: i16, field(0, 0);
            error_message with_error_message: Option<StrBytes>, field(0, 0);
            active_producers with_active_producers: Vec<ProducerState>, field(0, 0);
        }
        ProducerState {
            producer_id with_producer_id: ProducerId, field(0, 0);
            producer_epoch with_producer_epoch: i32, field(0, 0);
            last_sequence with_last_sequence: i32 = -1, field(0, 0);
            last_timestamp with_last_timestamp: i64 = -1, field(0, 0);
            coordinator_epoch with_coordinator_epoch: i32, field(0, 0);
            current_txn_start_offset with_current_txn_start_offset: i64 = -1, field(0, 0);
        }
    }
    broker_registration_response {
        BrokerRegistrationResponse {
            throttle_time_ms with_throttle_time_ms: i32, field(0, 4);
            error_code with_error_code: i16, field(0, 4);
            broker_epoch with_broker_epoch: i64 = -1, field(0, 4);
        }
    }
    broker_heartbeat_response {
        BrokerHeartbeatResponse {
            throttle_time_ms with_throttle_time_ms: i32, field(0, 2);
            error_code with_error_code: i16, field(0, 2);
            is_caught_up with_is_caught_up: bool, field(0, 2);
            is_fenced with_is_fenced: bool = true, field(0, 2);
            should_shut_down with_should_shut_down: bool, field(0, 2);
        }
    }
    unregister_broker_response {
        UnregisterBrokerResponse {
            throttle_time_ms with_throttle_time_ms: i32, field(0, 0);
            error_code with_error_code: i16, field(0, 0);
            error_message with_error_message: Option<StrBytes> = Some(Default::default()), field(0, 0);
        }
    }
    describe_transactions_response {
        DescribeTransactionsResponse {
            throttle_time_ms with_throttle_time_ms: i32, field(0, 0);
            transaction_states with_transaction_states: Vec<TransactionState>, field(0, 0);
        }
        TransactionState {
            error_code with_error_code: i16, field(0, 0);
            transactional_id with_transactional_id: TransactionalId, field(0, 0);
            transaction_state with_transaction_state: StrBytes, field(0, 0);
            transaction_timeout_ms with_transaction_timeout_ms: i32, field(0, 0);
            transaction_start_time_ms with_transaction_start_time_ms: i64, field(0, 0);
            producer_id with_producer_id: ProducerId, field(0, 0);
            producer_epoch with_producer_epoch: i16, field(0, 0);
            topics with_topics: Vec<TopicData>, field(0, 0);
        }
        TopicData {
            topic with_topic: TopicName, field(0, 0);
            partitions with_partitions: Vec<i32>, field(0, 0);
        }
    }
    list_transactions_response {
        ListTransactionsResponse {
            throttle_time_ms with_throttle_time_ms: i32, field(0, 2);
            error_code with_error_code: i16, field(0, 2);
            unknown_state_filters with_unknown_state_filters: Vec<StrBytes>, field(0, 2);
            transaction_states with_transaction_states: Vec<TransactionState>, field(0, 2);
        }
        TransactionState {
            transactional_id with_transactional_id: TransactionalId, field(0, 2);
            producer_id with_producer_id: ProducerId, field(0, 2);
            transaction_state with_transaction_state: StrBytes, field(0, 2);
        }
    }
    allocate_producer_ids_response {
        AllocateProducerIdsResponse {
            throttle_time_ms with_throttle_time_ms: i32, field(0, 0);
            error_code with_error_code: i16, field(0, 0);
            producer_id_start with_producer_id_start: ProducerId, field(0, 0);
            producer_id_len with_producer_id_len: i32, field(0, 0);
        }
    }
    consumer_group_heartbeat_response {
        ConsumerGroupHeartbeatResponse {
            throttle_time_ms with_throttle_time_ms: i32, field(0, 1);
            error_code with_error_code: i16, field(0, 1);
            error_message with_error_message: Option<StrBytes>, field(0, 1);
            member_id with_member_id: Option<StrBytes>, field(0, 1);
            member_epoch with_member_epoch: i32, field(0, 1);
            heartbeat_interval_ms with_heartbeat_interval_ms: i32, field(0, 1);
            assignment with_assignment: Option<Assignment>, field(0, 1);
        }
        Assignment {
            topic_partitions with_topic_partitions: Vec<TopicPartitions>, field(0, 1);
        }
        TopicPartitions {
            topic_id with_topic_id: Uuid, field(0, 1);
            partitions with_partitions: Vec<i32>, field(0, 1);
        }
    }
    consumer_group_describe_response {
        ConsumerGroupDescribeResponse {
            throttle_time_ms with_throttle_time_ms: i32, field(0, 1);
            groups with_groups: Vec<DescribedGroup>, field(0, 1);
        }
        DescribedGroup {
            error_code with_error_code: i16, field(0, 1);
            error_message with_error_message: Option<StrBytes>, field(0, 1);
            group_id with_group_id: GroupId, field(0, 1);
            group_state with_group_state: StrBytes, field(0, 1);
            group_epoch with_group_epoch: i32, field(0, 1);
            assignment_epoch with_assignment_epoch: i32, field(0, 1);
            assignor_name with_assignor_name: StrBytes, field(0, 1);
            members with_members: Vec<Member>, field(0, 1);
            authorized_operations with_authorized_operations: i32 = -2147483648, field(0, 1);
        }
        Member {
            member_id with_member_id: StrBytes, field(0, 1);
            instance_id with_instance_id: Option<StrBytes>, field(0, 1);
            rack_id with_rack_id: Option<StrBytes>, field(0, 1);
            member_epoch with_member_epoch: i32, field(0, 1);
            client_id with_client_id: StrBytes, field(0, 1);
            client_host with_client_host: StrBytes, field(0, 1);
            subscribed_topic_names with_subscribed_topic_names: Vec<TopicName>, field(0, 1);
            subscribed_topic_regex with_subscribed_topic_regex: Option<StrBytes>, field(0, 1);
            assignment with_assignment: Assignment, field(0, 1);
            target_assignment with_target_assignment: Assignment, field(0, 1);
            member_type with_member_type: i8 = -1, ignorable(1, 1);
        }
        Assignment {
            topic_partitions with_topic_partitions: Vec<TopicPartitions>, field(0, 1);
        }
        TopicPartitions {
            topic_id with_topic_id: Uuid, field(0, 1);
            topic_name with_topic_name: TopicName, field(0, 1);
            partitions with_partitions: Vec<i32>, field(0, 1);
        }
    }
    controller_registration_response {
        ControllerRegistrationResponse {
            throttle_time_ms with_throttle_time_ms: i32, field(0, 0);
            error_code with_error_code: i16, field(0, 0);
            error_message with_error_message: Option<StrBytes> = Some(Default::default()), field(0, 0);
        }
    }
    get_telemetry_subscriptions_response {
        GetTelemetrySubscriptionsResponse {
            throttle_time_ms with_throttle_time_ms: i32, field(0, 0);
            error_code with_error_code: i16, field(0, 0);
            client_instance_id with_client_instance_id: Uuid, field(0, 0);
            subscription_id with_subscription_id: i32, field(0, 0);
            accepted_compression_types with_accepted_compression_types: Vec<i8>, field(0, 0);
            push_interval_ms with_push_interval_ms: i32, field(0, 0);
            telemetry_max_bytes with_telemetry_max_bytes: i32, field(0, 0);
            delta_temporality with_delta_temporality: bool, field(0, 0);
            requested_metrics with_requested_metrics: Vec<StrBytes>, field(0, 0);
        }
    }
    push_telemetry_response {
        PushTelemetryResponse {
            throttle_time_ms with_throttle_time_ms: i32, field(0, 0);
            error_code with_error_code: i16, field(0, 0);
        }
    }
    assign_replicas_to_dirs_response {
        AssignReplicasToDirsResponse {
            throttle_time_ms with_throttle_time_ms: i32, field(0, 0);
            error_code with_error_code: i16, field(0, 0);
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
            error_code with_error_code: i16, field(0, 0);
        }
    }
    list_config_resources_response {
        ListConfigResourcesResponse {
            throttle_time_ms with_throttle_time_ms: i32, field(0, 1);
            error_code with_error_code: i16, field(0, 1);
            config_resources with_config_resources: Vec<ConfigResource>, field(0, 1);
        }
        ConfigResource {
            resource_name with_resource_name: StrBytes, field(0, 1);
            resource_type with_resource_type: i8 = 16, ignorable(1, 1);
        }
    }
    describe_topic_partitions_response {
        DescribeTopicPartitionsResponse {
            throttle_time_ms with_throttle_time_ms: i32, ignorable(0, 0);
            topics with_topics: Vec<DescribeTopicPartitionsResponseTopic>, field(0, 0);
            next_cursor with_next_cursor: Option<Cursor>, field(0, 0);
        }
        DescribeTopicPartitionsResponseTopic {
            error_code with_error_code: i16, field(0, 0);
            name with_name: Option<TopicName> = Some(Default::default()), field(0, 0);
            topic_id with_topic_id: Uuid, ignorable(0, 0);
            is_internal with_is_internal: bool, ignorable(0, 0);
            partitions with_partitions: Vec<DescribeTopicPartitionsResponsePartition>, field(0, 0);
            topic_authorized_operations with_topic_authorized_operations: i32 = -2147483648, field(0, 0);
        }
        DescribeTopicPartitionsResponsePartition {
            error_code with_error_code: i16, field(0, 0);
            partition_index with_partition_index: i32, field(0, 0);
            leader_id with_leader_id: BrokerId, field(0, 0);
            leader_epoch with_leader_epoch: i32 = -1, ignorable(0, 0);
            replica_nodes with_replica_nodes: Vec<BrokerId>, field(0, 0);
            isr_nodes with_isr_nodes: Vec<BrokerId>, field(0, 0);
            eligible_leader_replicas with_eligible_leader_replicas: Option<Vec<BrokerId>>, field(0, 0);
            last_known_elr with_last_known_elr: Option<Vec<BrokerId>>, field(0, 0);
            offline_replicas with_offline_replicas: Vec<BrokerId>, ignorable(0, 0);
        }
        Cursor {
            topic_name with_topic_name: TopicName, field(0, 0);
            partition_index with_partition_index: i32, field(0, 0);
        }
    }
    share_group_heartbeat_response {
        ShareGroupHeartbeatResponse {
            throttle_time_ms with_throttle_time_ms: i32, field(1, 1);
            error_code with_error_code: i16, field(1, 1);
            error_message with_error_message: Option<StrBytes>, field(1, 1);
            member_id with_member_id: Option<StrBytes>, field(1, 1);
            member_epoch with_member_epoch: i32, field(1, 1);
            heartbeat_interval_ms with_heartbeat_interval_ms: i32, field(1, 1);
            assignment with_assignment: Option<Assignment>, field(1, 1);
        }
        Assignment {
            topic_partitions with_topic_partitions: Vec<TopicPartitions>, field(1, 1);
        }
        TopicPartitions {
            topic_id with_topic_id: Uuid, field(1, 1);
            partitions with_partitions: Vec<i32>, field(1, 1);
        }
    }
    share_group_describe_response {
        ShareGroupDescribeResponse {
            throttle_time_ms with_throttle_time_ms: i32, field(1, 1);
            groups with_groups: Vec<DescribedGroup>, field(1, 1);
        }
        DescribedGroup {
            error_code with_error_code: i16, field(1, 1);
            error_message with_error_message: Option<StrBytes>, field(1, 1);
            group_id with_group_id: GroupId, field(1, 1);
            group_state with_group_state: StrBytes, field(1, 1);
            group_epoch with_group_epoch: i32, field(1, 1);
            assignment_epoch with_assignment_epoch: i32, field(1, 1);
            assignor_name with_assignor_name: StrBytes, field(1, 1);
            members with_members: Vec<Member>, field(1, 1);
            authorized_operations with_authorized_operations: i32 = -2147483648, field(1, 1);
        }
        Member {
            member_id with_member_id: StrBytes, field(1, 1);
            rack_id with_rack_id: Option<StrBytes>, field(1, 1);
            member_epoch with_member_epoch: i32, field(1, 1);
            client_id with_client_id: StrBytes, field(1, 1);
            client_host with_client_host: StrBytes, field(1, 1);
            subscribed_topic_names with_subscribed_topic_names: Vec<TopicName>, field(1, 1);
            assignment with_assignment: Assignment, field(1, 1);
        }
        Assignment {
            topic_partitions with_topic_partitions: Vec<TopicPartitions>, field(1, 1);
        }
        TopicPartitions {
            topic_id with_topic_id: Uuid, field(1, 1);
            topic_name with_topic_name: TopicName, field(1, 1);
            partitions with_partitions: Vec<i32>, field(1, 1);
        }
    }
    share_fetch_response {
        ShareFetchResponse {
            throttle_time_ms with_throttle_time_ms: i32, field(1, 2);
            error_code with_error_code: i16, field(1, 2);
            error_message with_error_message: Option<StrBytes>, field(1, 2);
            acquisition_lock_timeout_ms with_acquisition_lock_timeout_ms: i32, field(1, 2);
            responses with_responses: Vec<ShareFetchableTopicResponse>, field(1, 2);
            node_endpoints with_node_endpoints: Vec<NodeEndpoint>, field(1, 2);
        }
        ShareFetchableTopicResponse {
            topic_id with_topic_id: Uuid, field(1, 2);
            partitions with_partitions: Vec<PartitionData>, field(1, 2);
        }
        PartitionData {
            partition_index with_partition_index: i32, field(1, 2);
            error_code with_error_code: i16, field(1, 2);
            error_message with_error_message: Option<StrBytes>, field(1, 2);
            acknowledge_error_code with_acknowledge_error_code: i16, field(1, 2);
            acknowledge_error_message with_acknowledge_error_message: Option<StrBytes>, field(1, 2);
            current_leader with_current_leader: LeaderIdAndEpoch, field(1, 2);
            records with_records: Option<Bytes> = Some(Default::default()), field(1, 2);
            acquired_records with_acquired_records: Vec<AcquiredRecords>, field(1, 2);
        }
        LeaderIdAndEpoch {
            leader_id with_leader_id: i32, field(1, 2);
            leader_epoch with_leader_epoch: i32, field(1, 2);
        }
        AcquiredRecords {
            first_offset with_first_offset: i64, field(1, 2);
            last_offset with_last_offset: i64, field(1, 2);
            delivery_count with_delivery_count: i16, field(1, 2);
        }
        NodeEndpoint {
            node_id with_node_id: BrokerId, field(1, 2);
            host with_host: StrBytes, field(1, 2);
            port with_port: i32, field(1, 2);
            rack with_rack: Option<StrBytes>, field(1, 2);
        }
    }
    share_acknowledge_response {
        ShareAcknowledgeResponse {
            throttle_time_ms with_throttle_time_ms: i32, field(1, 2);
            error_code with_error_code: i16, field(1, 2);
            error_message with_error_message: Option<StrBytes>, field(1, 2);
            acquisition_lock_timeout_ms with_acquisition_lock_timeout_ms: i32, ignorable(2, 2);
            responses with_responses: Vec<ShareAcknowledgeTopicResponse>, field(1, 2);
            node_endpoints with_node_endpoints: Vec<NodeEndpoint>, field(1, 2);
        }
        ShareAcknowledgeTopicResponse {
            topic_id with_topic_id: Uuid, field(1, 2);
            partitions with_partitions: Vec<PartitionData>, field(1, 2);
        }
        PartitionData {
            partition_index with_partition_index: i32, field(1, 2);
            error_code with_error_code: i16, field(1, 2);
            error_message with_error_message: Option<StrBytes>, field(1, 2);
            current_leader with_current_leader: LeaderIdAndEpoch, field(1, 2);
        }
        LeaderIdAndEpoch {
            leader_id with_leader_id: i32, field(1, 2);
            leader_epoch with_leader_epoch: i32, field(1, 2);
        }
        NodeEndpoint {
            node_id with_node_id: BrokerId, field(1, 2);
            host with_host: StrBytes, field(1, 2);
            port with_port: i32, field(1, 2);
            rack with_rack: Option<StrBytes>, field(1, 2);
        }
    }
    add_raft_voter_response {
        AddRaftVoterResponse {
            throttle_time_ms with_throttle_time_ms: i32, field(0, 1);
            error_code with_error_code: i16, field(0, 1);
            error_message with_error_message: Option<StrBytes> = Some(Default::default()), ignorable(0, 1);
        }
    }
    remove_raft_voter_response {
        RemoveRaftVoterResponse {
            throttle_time_ms with_throttle_time_ms: i32, field(0, 0);
            error_code with_error_code: i16, field(0, 0);
            error_message with_error_message: Option<StrBytes> = Some(Default::default()), ignorable(0, 0);
        }
    }
    update_raft_voter_response {
        UpdateRaftVoterResponse {
            throttle_time_ms with_throttle_time_ms: i32, field(0, 0);
            error_code with_error_code: i16, field(0, 0);
            current_leader with_current_leader: CurrentLeader, tag(0, 0, 0);
        }
        CurrentLeader {
            leader_id with_leader_id: BrokerId = BrokerId(-1), field(0, 0);
            leader_epoch with_leader_epoch: i32 = -1, field(0, 0);
            host with_host: StrBytes, field(0, 0);
            port with_port: i32, field(0, 0);
        }
    }
    initialize_share_group_state_response {
        InitializeShareGroupStateResponse {
            results with_results: Vec<InitializeStateResult>, field(0, 0);
        }
        InitializeStateResult {
            topic_id with_topic_id: Uuid, field(0, 0);
            partitions with_partitions: Vec<PartitionResult>, field(0, 0);
        }
        PartitionResult {
            partition with_partition: i32, field(0, 0);
            error_code with_error_code: i16, field(0, 0);
            error_message with_error_message: Option<StrBytes>, field(0, 0);
        }
    }
    read_share_group_state_response {
        ReadShareGroupStateResponse {
            results with_results: Vec<ReadStateResult>, field(0, 0);
        }
        ReadStateResult {
            topic_id with_topic_id: Uuid, field(0, 0);
            partitions with_partitions: Vec<PartitionResult>, field(0, 0);
        }
        PartitionResult {
            partition with_partition: i32, field(0, 0);
            error_code with_error_code: i16, field(0, 0);
            error_message with_error_message: Option<StrBytes>, field(0, 0);
            state_epoch with_state_epoch: i32, field(0, 0);
            start_offset with_start_offset: i64, field(0, 0);
            state_batches with_state_batches: Vec<StateBatch>, field(0, 0);
        }
        StateBatch {
            first_offset with_first_offset: i64, field(0, 0);
            last_offset with_last_offset: i64, field(0, 0);
            delivery_state with_delivery_state: i8, field(0, 0);
            delivery_count with_delivery_count: i16, field(0, 0);
        }
    }
    write_share_group_state_response {
        WriteShareGroupStateResponse {
            results with_results: Vec<WriteStateResult>, field(0, 1);
        }
        WriteStateResult {
            topic_id with_topic_id: Uuid, field(0, 1);
            partitions with_partitions: Vec<PartitionResult>, field(0, 1);
        }
        PartitionResult {
            partition with_partition: i32, field(0, 1);
            error_code with_error_code: i16, field(0, 1);
            error_message with_error_message: Option<StrBytes>, field(0, 1);
        }
    }
    delete_share_group_state_response {
        DeleteShareGroupStateResponse {
            results with_results: Vec<DeleteStateResult>, field(0, 0);
        }
        DeleteStateResult {
            topic_id with_topic_id: Uuid, field(0, 0);
            partitions with_partitions: Vec<PartitionResult>, field(0, 0);
        }
        PartitionResult {
            partition with_partition: i32, field(0, 0);
            error_code with_error_code: i16, field(0, 0);
            error_message with_error_message: Option<StrBytes>, field(0, 0);
        }
    }
    read_share_group_state_summary_response {
        ReadShareGroupStateSummaryResponse {
            results with_results: Vec<ReadStateSummaryResult>, field(0, 1);
        }
        ReadStateSummaryResult {
            topic_id with_topic_id: Uuid, field(0, 1);
            partitions with_partitions: Vec<PartitionResult>, field(0, 1);
        }
        PartitionResult {
            partition with_partition: i32, field(0, 1);
            error_code with_error_code: i16, field(0, 1);
            error_message with_error_message: Option<StrBytes>, field(0, 1);
            state_epoch with_state_epoch: i32, field(0, 1);
            leader_epoch with_leader_epoch: i32, field(0, 1);
            start_offset with_start_offset: i64, field(0, 1);
            delivery_complete_count with_delivery_complete_count: i32 = -1, ignorable(1, 1);
        }
    }
    streams_group_heartbeat_response {
        StreamsGroupHeartbeatResponse {
            throttle_time_ms with_throttle_time_ms: i32, field(0, 1);
            error_code with_error_code: i16, field(0, 1);
            error_message with_error_message: Option<StrBytes>, field(0, 1);
            member_id with_member_id: StrBytes, field(0, 1);
            member_epoch with_member_epoch: i32, field(0, 1);
            heartbeat_interval_ms with_heartbeat_interval_ms: i32, field(0, 1);
            acceptable_recovery_lag_legacy with_acceptable_recovery_lag_legacy: i32, field(0, 0);
            task_offset_interval_ms with_task_offset_interval_ms: i32, field(0, 1);
            acceptable_recovery_lag with_acceptable_recovery_lag: i64 = -1, ignorable(1, 1);
            status with_status: Option<Vec<Status>> = Some(Default::default()), field(0, 1);
            active_tasks with_active_tasks: Option<Vec<TaskIds>>, field(0, 1);
            standby_tasks with_standby_tasks: Option<Vec<TaskIds>>, field(0, 1);
            warmup_tasks with_warmup_tasks: Option<Vec<TaskIds>>, field(0, 1);
            topology_description_required with_topology_description_required: bool, field(1, 1);
            endpoint_information_epoch with_endpoint_information_epoch: i32, field(0, 1);
            partitions_by_user_endpoint with_partitions_by_user_endpoint: Option<Vec<EndpointToPartitions>>, field(0, 1);
        }
        Status {
            status_code with_status_code: i8, field(0, 1);
            status_detail with_status_detail: StrBytes, field(0, 1);
        }
        TaskIds {
            subtopology_id with_subtopology_id: StrBytes, field(0, 1);
            partitions with_partitions: Vec<i32>, field(0, 1);
        }
        EndpointToPartitions {
            user_endpoint with_user_endpoint: Endpoint, field(0, 1);
            active_partitions with_active_partitions: Vec<TopicPartition>, field(0, 1);
            standby_partitions with_standby_partitions: Vec<TopicPartition>, field(0, 1);
        }
        Endpoint {
            host with_host: StrBytes, field(0, 1);
            port with_port: u16, field(0, 1);
        }
        TopicPartition {
            topic with_topic: TopicName, field(0, 1);
            partitions with_partitions: Vec<i32>, field(0, 1);
        }
    }
    streams_group_describe_response {
        StreamsGroupDescribeResponse {
            throttle_time_ms with_throttle_time_ms: i32, field(0, 1);
            groups with_groups: Vec<DescribedGroup>, field(0, 1);
        }
        DescribedGroup {
            error_code with_error_code: i16, field(0, 1);
            error_message with_error_message: Option<StrBytes>, field(0, 1);
            group_id with_group_id: GroupId, field(0, 1);
            group_state with_group_state: StrBytes, field(0, 1);
            group_epoch with_group_epoch: i32, field(0, 1);
            assignment_epoch with_assignment_epoch: i32, field(0, 1);
            topology with_topology: Option<Topology>, field(0, 1);
            members with_members: Vec<Member>, field(0, 1);
            authorized_operations with_authorized_operations: i32 = -2147483648, field(0, 1);
            topology_description with_topology_description: Option<TopologyDescription>, field(1, 1);
            topology_description_status with_topology_description_status: i8, field(1, 1);
            assignor_name with_assignor_name: Option<StrBytes>, ignorable(1, 1);
        }
        Topology {
            epoch with_epoch: i32, field(0, 1);
            subtopologies with_subtopologies: Option<Vec<Subtopology>>, field(0, 1);
        }
        Subtopology {
            subtopology_id with_subtopology_id: StrBytes, field(0, 1);
            source_topics with_source_topics: Vec<TopicName>, field(0, 1);
            repartition_sink_topics with_repartition_sink_topics: Vec<TopicName>, field(0, 1);
            state_changelog_topics with_state_changelog_topics: Vec<TopicInfo>, field(0, 1);
            repartition_source_topics with_repartition_source_topics: Vec<TopicInfo>, field(0, 1);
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
        Member {
            member_id with_member_id: StrBytes, field(0, 1);
            member_epoch with_member_epoch: i32, field(0, 1);
            instance_id with_instance_id: Option<StrBytes>, field(0, 1);
            rack_id with_rack_id: Option<StrBytes>, field(0, 1);
            client_id with_client_id: StrBytes, field(0, 1);
            client_host with_client_host: StrBytes, field(0, 1);
            topology_epoch with_topology_epoch: i32, field(0, 1);
            process_id with_process_id: StrBytes, field(0, 1);
            user_endpoint with_user_endpoint: Option<Endpoint>, field(0, 1);
            client_tags with_client_tags: Vec<KeyValue>, field(0, 1);
            task_offsets with_task_offsets: Vec<TaskOffset>, field(0, 1);
            task_end_offsets with_task_end_offsets: Vec<TaskOffset>, field(0, 1);
            assignment with_assignment: Assignment, field(0, 1);
            target_assignment with_target_assignment: Assignment, field(0, 1);
            is_classic with_is_classic: bool, field(0, 1);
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
        Assignment {
            active_tasks with_active_tasks: Vec<TaskIds>, field(0, 1);
            standby_tasks with_standby_tasks: Vec<TaskIds>, field(0, 1);
            warmup_tasks with_warmup_tasks: Vec<TaskIds>, field(0, 1);
        }
        TaskIds {
            subtopology_id with_subtopology_id: StrBytes, field(0, 1);
            partitions with_partitions: Vec<i32>, field(0, 1);
        }
        TopologyDescription {
            subtopologies with_subtopologies: Vec<TopologyDescriptionSubtopology>, field(1, 1);
            global_stores with_global_stores: Vec<TopologyDescriptionGlobalStore>, field(1, 1);
        }
        TopologyDescriptionSubtopology {
            subtopology_id with_subtopology_id: StrBytes, field(1, 1);
            nodes with_nodes: Vec<TopologyDescriptionNode>, field(1, 1);
        }
        TopologyDescriptionNode {
            name with_name: StrBytes, field(1, 1);
            node_type with_node_type: i8, field(1, 1);
            source_topics with_source_topics: Vec<TopicName>, field(1, 1);
            sink_topic with_sink_topic: Option<TopicName>, field(1, 1);
            stores with_stores: Vec<StrBytes>, field(1, 1);
            successors with_successors: Vec<StrBytes>, field(1, 1);
        }
        TopologyDescriptionGlobalStore {
            source with_source: TopologyDescriptionNode, field(1, 1);
            processor with_processor: TopologyDescriptionNode, field(1, 1);
        }
    }
    describe_share_group_offsets_response {
        DescribeShareGroupOffsetsResponse {
            throttle_time_ms with_throttle_time_ms: i32, field(0, 1);
            groups with_groups: Vec<DescribeShareGroupOffsetsResponseGroup>, field(0, 1);
        }
        DescribeShareGroupOffsetsResponseGroup {
            group_id with_group_id: GroupId, field(0, 1);
            topics with_topics: Vec<DescribeShareGroupOffsetsResponseTopic>, field(0, 1);
            error_code with_error_code: i16, field(0, 1);
            error_message with_error_message: Option<StrBytes>, field(0, 1);
        }
        DescribeShareGroupOffsetsResponseTopic {
            topic_name with_topic_name: TopicName, field(0, 1);
            topic_id with_topic_id: Uuid, field(0, 1);
            partitions with_partitions: Vec<DescribeShareGroupOffsetsResponsePartition>, field(0, 1);
        }
        DescribeShareGroupOffsetsResponsePartition {
            partition_index with_partition_index: i32, field(0, 1);
            start_offset with_start_offset: i64, field(0, 1);
            leader_epoch with_leader_epoch: i32, field(0, 1);
            lag with_lag: i64 = -1, ignorable(1, 1);
            error_code with_error_code: i16, field(0, 1);
            error_message with_error_message: Option<StrBytes>, field(0, 1);
        }
    }
    alter_share_group_offsets_response {
        AlterShareGroupOffsetsResponse {
            throttle_time_ms with_throttle_time_ms: i32, field(0, 0);
            error_code with_error_code: i16, field(0, 0);
            error_message with_error_message: Option<StrBytes>, field(0, 0);
            responses with_responses: Vec<AlterShareGroupOffsetsResponseTopic>, field(0, 0);
        }
        AlterShareGroupOffsetsResponseTopic {
            topic_name with_topic_name: TopicName, field(0, 0);
            topic_id with_topic_id: Uuid, field(0, 0);
            partitions with_partitions: Vec<AlterShareGroupOffsetsResponsePartition>, field(0, 0);
        }
        AlterShareGroupOffsetsResponsePartition {
            partition_index with_partition_index: i32, field(0, 0);
            error_code with_error_code: i16, field(0, 0);
            error_message with_error_message: Option<StrBytes>, field(0, 0);
        }
    }
    delete_share_group_offsets_response {
        DeleteShareGroupOffsetsResponse {
            throttle_time_ms with_throttle_time_ms: i32, field(0, 0);
            error_code with_error_code: i16, field(0, 0);
            error_message with_error_message: Option<StrBytes>, field(0, 0);
            responses with_responses: Vec<DeleteShareGroupOffsetsResponseTopic>, field(0, 0);
        }
        DeleteShareGroupOffsetsResponseTopic {
            topic_name with_topic_name: TopicName, field(0, 0);
            topic_id with_topic_id: Uuid, field(0, 0);
            error_code with_error_code: i16, field(0, 0);
            error_message with_error_message: Option<StrBytes>, field(0, 0);
        }
    }
    streams_group_topology_description_update_response {
        StreamsGroupTopologyDescriptionUpdateResponse {
            throttle_time_ms with_throttle_time_ms: i32, field(0, 0);
            error_code with_error_code: i16, field(0, 0);
            error_message with_error_message: Option<StrBytes>, field(0, 0);
        }
    }
    unregister_controller_response {
        UnregisterControllerResponse {
            throttle_time_ms with_throttle_time_ms: i32, field(0, 0);
            error_code with_error_code: i16, field(0, 0);
            error_message with_error_message: Option<StrBytes> = Some(Default::default()), field(0, 0);
        }
    }
}
