package nodetest_test

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/security/acl"
)

// access is a row of the table: a request with the fields of all its versions, and the ACLs that it needs. All
// resources are named "x".
type access struct {
	request kmsg.Request
	needs   []grant
	// from and until bound the versions that the row is for; 0: no bound.
	from, until int16
}

type grant struct {
	op acl.Operation
	on acl.ResourceType
}

// accessTable is written from Kafka's documentation, independently of the broker's own table. The filtering of lists,
// and the rights for tokens, have their own tests.
func accessTable(id [16]byte, transactional []byte) []access {
	x, first := new("x"), []int32{0}
	topic := func(op acl.Operation) grant { return grant{op, acl.Topic} }
	group := func(op acl.Operation) grant { return grant{op, acl.Group} }
	cluster := func(op acl.Operation) grant { return grant{op, acl.Cluster} }
	transaction := func(op acl.Operation) grant { return grant{op, acl.TransactionalID} }
	row := func(r kmsg.Request, needs ...grant) access { return access{request: r, needs: needs} }
	produced := func(batch []byte) []kmsg.ProduceRequestTopic {
		return []kmsg.ProduceRequestTopic{{Topic: "x", TopicID: id, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch}}}}
	}
	added := &kmsg.AddPartitionsToTxnRequest{TransactionalID: "x",
		Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: "x", Partitions: first}}}
	fetch := fetchAllOf("x")
	fetch.Topics[0].TopicID = id
	rows := []access{
		row(&kmsg.ProduceRequest{Acks: 1, Topics: produced(nil)}, topic(acl.Write)),
		row(&kmsg.ProduceRequest{Acks: 1, Topics: produced(transactional), TransactionID: x}, topic(acl.Write), transaction(acl.Write)),
		row(fetch, topic(acl.Read)),
		row(&kmsg.ListOffsetsRequest{Topics: []kmsg.ListOffsetsRequestTopic{{Topic: "x",
			Partitions: make([]kmsg.ListOffsetsRequestTopicPartition, 1)}}}, topic(acl.Describe)),
		row(&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: x}}}, topic(acl.Describe)),
		{request: &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{TopicID: id}}}, needs: []grant{topic(acl.Describe)}, from: 12},
		row(&kmsg.OffsetCommitRequest{Group: "x", Topics: []kmsg.OffsetCommitRequestTopic{{Topic: "x", TopicID: id,
			Partitions: make([]kmsg.OffsetCommitRequestTopicPartition, 1)}}},
			group(acl.Read), topic(acl.Read)),
		{request: &kmsg.OffsetFetchRequest{Group: "x", Topics: []kmsg.OffsetFetchRequestTopic{{Topic: "x", Partitions: first}},
			Groups: []kmsg.OffsetFetchRequestGroup{{Group: "x",
				Topics: []kmsg.OffsetFetchRequestGroupTopic{{Topic: "x", TopicID: id, Partitions: first}}}}},
			needs: []grant{group(acl.Describe), topic(acl.Describe)}, from: 1}, // v0 is refused whatever the topic
		row(&kmsg.FindCoordinatorRequest{CoordinatorKey: "x", CoordinatorKeys: []string{"x"}}, group(acl.Describe)),
		{request: &kmsg.FindCoordinatorRequest{CoordinatorType: 1, CoordinatorKey: "x", CoordinatorKeys: []string{"x"}},
			needs: []grant{transaction(acl.Describe)}, from: 1},
		row(&kmsg.JoinGroupRequest{Group: "x"}, group(acl.Read)),
		row(&kmsg.HeartbeatRequest{Group: "x"}, group(acl.Read)),
		row(&kmsg.LeaveGroupRequest{Group: "x"}, group(acl.Read)),
		row(&kmsg.SyncGroupRequest{Group: "x"}, group(acl.Read)),
		row(&kmsg.DescribeGroupsRequest{Groups: []string{"x"}}, group(acl.Describe)),
		row(&kmsg.CreateTopicsRequest{Topics: []kmsg.CreateTopicsRequestTopic{{Topic: "x"}}}, topic(acl.Create)),
		row(&kmsg.DeleteRecordsRequest{Topics: []kmsg.DeleteRecordsRequestTopic{{Topic: "x",
			Partitions: make([]kmsg.DeleteRecordsRequestTopicPartition, 1)}}}, topic(acl.Delete)),
		row(&kmsg.InitProducerIDRequest{}, cluster(acl.IdempotentWrite)),
		row(&kmsg.InitProducerIDRequest{TransactionalID: x}, transaction(acl.Write)),
		row(&kmsg.OffsetForLeaderEpochRequest{Topics: []kmsg.OffsetForLeaderEpochRequestTopic{{Topic: "x",
			Partitions: make([]kmsg.OffsetForLeaderEpochRequestTopicPartition, 1)}}}, topic(acl.Describe)),
		{request: added, needs: []grant{transaction(acl.Write), topic(acl.Write)}, until: 3},
		{request: added, needs: []grant{cluster(acl.ClusterAction)}, from: 4},
		row(&kmsg.AddOffsetsToTxnRequest{TransactionalID: "x", Group: "x"}, transaction(acl.Write), group(acl.Read)),
		row(&kmsg.EndTxnRequest{TransactionalID: "x"}, transaction(acl.Write)),
		row(&kmsg.WriteTxnMarkersRequest{Markers: []kmsg.WriteTxnMarkersRequestMarker{
			{Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: "x", Partitions: first}}},
		}}, cluster(acl.Alter)),
		row(&kmsg.TxnOffsetCommitRequest{TransactionalID: "x", Group: "x", Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: "x",
			TopicID: id, Partitions: make([]kmsg.TxnOffsetCommitRequestTopicPartition, 1)}}},
			transaction(acl.Write), group(acl.Read), topic(acl.Read)),
		row(&kmsg.CreatePartitionsRequest{Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: "x"}}}, topic(acl.Alter)),
		row(&kmsg.OffsetDeleteRequest{Group: "x",
			Topics: []kmsg.OffsetDeleteRequestTopic{{Topic: "x", Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{Partition: 1}}}}},
			group(acl.Delete), topic(acl.Read)),
		row(&kmsg.ConsumerGroupHeartbeatRequest{Group: "x", SubscribedTopicNames: []string{"x"}}, group(acl.Read), topic(acl.Describe)),
		row(&kmsg.ConsumerGroupDescribeRequest{Groups: []string{"x"}}, group(acl.Describe)),
		row(&kmsg.StreamsGroupHeartbeatRequest{Group: "x", Topology: &kmsg.StreamsGroupHeartbeatRequestTopology{
			Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{SourceTopics: []string{"x"}}},
		}}, group(acl.Read), topic(acl.Describe)),
		row(&kmsg.StreamsGroupDescribeRequest{Groups: []string{"x"}}, group(acl.Describe)),
		row(&kmsg.ShareGroupHeartbeatRequest{GroupID: "x", SubscribedTopicNames: []string{"x"}}, group(acl.Read), topic(acl.Describe)),
		row(&kmsg.ShareGroupDescribeRequest{GroupIDs: []string{"x"}}, group(acl.Describe)),
		row(&kmsg.ShareFetchRequest{GroupID: x, MemberID: x, MaxRecords: 1, BatchSize: 1,
			Topics: []kmsg.ShareFetchRequestTopic{{TopicID: id, Partitions: make([]kmsg.ShareFetchRequestTopicPartition, 1)}}},
			group(acl.Read), topic(acl.Read)),
		row(&kmsg.ShareAcknowledgeRequest{GroupID: x}, group(acl.Read)),
		row(&kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: "x",
			Topics: []kmsg.DescribeShareGroupOffsetsRequestGroupTopic{{Topic: "x", Partitions: first}}}}},
			group(acl.Describe), topic(acl.Describe)),
		row(&kmsg.AlterShareGroupOffsetsRequest{GroupID: "x"}, group(acl.Read)),
		row(&kmsg.DeleteShareGroupOffsetsRequest{GroupID: "x"}, group(acl.Delete)),
		row(&kmsg.DeleteGroupsRequest{Groups: []string{"x"}}, group(acl.Delete)),
		row(&kmsg.DescribeProducersRequest{Topics: []kmsg.DescribeProducersRequestTopic{{Topic: "x", Partitions: first}}}, topic(acl.Read)),
		row(&kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{"x"}}, transaction(acl.Describe)),
		row(&kmsg.DescribeTopicPartitionsRequest{Topics: []kmsg.DescribeTopicPartitionsRequestTopic{{Topic: "x"}}}, topic(acl.Describe)),
	}
	// This comes last, since the topic is gone then.
	return append(slices.Concat(rows, configAccess(), clusterAccess(), openAccess()),
		row(&kmsg.DeleteTopicsRequest{TopicNames: []string{"x"}, Topics: []kmsg.DeleteTopicsRequestTopic{{TopicID: id}}},
			topic(acl.Delete)))
}

func configAccess() (rows []access) {
	const groupConfigs = 32
	for kind, on := range map[kmsg.ConfigResourceType]acl.ResourceType{
		kmsg.ConfigResourceTypeTopic: acl.Topic, groupConfigs: acl.Group, kmsg.ConfigResourceTypeBroker: acl.Cluster,
		kmsg.ConfigResourceTypeBrokerLogger: acl.Cluster, kmsg.ConfigResourceTypeClientMetrics: acl.Cluster,
	} {
		describe, alter := []grant{{acl.DescribeConfigs, on}}, []grant{{acl.AlterConfigs, on}}
		rows = append(rows,
			access{request: &kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{{ResourceType: kind,
				ResourceName: "x"}}}, needs: describe},
			access{request: &kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{{ResourceType: kind,
				ResourceName: "x"}}}, needs: alter},
			access{request: &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{
				{ResourceType: kind, ResourceName: "x"},
			}}, needs: alter})
	}
	return rows
}

func clusterAccess() (rows []access) {
	add := func(op acl.Operation, requests ...kmsg.Request) {
		for _, r := range requests {
			rows = append(rows, access{request: r, needs: []grant{{op, acl.Cluster}}})
		}
	}
	add(acl.Describe, &kmsg.DescribeACLsRequest{ResourceType: 1, ResourcePatternType: 1, Operation: 1, PermissionType: 1},
		&kmsg.ListPartitionReassignmentsRequest{Topics: []kmsg.ListPartitionReassignmentsRequestTopic{{Topic: "x"}}},
		&kmsg.DescribeUserSCRAMCredentialsRequest{}, &kmsg.DescribeQuorumRequest{})
	add(acl.DescribeConfigs, &kmsg.DescribeClientQuotasRequest{}, &kmsg.ListConfigResourcesRequest{})
	add(acl.AlterConfigs, &kmsg.AlterClientQuotasRequest{Entries: []kmsg.AlterClientQuotasRequestEntry{
		{Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user"}}},
	}})
	add(acl.Alter,
		&kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{grant{acl.Read, acl.Topic}.creation("y")}},
		&kmsg.DeleteACLsRequest{Filters: []kmsg.DeleteACLsRequestFilter{{ResourceType: 2, ResourcePatternType: 1, Operation: 1,
			PermissionType: 1}}},
		&kmsg.AlterReplicaLogDirsRequest{Dirs: []kmsg.AlterReplicaLogDirsRequestDir{
			{Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: "x", Partitions: []int32{0}}}},
		}},
		&kmsg.ElectLeadersRequest{Topics: []kmsg.ElectLeadersRequestTopic{{Topic: "x", Partitions: []int32{0}}}},
		&kmsg.AlterPartitionAssignmentsRequest{Topics: []kmsg.AlterPartitionAssignmentsRequestTopic{{Topic: "x",
			Partitions: make([]kmsg.AlterPartitionAssignmentsRequestTopicPartition, 1)}}},
		&kmsg.AlterUserSCRAMCredentialsRequest{Deletions: []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: "x"}}},
		&kmsg.UpdateFeaturesRequest{}, &kmsg.UnregisterBrokerRequest{BrokerID: 9}, &kmsg.AddRaftVoterRequest{VoterID: 9},
		&kmsg.RemoveRaftVoterRequest{VoterID: 9})
	for _, q := range []bucketjob.Request{
		{List: new(bucketjob.List)}, {Restore: new(bucketjob.Restore)}, {Cancel: true}, {Verify: new(bucketjob.Verify)},
		{Accept: new(bucketjob.Accept)}, {Verify: &bucketjob.Verify{AcceptLoss: []bucketjob.Loss{{Topic: "t", End: 1}}}},
	} {
		add(acl.Alter, q.Encode())
	}
	add(acl.Describe, mirrorjob.Request{Status: new(mirrorjob.Status)}.Encode())
	for _, q := range []mirrorjob.Request{
		{Check: new(mirrorjob.Check)}, {Create: new(mirrorjob.Create)}, {Update: new(mirrorjob.Update)}, {Resume: new(mirrorjob.Resume)},
		{Delete: new(mirrorjob.Delete), Status: new(mirrorjob.Status)},
	} {
		add(acl.Alter, q.Encode())
	}
	// Older versions have no place for the error, and are answered with nothing.
	return append(rows, access{request: &kmsg.DescribeLogDirsRequest{}, needs: []grant{{acl.Describe, acl.Cluster}}, from: 3})
}

func openAccess() (rows []access) {
	for _, key := range []kmsg.Key{
		kmsg.ListGroups, kmsg.ListTransactions, kmsg.SASLHandshake, kmsg.SASLAuthenticate, kmsg.ApiVersions, kmsg.DescribeCluster,
		kmsg.CreateDelegationToken, kmsg.RenewDelegationToken, kmsg.ExpireDelegationToken, kmsg.DescribeDelegationToken,
		kmsg.GetTelemetrySubscriptions, kmsg.PushTelemetry,
	} {
		rows = append(rows, access{request: key.Request()})
	}
	return rows
}
