package api

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/controller"
	"github.com/chronik/chronik/internal/membership"
	"github.com/chronik/chronik/internal/meta"
	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/server"
)

const (
	// changesMax is how many changes are kept for whoever asks later; the log has all.
	changesMax = 500
	// factBytesMax is where a value is cut: names and settings may have 32 KiB.
	factBytesMax = 1 << 10
	// outcomeFact is told only of a change that may or may not have happened.
	outcomeFact = "outcome"
)

// changes records what clients have changed or deleted: a line each in the log, and the newest
// in memory. Only the node that took the request records it, so that a cluster does so once.
type changes struct {
	logger *slog.Logger

	mu   sync.Mutex
	last []slog.Record // the oldest is at next once there are changesMax
	next int
}

// fact is one thing that is told of a change.
type fact struct{ name, value string }

// add tells of a change: what has happened to what, and who has asked.
func (c *changes) add(level slog.Level, req *server.Request, what string, facts ...fact) {
	var at [1]uintptr
	runtime.Callers(1, at[:]) // by which the log knows that it is this package's
	r := slog.NewRecord(time.Now(), level, what, at[0])
	for _, f := range slices.Concat(facts, asker(req)) {
		r.AddAttrs(slog.String(f.name, cut(f.value)))
	}
	if h := c.logger.Handler(); h.Enabled(context.Background(), r.Level) {
		_ = h.Handle(context.Background(), r) // nobody reads the log, then
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.last) < changesMax {
		c.last = append(c.last, r)
		return
	}
	c.last[c.next] = r
	c.next = (c.next + 1) % changesMax
}

// asker describes the client that has sent a request.
func asker(req *server.Request) []fact {
	facts := []fact{{"client", req.ClientID}}
	if conn := req.Conn; conn != nil {
		if conn.Remote != nil {
			facts = append(facts, fact{"address", conn.Remote.String()})
		}
		if conn.Principal != model.AnonymousPrincipal() && conn.Principal != (model.Principal{}) {
			facts = append(facts, fact{"principal", conn.Principal.String()})
		}
	}
	return facts
}

func cut(value string) string {
	if len(value) <= factBytesMax {
		return value
	}
	return fmt.Sprintf("%s… (%d bytes)", strings.ToValidUTF8(value[:factBytesMax], ""), len(value))
}

// Changes are the last things that were changed or deleted by requests to this node, the
// newest first.
func (h *Handler) Changes() []slog.Record {
	c := h.changes
	c.mu.Lock()
	defer c.mu.Unlock()
	all := slices.Concat(c.last[c.next:], c.last[:c.next])
	slices.Reverse(all)
	return all
}

// change is a request that changes something, and what there was before.
type change struct {
	h      *Handler
	req    *server.Request
	before *meta.Image
	// offsets are offsetsBefore's.
	offsets map[string]offsets
	// unknown: the controller went away, or did not answer in time. What was asked for may
	// have been done.
	unknown bool
}

// changeKey is that of a request's change in its context.
type changeKey struct{}

// watch looks at what a request may change, before it does; nil where it changes nothing
// that an administrator would ask for. The context is for carrying it out.
func (h *Handler) watch(ctx context.Context, req *server.Request, kreq kmsg.Request) (context.Context, *change) {
	switch r := kreq.(type) {
	case *kmsg.MetadataRequest:
		image := h.Image()
		missing := func(t kmsg.MetadataRequestTopic) bool { return t.Topic != nil && image.Topics.ByName(*t.Topic) == nil }
		if !h.AutoCreateTopics || !slices.ContainsFunc(r.Topics, missing) {
			return ctx, nil
		}
	case *kmsg.OffsetCommitRequest:
		if r.Generation >= 0 || r.MemberID != "" {
			return ctx, nil // a member's, as it reads on
		}
	case *kmsg.CreateTopicsRequest, *kmsg.DeleteTopicsRequest, *kmsg.CreatePartitionsRequest, *kmsg.DeleteRecordsRequest,
		*kmsg.AlterConfigsRequest, *kmsg.IncrementalAlterConfigsRequest, *kmsg.AlterPartitionAssignmentsRequest,
		*kmsg.AlterReplicaLogDirsRequest, *kmsg.ElectLeadersRequest, *kmsg.UpdateFeaturesRequest, *kmsg.UnregisterBrokerRequest,
		*kmsg.AddRaftVoterRequest, *kmsg.RemoveRaftVoterRequest, *kmsg.DeleteGroupsRequest, *kmsg.OffsetDeleteRequest,
		*kmsg.WriteTxnMarkersRequest, *kmsg.AlterShareGroupOffsetsRequest, *kmsg.DeleteShareGroupOffsetsRequest:
	case *kmsg.LeaveGroupRequest:
		if !slices.ContainsFunc(r.Members, removedByAdmin) {
			return ctx, nil
		}
	default:
		if !changesSecurity(kreq) {
			return ctx, nil
		}
	}
	c := &change{h: h, req: req, before: h.Image(), offsets: h.offsetsBefore(ctx, kreq)}
	return context.WithValue(ctx, changeKey{}, c), c
}

// watchedController tells changes what becomes of their commands.
type watchedController struct{ Controller }

// Submit implements Controller.
func (w watchedController) Submit(ctx context.Context, command controller.Command) (any, error) {
	result, err := w.Controller.Submit(ctx, command)
	c, ok := ctx.Value(changeKey{}).(*change)
	if !ok {
		return result, err
	}
	c.unknown = errors.Is(err, membership.ErrOutcomeUnknown) || errors.Is(err, context.DeadlineExceeded)
	if created, ok := result.(controller.CreateTopicsResult); ok && c.req.Key == metadataKey {
		c.topicsCreatedByAsking(created)
	}
	return result, err
}

// tell tells of what has come of it, where that is something that an administrator would
// ask for.
func (c *change) tell(ctx context.Context, kreq kmsg.Request, answer kmsg.Response) {
	switch r := kreq.(type) {
	case *kmsg.CreateTopicsRequest:
		c.topicsCreated(r, answer.(*kmsg.CreateTopicsResponse))
	case *kmsg.DeleteTopicsRequest:
		c.topicsDeleted(answer.(*kmsg.DeleteTopicsResponse))
	case *kmsg.CreatePartitionsRequest:
		c.partitionsAdded(r, answer.(*kmsg.CreatePartitionsResponse))
	case *kmsg.DeleteRecordsRequest:
		c.recordsDeleted(answer.(*kmsg.DeleteRecordsResponse))
	case *kmsg.AlterConfigsRequest:
		c.settingsReplaced(r, answer.(*kmsg.AlterConfigsResponse))
	case *kmsg.IncrementalAlterConfigsRequest:
		c.settingsAltered(r, answer.(*kmsg.IncrementalAlterConfigsResponse))
	case *kmsg.AlterPartitionAssignmentsRequest:
		c.reassigned(r, answer.(*kmsg.AlterPartitionAssignmentsResponse))
	case *kmsg.AlterReplicaLogDirsRequest:
		c.directoriesAltered(r, answer.(*kmsg.AlterReplicaLogDirsResponse))
	case *kmsg.ElectLeadersRequest:
		c.elected(r, answer.(*kmsg.ElectLeadersResponse))
	case *kmsg.UpdateFeaturesRequest:
		c.featuresUpdated(r, answer.(*kmsg.UpdateFeaturesResponse))
	case *kmsg.UnregisterBrokerRequest:
		c.nodeChanged("Broker unregistered", r.BrokerID, answer.(*kmsg.UnregisterBrokerResponse).ErrorCode)
	case *kmsg.AddRaftVoterRequest:
		c.nodeChanged("Voter added", r.VoterID, answer.(*kmsg.AddRaftVoterResponse).ErrorCode)
	case *kmsg.RemoveRaftVoterRequest:
		c.nodeChanged("Voter removed", r.VoterID, answer.(*kmsg.RemoveRaftVoterResponse).ErrorCode)
	case *kmsg.DeleteGroupsRequest:
		c.groupsDeleted(answer.(*kmsg.DeleteGroupsResponse))
	case *kmsg.OffsetDeleteRequest:
		c.offsetsDeleted(r, answer.(*kmsg.OffsetDeleteResponse))
	case *kmsg.LeaveGroupRequest:
		c.membersRemoved(r, answer.(*kmsg.LeaveGroupResponse))
	case *kmsg.OffsetCommitRequest:
		c.offsetsSet(ctx, r, answer.(*kmsg.OffsetCommitResponse))
	case *kmsg.AlterShareGroupOffsetsRequest:
		c.shareOffsetsSet(r, answer.(*kmsg.AlterShareGroupOffsetsResponse))
	case *kmsg.DeleteShareGroupOffsetsRequest:
		c.shareOffsetsDeleted(r, answer.(*kmsg.DeleteShareGroupOffsetsResponse))
	case *kmsg.WriteTxnMarkersRequest:
		c.markersWritten(r, answer.(*kmsg.WriteTxnMarkersResponse))
	default:
		c.tellSecurity(kreq, answer)
	}
}

// came reports whether a part of the request was carried out, or may have been: then that
// is a fact more.
func (c *change) came(code int16) (facts []fact, ok bool) {
	switch {
	case code == 0:
		return nil, true
	case code == kerr.TopicAuthorizationFailed.Code, code == kerr.ThrottlingQuotaExceeded.Code:
		return nil, false // the controller never heard of it
	case c.unknown || code == kerr.RequestTimedOut.Code:
		return []fact{{outcomeFact, "unknown: the controller went away, or did not answer in time"}}, true
	}
	return nil, false
}

// add tells of one change; outcome is came's.
func (c *change) add(what string, outcome []fact, facts ...fact) {
	facts = append(facts, outcome...)
	c.h.changes.add(slog.LevelInfo, c.req, what, facts...)
	c.h.recordChange(c.req, what, facts)
}

// logAltered tells of a level, which an answer does not show; at WARN, as Kafka does, for
// INFO may have just been left out of the log.
func (h *Handler) logAltered(ctx context.Context, facts ...fact) {
	if c, ok := ctx.Value(changeKey{}).(*change); ok {
		h.changes.add(slog.LevelWarn, c.req, "Log level altered", facts...)
		h.recordChange(c.req, "Log level altered", facts)
	}
}
