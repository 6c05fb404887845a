package api

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/node/server"
)

// recorder records the changes of a request that has been answered.
type recorder func(ctx context.Context, c *changeTracker, r kmsg.Request, resp kmsg.Response)

// recorders has a row for each API that can make an administrative change. A test lists all others, so that a new API
// has to be put into one of the two.
var recorders = [keyEnd]recorder{
	kmsg.Metadata:                  byHandler,
	kmsg.CreateTopics:              by((*changeTracker).topicsCreated),
	kmsg.DeleteTopics:              by((*changeTracker).topicsDeleted),
	kmsg.CreatePartitions:          by((*changeTracker).partitionsAdded),
	kmsg.DeleteRecords:             by((*changeTracker).recordsDeleted),
	kmsg.AlterConfigs:              by((*changeTracker).settingsReplaced),
	kmsg.IncrementalAlterConfigs:   by((*changeTracker).settingsAltered),
	kmsg.AlterPartitionAssignments: by((*changeTracker).reassigned),
	kmsg.AlterReplicaLogDirs:       by((*changeTracker).directoriesAltered),
	kmsg.ElectLeaders:              by((*changeTracker).elected),
	kmsg.UpdateFeatures:            by((*changeTracker).featuresUpdated),
	kmsg.UnregisterBroker: by(func(c *changeTracker, r *kmsg.UnregisterBrokerRequest, resp *kmsg.UnregisterBrokerResponse) {
		c.nodeChanged("Broker unregistered", r.BrokerID, resp.ErrorCode)
	}),
	kmsg.AddRaftVoter: by(func(c *changeTracker, r *kmsg.AddRaftVoterRequest, resp *kmsg.AddRaftVoterResponse) {
		c.nodeChanged("Voter added", r.VoterID, resp.ErrorCode)
	}),
	kmsg.RemoveRaftVoter: by(func(c *changeTracker, r *kmsg.RemoveRaftVoterRequest, resp *kmsg.RemoveRaftVoterResponse) {
		c.nodeChanged("Voter removed", r.VoterID, resp.ErrorCode)
	}),

	kmsg.OffsetCommit: func(ctx context.Context, c *changeTracker, r kmsg.Request, resp kmsg.Response) {
		c.offsetsSet(ctx, r.(*kmsg.OffsetCommitRequest), resp.(*kmsg.OffsetCommitResponse))
	},
	kmsg.OffsetDelete:            by((*changeTracker).offsetsDeleted),
	kmsg.DeleteGroups:            by((*changeTracker).groupsDeleted),
	kmsg.LeaveGroup:              by((*changeTracker).membersRemoved),
	kmsg.AlterShareGroupOffsets:  by((*changeTracker).shareOffsetsSet),
	kmsg.DeleteShareGroupOffsets: by((*changeTracker).shareOffsetsDeleted),
	kmsg.InitProducerID:          by((*changeTracker).producerFenced),
	kmsg.WriteTxnMarkers:         by((*changeTracker).markersWritten),

	kmsg.CreateACLs:                by((*changeTracker).aclsCreated),
	kmsg.DeleteACLs:                by((*changeTracker).aclsDeleted),
	kmsg.AlterUserSCRAMCredentials: by((*changeTracker).credentialsAltered),
	kmsg.AlterClientQuotas:         by((*changeTracker).quotasAltered),
	kmsg.CreateDelegationToken:     by((*changeTracker).tokenCreated),
	kmsg.RenewDelegationToken:      byHandler,
	kmsg.ExpireDelegationToken:     byHandler,
}

func by[R kmsg.Request, A kmsg.Response](record func(*changeTracker, R, A)) recorder {
	return func(_ context.Context, c *changeTracker, r kmsg.Request, resp kmsg.Response) {
		record(c, r.(R), resp.(A))
	}
}

// byHandler is the recorder of an API whose response does not show the change, so that its handler tells the tracker.
func byHandler(context.Context, *changeTracker, kmsg.Request, kmsg.Response) {}

// isRoutine reports whether a request is an application's ordinary work, although its API has a recorder.
func (h *Handler) isRoutine(req *server.Request, kreq kmsg.Request) bool {
	switch r := kreq.(type) {
	case *kmsg.MetadataRequest:
		image := h.Image()
		missing := func(t kmsg.MetadataRequestTopic) bool { return t.Topic != nil && image.Topics.ByName(*t.Topic) == nil }
		return !h.AutoCreateTopics || !slices.ContainsFunc(r.Topics, missing)
	case *kmsg.OffsetCommitRequest:
		return r.Generation >= 0 // a member commits its progress
	case *kmsg.LeaveGroupRequest:
		return !slices.ContainsFunc(r.Members, func(m kmsg.LeaveGroupRequestMember) bool { return removedByAdmin(req, m) })
	case *kmsg.InitProducerIDRequest: // a producer that names its id fences only itself
		return r.TransactionalID == nil || r.ProducerID != int64(model.NoProducerID)
	}
	return false
}
