package api

import (
	"github.com/chronik/chronik/internal/security/acl"
)

// keyEnd is one above the greatest API key in the table.
const keyEnd = 93

// apiVersionsKey is special: any version of it gets a response (KIP-511).
const apiVersionsKey = 18

// entry is one API that this broker serves.
type entry struct {
	key      int16
	name     string
	min, max int16 // versions accepted
	// advertisedMin is the lowest version that ApiVersions lists.
	advertisedMin int16
	start         startFunc
	// rule has the rights that the API needs. A row without a rule does not compile.
	rule rule
}

// apiTable lists every API that is served, with the versions that Apache Kafka
// 4.4's broker accepts, and those that 4.0 has removed (KIP-896) unless they need
// message format v0 or v1. ApiVersions and docs/reference/apis.md are computed from it.
//
// Produce is advertised from 0 although only 3 and above are accepted, as in
// Kafka: librdkafka takes a missing v0 for a broker that is too old for
// compression (KAFKA-18659).
func apiTable() []entry {
	return []entry{
		{0, "Produce", 3, 13, 0, startProduce, needs(onTransaction(acl.Write)).each(onTopic(acl.Write)).
			noting("the ACL on the TRANSACTIONAL_ID only in a transaction")},
		{1, "Fetch", 4, 18, 4, startFetch, each(onTopic(acl.Read))},
		{2, "ListOffsets", 0, 11, 0, inOrder((*Handler).listOffsets), each(onTopic(acl.Describe))},
		{3, "Metadata", 0, 13, 0, inOrder((*Handler).metadata), each(onTopic(acl.Describe)).
			noting("to auto-create a topic, the same as for CreateTopics")},
		{8, "OffsetCommit", 0, 10, 0, inOrder((*Handler).offsetCommit), needs(onGroup(acl.Read)).each(onTopic(acl.Read))},
		{9, "OffsetFetch", 0, 10, 0, inOrder((*Handler).offsetFetch), each(onGroup(acl.Describe), onTopic(acl.Describe))},
		{10, "FindCoordinator", 0, 6, 0, inOrder((*Handler).findCoordinator), each(onGroup(acl.Describe), onTransaction(acl.Describe))},
		{11, "JoinGroup", 0, 9, 0, inOrder((*Handler).joinGroup), needs(onGroup(acl.Read))},
		{12, "Heartbeat", 0, 4, 0, inOrder((*Handler).heartbeat), needs(onGroup(acl.Read))},
		{13, "LeaveGroup", 0, 5, 0, inOrder((*Handler).leaveGroup), needs(onGroup(acl.Read))},
		{14, "SyncGroup", 0, 5, 0, inOrder((*Handler).syncGroup), needs(onGroup(acl.Read))},
		{15, "DescribeGroups", 0, 6, 0, inOrder((*Handler).describeGroups), each(onGroup(acl.Describe))},
		{16, "ListGroups", 0, 5, 0, inOrder((*Handler).listGroups), each(onGroup(acl.Describe)).orOnCluster(acl.Describe)},
		{17, "SaslHandshake", 0, 1, 0, inOrder((*Handler).saslHandshake), anybody()},
		{18, "ApiVersions", 0, 5, 0, inOrder((*Handler).apiVersions), anybody()},
		{19, "CreateTopics", 0, 7, 0, inOrder((*Handler).createTopics), each(onTopic(acl.Create)).orOnCluster(acl.Create).
			noting("DESCRIBE_CONFIGS to get its settings in the response")},
		{20, "DeleteTopics", 0, 6, 0, inOrder((*Handler).deleteTopics), each(onTopic(acl.Delete)).orOnCluster(acl.Delete)},
		{21, "DeleteRecords", 0, 2, 0, inOrder((*Handler).deleteRecords), each(onTopic(acl.Delete))},
		{22, "InitProducerId", 0, 5, 0, inOrder((*Handler).initProducerID), needs(onTransaction(acl.Write)).
			noting("without an id, WRITE on any TOPIC or IDEMPOTENT_WRITE on the CLUSTER")},
		{23, "OffsetForLeaderEpoch", 0, 4, 0, inOrder((*Handler).offsetForLeaderEpoch),
			each(onTopic(acl.Describe)).orOnCluster(acl.ClusterAction)},
		{24, "AddPartitionsToTxn", 0, 5, 0, inOrder((*Handler).addPartitionsToTxn),
			needs(onTransaction(acl.Write)).each(onTopic(acl.Write)).
				noting("from v4 on, CLUSTER_ACTION on the CLUSTER instead")},
		{25, "AddOffsetsToTxn", 0, 4, 0, inOrder((*Handler).addOffsetsToTxn), needs(onTransaction(acl.Write), onGroup(acl.Read))},
		{26, "EndTxn", 0, 5, 0, inOrder((*Handler).endTxn), needs(onTransaction(acl.Write))},
		{27, "WriteTxnMarkers", 0, 2, 0, inOrder((*Handler).writeTxnMarkers), needs(onCluster(acl.ClusterAction)).orOnCluster(acl.Alter)},
		{28, "TxnOffsetCommit", 0, 6, 0, inOrder((*Handler).txnOffsetCommit),
			needs(onTransaction(acl.Write), onGroup(acl.Read)).each(onTopic(acl.Read))},
		{29, "DescribeAcls", 0, 3, 0, inOrder((*Handler).describeACLs), needs(onCluster(acl.Describe))},
		{30, "CreateAcls", 0, 3, 0, inOrder((*Handler).createACLs), needs(onCluster(acl.Alter))},
		{31, "DeleteAcls", 0, 3, 0, inOrder((*Handler).deleteACLs), needs(onCluster(acl.Alter))},
		{32, "DescribeConfigs", 0, 4, 0, inOrder((*Handler).describeConfigs),
			each(onTopic(acl.DescribeConfigs), onGroup(acl.DescribeConfigs), onCluster(acl.DescribeConfigs)).noting(groupsNote)},
		{33, "AlterConfigs", 0, 2, 0, inOrder((*Handler).alterConfigs),
			each(onTopic(acl.AlterConfigs), onGroup(acl.AlterConfigs), onCluster(acl.AlterConfigs)).noting(alterConfigsNote)},
		{34, "AlterReplicaLogDirs", 0, 2, 0, inOrder((*Handler).alterReplicaLogDirs), needs(onCluster(acl.Alter))},
		{35, "DescribeLogDirs", 0, 5, 0, inOrder((*Handler).describeLogDirs), needs(onCluster(acl.Describe))},
		{36, "SaslAuthenticate", 0, 2, 0, inOrder((*Handler).saslAuthenticate), anybody()},
		{37, "CreatePartitions", 0, 3, 0, inOrder((*Handler).createPartitions), each(onTopic(acl.Alter))},
		{38, "CreateDelegationToken", 0, 3, 0, inOrder((*Handler).createDelegationToken), anybody().
			noting("the client must log in without a token; for another owner, CREATE_TOKENS on that USER")},
		{39, "RenewDelegationToken", 0, 2, 0, inOrder((*Handler).renewDelegationToken), anybody().
			noting("the client must log in as the token's owner, requester or renewer")},
		{40, "ExpireDelegationToken", 0, 2, 0, inOrder((*Handler).expireDelegationToken), anybody().
			noting("the client must log in as the token's owner, requester or renewer")},
		{41, "DescribeDelegationToken", 0, 3, 0, inOrder((*Handler).describeDelegationToken), anybody().
			noting("the client must log in; for tokens of others, DESCRIBE on the DELEGATION_TOKEN or DESCRIBE_TOKENS on its USER")},
		{42, "DeleteGroups", 0, 3, 0, inOrder((*Handler).deleteGroups), each(onGroup(acl.Delete))},
		{43, "ElectLeaders", 0, 2, 0, inOrder((*Handler).electLeaders), needs(onCluster(acl.Alter))},
		{44, "IncrementalAlterConfigs", 0, 1, 0, inOrder((*Handler).incrementalAlterConfigs),
			each(onTopic(acl.AlterConfigs), onGroup(acl.AlterConfigs), onCluster(acl.AlterConfigs)).noting(alterConfigsNote)},
		{45, "AlterPartitionReassignments", 0, 1, 0, inOrder((*Handler).alterPartitionReassignments), needs(onCluster(acl.Alter))},
		{46, "ListPartitionReassignments", 0, 0, 0, inOrder((*Handler).listPartitionReassignments), needs(onCluster(acl.Describe))},
		{47, "OffsetDelete", 0, 0, 0, inOrder((*Handler).offsetDelete), needs(onGroup(acl.Delete)).each(onTopic(acl.Read))},
		{48, "DescribeClientQuotas", 0, 1, 0, inOrder((*Handler).describeClientQuotas), needs(onCluster(acl.DescribeConfigs))},
		{49, "AlterClientQuotas", 0, 1, 0, inOrder((*Handler).alterClientQuotas), needs(onCluster(acl.AlterConfigs))},
		{50, "DescribeUserScramCredentials", 0, 0, 0, inOrder((*Handler).describeUserSCRAMCredentials), needs(onCluster(acl.Describe))},
		{51, "AlterUserScramCredentials", 0, 0, 0, inOrder((*Handler).alterUserSCRAMCredentials), needs(onCluster(acl.Alter))},
		{55, "DescribeQuorum", 0, 2, 0, inOrder((*Handler).describeQuorum), needs(onCluster(acl.Describe))},
		{57, "UpdateFeatures", 0, 2, 0, inOrder((*Handler).updateFeatures), needs(onCluster(acl.Alter)).noting(jobsNote)},
		{60, "DescribeCluster", 0, 2, 0, inOrder((*Handler).describeCluster), anybody().
			noting("for chronik's tagged field, DESCRIBE on the CLUSTER and on what it names; the schema registry checks its own rights")},
		{61, "DescribeProducers", 0, 0, 0, inOrder((*Handler).describeProducers), each(onTopic(acl.Read))},
		{64, "UnregisterBroker", 0, 0, 0, inOrder((*Handler).unregisterBroker), needs(onCluster(acl.Alter))},
		{65, "DescribeTransactions", 0, 0, 0, inOrder((*Handler).describeTransactions),
			each(onTransaction(acl.Describe), onTopic(acl.Describe))},
		{66, "ListTransactions", 0, 2, 0, inOrder((*Handler).listTransactions), each(onTransaction(acl.Describe))},
		{68, "ConsumerGroupHeartbeat", 0, 1, 0, inOrder((*Handler).consumerGroupHeartbeat),
			needs(onGroup(acl.Read)).each(onTopic(acl.Describe))},
		{69, "ConsumerGroupDescribe", 0, 1, 0, inOrder((*Handler).consumerGroupDescribe),
			each(onGroup(acl.Describe), onTopic(acl.Describe))},
		{71, "GetTelemetrySubscriptions", 0, 0, 0, inOrder((*Handler).getTelemetrySubscriptions), anybody()},
		{72, "PushTelemetry", 0, 0, 0, inOrder((*Handler).pushTelemetry), anybody()},
		{74, "ListConfigResources", 0, 1, 0, inOrder((*Handler).listConfigResources), each(onCluster(acl.DescribeConfigs)).noting(groupsNote)},
		{75, "DescribeTopicPartitions", 0, 0, 0, inOrder((*Handler).describeTopicPartitions), each(onTopic(acl.Describe))},
		{76, "ShareGroupHeartbeat", 1, 1, 1, inOrder((*Handler).shareGroupHeartbeat), needs(onGroup(acl.Read)).each(onTopic(acl.Describe))},
		{77, "ShareGroupDescribe", 1, 1, 1, inOrder((*Handler).shareGroupDescribe), each(onGroup(acl.Describe), onTopic(acl.Describe))},
		{78, "ShareFetch", 1, 2, 1, startShareFetch, needs(onGroup(acl.Read)).each(onTopic(acl.Read))},
		{79, "ShareAcknowledge", 1, 2, 1, inOrder((*Handler).shareAcknowledge), needs(onGroup(acl.Read)).each(onTopic(acl.Read))},
		{80, "AddRaftVoter", 0, 1, 0, inOrder((*Handler).addRaftVoter), needs(onCluster(acl.Alter))},
		{81, "RemoveRaftVoter", 0, 0, 0, inOrder((*Handler).removeRaftVoter), needs(onCluster(acl.Alter))},
		{88, "StreamsGroupHeartbeat", 0, 1, 0, inOrder((*Handler).streamsGroupHeartbeat),
			needs(onGroup(acl.Read)).each(onTopic(acl.Describe)).
				noting("for internal topics that are missing, the same as for CreateTopics")},
		{89, "StreamsGroupDescribe", 0, 1, 0, inOrder((*Handler).streamsGroupDescribe), each(onGroup(acl.Describe), onTopic(acl.Describe))},
		{90, "DescribeShareGroupOffsets", 0, 1, 0, inOrder((*Handler).describeShareGroupOffsets),
			each(onGroup(acl.Describe), onTopic(acl.Describe))},
		{91, "AlterShareGroupOffsets", 0, 0, 0, inOrder((*Handler).alterShareGroupOffsets),
			needs(onGroup(acl.Read)).each(onTopic(acl.Read))},
		{92, "DeleteShareGroupOffsets", 0, 0, 0, inOrder((*Handler).deleteShareGroupOffsets),
			needs(onGroup(acl.Delete)).each(onTopic(acl.Read))},
	}
}
