package observer

import (
	"fmt"
	"math"
	"reflect"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// place is where a response has an error code.
type place string

const (
	top             place = "the request" // or one group or key of a request for several
	topic           place = "a topic"
	partition       place = "a partition"
	member          place = "a member"
	acknowledgement place = "an acknowledgement"
)

// placeOf returns the place of a field in a list of kmsg's, or "" if it is no error code.
func placeOf(list, field string) place {
	switch {
	case field == "AcknowledgeErrorCode":
		return acknowledgement
	case field != "ErrorCode":
		return ""
	case list == "Topics":
		return topic
	case list == "Partitions":
		return partition
	case list == "Members":
		return member
	}
	return top
}

// row is some codes that an API can have in one place.
type row struct {
	place    place
	min, max int16 // versions
	codes    []*kerr.Error
}

func at(p place, codes ...*kerr.Error) row { return row{p, 0, math.MaxInt16, codes} }

func (r row) since(version int16) row { r.min = version; return r }

func (r row) upTo(version int16) row { r.max = version; return r }

func (r row) allows(p place, version, code int16) bool {
	return r.place == p && r.min <= version && version <= r.max &&
		slices.ContainsFunc(r.codes, func(e *kerr.Error) bool { return e.Code == code })
}

// ofReplica has the codes with which ReplicaManager and Partition refuse to read a replica.
func ofReplica() row {
	return at(partition, kerr.UnknownTopicOrPartition, kerr.NotLeaderForPartition, kerr.FencedLeaderEpoch, kerr.UnknownLeaderEpoch)
}

// ofCoordinator has the codes of a coordinator that does not serve: of CoordinatorRuntime and
// CoordinatorOperationExceptionHelper for groups, and of TransactionStateManager for transactions.
func ofCoordinator(p place) row {
	return at(p, kerr.NotCoordinator, kerr.CoordinatorNotAvailable, kerr.CoordinatorLoadInProgress)
}

// ofTransaction has the codes of the APIs that continue a transaction.
func ofTransaction(p place, more ...row) []row {
	return append(more,
		ofCoordinator(p),
		at(p, kerr.TransactionalIDAuthorizationFailed),                                         // KafkaApis
		at(p, kerr.InvalidRequest, kerr.InvalidProducerIDMapping, kerr.ConcurrentTransactions), // TransactionCoordinator
		at(p, kerr.ProducerFenced).since(2),                                                    // TransactionCoordinator
		at(p, kerr.InvalidProducerEpoch).upTo(1),                                               // KafkaApis, in its place
	)
}

// ofHeartbeat has the codes of the heartbeats of consumer, share and Streams groups.
func ofHeartbeat(more ...row) []row {
	return append(more,
		ofCoordinator(top),
		at(top, kerr.UnsupportedVersion, kerr.GroupAuthorizationFailed, kerr.TopicAuthorizationFailed), // KafkaApis
		at(top, kerr.InvalidRequest), // GroupCoordinatorService
		at(top, kerr.GroupIDNotFound, kerr.GroupMaxSizeReached, kerr.UnknownMemberID, kerr.FencedMemberEpoch), // GroupMetadataManager
	)
}

// ofShares has the codes of ShareFetch and ShareAcknowledge, whose acknowledgements are answered in acks.
func ofShares(acks place, more ...row) []row {
	return append(more,
		at(top, kerr.UnsupportedVersion, kerr.InvalidRequest, kerr.GroupAuthorizationFailed),                              // KafkaApis
		at(top, kerr.ShareSessionNotFound, kerr.InvalidShareSessionEpoch),                                                 // SharePartitionManager
		at(acks, kerr.UnknownTopicID, kerr.UnknownTopicOrPartition, kerr.TopicAuthorizationFailed, kerr.InvalidRequest),   // KafkaApis
		at(acks, kerr.InvalidRecordState, kerr.NotLeaderForPartition, kerr.CoordinatorNotAvailable, kerr.GroupIDNotFound), // SharePartition
	)
}

// kafkaCodes has the codes that Kafka's brokers send, which are not those that its documentation lists. Each row names the class
// that they come from. They were read in the sources of 4.3, and of 3.9 where a row says so. UNKNOWN_SERVER_ERROR can be anywhere.
var kafkaCodes = map[kmsg.Key][]row{
	kmsg.Produce: {
		at(partition, kerr.TransactionalIDAuthorizationFailed, kerr.TopicAuthorizationFailed, kerr.UnknownTopicOrPartition), // KafkaApis
		at(partition, kerr.UnknownTopicID).since(13),                                                         // KafkaApis
		at(partition, kerr.InvalidRecord, kerr.UnsupportedCompressionType),                                   // ProduceRequest
		at(partition, kerr.InvalidRequiredAcks, kerr.InvalidTopicException, kerr.InvalidProducerIDMapping),   // ReplicaManager
		at(partition, kerr.KafkaStorageError).since(4),                                                       // ReplicaManager; ProduceResponse has it from v4
		at(partition, kerr.NotLeaderForPartition, kerr.NotEnoughReplicas, kerr.NotEnoughReplicasAfterAppend), // Partition
		at(partition, kerr.RequestTimedOut),                                                                  // DelayedProduce
		at(partition, kerr.MessageTooLarge, kerr.RecordListTooLarge, kerr.CorruptMessage),                    // UnifiedLog
		at(partition, kerr.InvalidTimestamp, kerr.UnsupportedForMessageFormat),                               // LogValidator
		at(partition, kerr.OutOfOrderSequenceNumber, kerr.InvalidProducerEpoch, kerr.InvalidTxnState),        // ProducerAppendInfo
		at(partition, kerr.InvalidRequest),                                                                   // TransactionCoordinator
		at(partition, kerr.TransactionAbortable).since(11),                                                   // AddPartitionsToTxnManager
		at(partition, kerr.ConcurrentTransactions).since(12),                                                 // ReplicaManager
	},
	kmsg.Fetch: {
		at(top, kerr.FetchSessionIDNotFound, kerr.InvalidFetchSessionEpoch, kerr.FetchSessionTopicIDError), // FetchManager
		ofReplica(),
		at(partition, kerr.TopicAuthorizationFailed),                           // KafkaApis
		at(partition, kerr.KafkaStorageError).since(6),                         // KafkaApis; before, NOT_LEADER_OR_FOLLOWER
		at(partition, kerr.UnsupportedCompressionType).upTo(9),                 // KafkaApis of 3.9
		at(partition, kerr.UnknownTopicID, kerr.InconsistentTopicID).since(13), // KafkaApis, ReplicaManager
		at(partition, kerr.OffsetOutOfRange, kerr.CorruptMessage),              // UnifiedLog
		at(partition, kerr.ReplicaNotAvailable),                                // RemotePartitionMetadataStore
	},
	kmsg.ListOffsets: {
		ofReplica(),
		at(partition, kerr.TopicAuthorizationFailed),                                        // KafkaApis
		at(partition, kerr.InvalidRequest, kerr.UnsupportedVersion, kerr.KafkaStorageError), // ReplicaManager
		at(partition, kerr.OffsetNotAvailable).since(5),                                     // Partition
		at(partition, kerr.LeaderNotAvailable).upTo(4),                                      // ReplicaManager, in its place
		at(partition, kerr.RequestTimedOut),                                                 // DelayedRemoteListOffsets
		at(partition, kerr.ReplicaNotAvailable),                                             // RemotePartitionMetadataStore
	},
	kmsg.Metadata: {
		at(top, kerr.InvalidRequest),                                        // KafkaApis
		at(topic, kerr.InvalidRequest, kerr.TopicAuthorizationFailed),       // KafkaApis
		at(topic, kerr.UnknownTopicID).since(12),                            // KafkaApis
		at(topic, kerr.UnknownTopicOrPartition, kerr.InvalidTopicException), // KafkaApis, AutoTopicCreationManager
		at(partition, kerr.LeaderNotAvailable),                              // KRaftMetadataCache
		at(partition, kerr.ListenerNotFound).since(6),                       // KRaftMetadataCache
		at(partition, kerr.ReplicaNotAvailable).upTo(0),                     // KRaftMetadataCache
	},
	kmsg.OffsetForLeaderEpoch: {
		ofReplica(),
		at(partition, kerr.TopicAuthorizationFailed), // KafkaApis
		at(partition, kerr.KafkaStorageError),        // ReplicaManager
	},
	kmsg.FindCoordinator: {
		at(top, kerr.CoordinatorNotAvailable, kerr.InvalidRequest),                      // KafkaApis
		at(top, kerr.GroupAuthorizationFailed, kerr.TransactionalIDAuthorizationFailed), // KafkaApis
		at(top, kerr.ClusterAuthorizationFailed).since(6),                               // KafkaApis, for a share partition's key
	},

	kmsg.JoinGroup: {
		ofCoordinator(top),
		at(top, kerr.GroupAuthorizationFailed),                        // KafkaApis
		at(top, kerr.InvalidGroupID, kerr.InvalidSessionTimeout),      // GroupCoordinatorService
		at(top, kerr.InconsistentGroupProtocol, kerr.UnknownMemberID), // GroupMetadataManager
		at(top, kerr.GroupMaxSizeReached, kerr.RebalanceInProgress),   // GroupMetadataManager
		at(top, kerr.MemberIDRequired).since(4),                       // GroupMetadataManager
		at(top, kerr.FencedInstanceID).since(5),                       // ClassicGroup
	},
	kmsg.SyncGroup: {
		ofCoordinator(top),
		at(top, kerr.GroupAuthorizationFailed), // KafkaApis
		at(top, kerr.InvalidGroupID),           // GroupCoordinatorService
		at(top, kerr.UnknownMemberID, kerr.IllegalGeneration, kerr.RebalanceInProgress), // GroupMetadataManager
		at(top, kerr.FencedInstanceID).since(3),                                         // ClassicGroup
		at(top, kerr.InconsistentGroupProtocol).since(5),                                // KafkaApis, GroupMetadataManager
	},
	kmsg.Heartbeat: {
		at(top, kerr.GroupAuthorizationFailed),                                          // KafkaApis
		at(top, kerr.InvalidGroupID, kerr.NotCoordinator, kerr.CoordinatorNotAvailable), // GroupCoordinatorService; none for loading
		at(top, kerr.UnknownMemberID, kerr.IllegalGeneration, kerr.RebalanceInProgress), // GroupMetadataManager
		at(top, kerr.FencedInstanceID).since(3),                                         // ClassicGroup
	},
	kmsg.LeaveGroup: {
		ofCoordinator(top),
		at(top, kerr.GroupAuthorizationFailed),                  // KafkaApis
		at(top, kerr.InvalidGroupID, kerr.UnknownMemberID),      // GroupCoordinatorService
		at(member, kerr.UnknownMemberID, kerr.FencedInstanceID), // GroupMetadataManager
	},
	kmsg.OffsetCommit: {
		ofCoordinator(partition),
		at(partition, kerr.GroupAuthorizationFailed, kerr.TopicAuthorizationFailed, kerr.UnknownTopicOrPartition), // KafkaApis
		at(partition, kerr.UnknownTopicID).since(10),                                                              // KafkaApis
		at(partition, kerr.InvalidGroupID),                                                                        // GroupCoordinatorService
		at(partition, kerr.OffsetMetadataTooLarge),                                                                // OffsetMetadataManager
		at(partition, kerr.UnknownMemberID, kerr.IllegalGeneration, kerr.RebalanceInProgress),                     // ClassicGroup
		at(partition, kerr.FencedInstanceID).since(7),                                                             // ClassicGroup
		at(partition, kerr.StaleMemberEpoch).since(9),                                                             // ConsumerGroup
		at(partition, kerr.UnsupportedVersion).upTo(8),                                                            // ConsumerGroup, in its place
		at(partition, kerr.GroupIDNotFound),                                                                       // ShareGroup; from v9 also OffsetMetadataManager
		at(partition, kerr.InvalidCommitOffsetSize).upTo(9),                                                       // GroupMetadataManager of 3.9
	},
	kmsg.OffsetFetch: {
		ofCoordinator(top),
		at(top, kerr.GroupAuthorizationFailed, kerr.InvalidGroupID),                           // KafkaApis, GroupCoordinatorService
		at(top, kerr.UnknownMemberID, kerr.StaleMemberEpoch, kerr.IllegalGeneration).since(9), // ConsumerGroup
		ofCoordinator(partition).upTo(1),                                                      // OffsetFetchResponse
		at(partition, kerr.GroupAuthorizationFailed, kerr.InvalidGroupID).upTo(1),             // OffsetFetchResponse
		at(partition, kerr.TopicAuthorizationFailed),                                          // KafkaApis
		at(partition, kerr.UnknownTopicID).since(10),                                          // KafkaApis
		at(partition, kerr.UnstableOffsetCommit).since(7),                                     // OffsetMetadataManager
	},
	kmsg.ConsumerGroupHeartbeat: ofHeartbeat(
		at(top, kerr.UnsupportedAssignor),                         // GroupCoordinatorService
		at(top, kerr.UnreleasedInstanceID, kerr.FencedInstanceID), // GroupMetadataManager
		at(top, kerr.InvalidRegularExpression).since(1),           // GroupMetadataManager
	),
	kmsg.ShareGroupHeartbeat: ofHeartbeat(),
	kmsg.StreamsGroupHeartbeat: ofHeartbeat(
		at(top, kerr.StreamsInvalidTopology),                      // KafkaApis, GroupCoordinatorService
		at(top, kerr.UnreleasedInstanceID, kerr.FencedInstanceID), // GroupMetadataManager of 4.4
	),
	kmsg.ShareFetch: ofShares(acknowledgement,
		at(top, kerr.ShareSessionLimitReached), // SharePartitionManager
		ofReplica(),
		at(partition, kerr.UnknownTopicID, kerr.TopicAuthorizationFailed),                    // KafkaApis
		at(partition, kerr.KafkaStorageError, kerr.CorruptMessage, kerr.InconsistentTopicID), // ReplicaManager
		at(partition, kerr.CoordinatorNotAvailable, kerr.GroupIDNotFound),                    // SharePartition
		at(partition, kerr.OffsetNotAvailable),                                               // ShareFetchUtils
	),
	kmsg.ShareAcknowledge: ofShares(partition),

	kmsg.InitProducerID: {
		ofCoordinator(top),
		at(top, kerr.TransactionalIDAuthorizationFailed, kerr.ClusterAuthorizationFailed, kerr.InvalidRequest), // KafkaApis
		at(top, kerr.InvalidTransactionTimeout, kerr.ConcurrentTransactions),                                   // TransactionCoordinator
		at(top, kerr.ProducerFenced).since(4),                                                                  // TransactionCoordinator
		at(top, kerr.InvalidProducerEpoch).upTo(3),                                                             // KafkaApis, in its place
	},
	kmsg.AddPartitionsToTxn: ofTransaction(partition,
		at(partition, kerr.TopicAuthorizationFailed, kerr.UnknownTopicOrPartition, kerr.OperationNotAttempted), // KafkaApis
		at(top, kerr.ClusterAuthorizationFailed).since(4),                                                      // KafkaApis
		at(partition, kerr.TransactionAbortable).since(4),                                                      // TransactionCoordinator
	),
	kmsg.AddOffsetsToTxn: ofTransaction(top, at(top, kerr.GroupAuthorizationFailed)), // KafkaApis
	kmsg.EndTxn:          ofTransaction(top, at(top, kerr.InvalidTxnState)),          // TransactionCoordinator
	kmsg.TxnOffsetCommit: {
		at(partition, kerr.TransactionalIDAuthorizationFailed, kerr.GroupAuthorizationFailed),          // KafkaApis
		at(partition, kerr.TopicAuthorizationFailed, kerr.UnknownTopicOrPartition),                     // KafkaApis
		at(partition, kerr.InvalidGroupID, kerr.NotCoordinator, kerr.CoordinatorNotAvailable),          // GroupCoordinatorService
		at(partition, kerr.CoordinatorLoadInProgress).since(2),                                         // KafkaApis
		at(partition, kerr.OffsetMetadataTooLarge),                                                     // OffsetMetadataManager
		at(partition, kerr.UnknownMemberID, kerr.IllegalGeneration, kerr.FencedInstanceID).since(3),    // ClassicGroup
		at(partition, kerr.GroupIDNotFound),                                                            // ShareGroup
		at(partition, kerr.InvalidRequest, kerr.InvalidProducerIDMapping, kerr.ConcurrentTransactions), // TransactionCoordinator
		at(partition, kerr.InvalidProducerEpoch, kerr.InvalidTxnState),                                 // AddPartitionsToTxnManager
		at(partition, kerr.TransactionAbortable).since(4),                                              // AddPartitionsToTxnManager
		at(partition, kerr.InvalidCommitOffsetSize).upTo(4),                                            // GroupMetadataManager of 3.9
		at(partition, kerr.UnknownTopicID, kerr.StaleMemberEpoch).since(6),                             // KafkaApis, ConsumerGroup of 4.4
	},
}

func (e exchange) checkCodes(resp kmsg.Response) {
	key, version := kmsg.Key(resp.Key()), resp.GetVersion()
	eachField(reflect.ValueOf(resp).Elem(), "", func(list, field string, value reflect.Value) {
		p := placeOf(list, field)
		if p == "" {
			return
		}
		code := int16(value.Int())
		allows := func(r row) bool { return r.allows(p, version, code) }
		if code == 0 || code == kerr.UnknownServerError.Code ||
			slices.ContainsFunc(kafkaCodes[key], allows) || slices.ContainsFunc(keptCodes[key], allows) {
			return
		}
		name := fmt.Sprint("code ", code)
		if known := kerr.TypedErrorForCode(code); known.Code == code {
			name = known.Message
		}
		e.reportAs(ForeignCode, " with "+name, "for %s", p)
	})
}
