package api

import (
	"context"
	"hash/maphash"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/node/change"
)

// offsetsSet records a commit from outside a group. A tool resets offsets with that request, and a consumer that assigns
// itself its partitions sends it again and again. So it is a reset if it moves backwards, or comes from a known tool, or
// is one of a connection's first to a group that has had members. The first ones to other groups may be either, and go
// only to the audit log.
func (c *changeTracker) offsetsSet(ctx context.Context, r *kmsg.OffsetCommitRequest, resp *kmsg.OffsetCommitResponse) {
	old, now, all := make(offsets), make(offsets), notChanged
	back, topic := false, ""
	for i, t := range r.Topics {
		for j, p := range t.Partitions {
			name := topicPartition(committedTopic(c.before, r, i), p.Partition)
			before, was := c.offsets[r.Group][name]
			o := c.outcomeOf(resp.Topics[i].Partitions[j].ErrorCode)
			if o == notChanged || was && before == model.Offset(p.Offset) {
				continue
			}
			now[name], all, topic = model.Offset(p.Offset), max(all, o), name.Topic
			if was {
				old[name] = before
			}
			back = back || was && p.Offset < int64(before)
		}
	}
	certain := back || isTool(c.req.ClientID)
	if all == notChanged || !certain && !c.h.standaloneCommits.isEarly(committer{c.req.Conn.Number, r.Group, topic}, c.req.Received) {
		return
	}
	e := change.Event{
		Action: "Offsets reset", Resource: change.Group.Named(r.Group), OutcomeUnknown: all == maybeChanged,
		Details: []change.Detail{change.Offsets("old", old), change.Offsets("new", now)},
	}
	if certain || c.h.hasHadMembers(ctx, r.Group) {
		c.record(e.Action, all, e.Resource, e.Details...)
		return
	}
	e.Action = "Offsets set"
	c.h.auditChange(c.req, &e)
}

// hasHadMembers reports whether consumers have ever joined a group, by any protocol.
func (h *Handler) hasHadMembers(ctx context.Context, id string) bool {
	for _, g := range h.Groups.DescribeGroups(ctx, &kmsg.DescribeGroupsRequest{Groups: []string{id}}).Groups {
		if g.ErrorCode == 0 && g.ProtocolType != "" {
			return true
		}
	}
	return h.Groups.DescribeConsumers(ctx, id, group.Consumer).ErrorCode == 0 || h.Groups.DescribeStreams(ctx, id).ErrorCode == 0
}

const (
	// earlyCommits is how often a committer moves offsets forwards before it counts as a consumer.
	earlyCommits = 3
	// commitIntervalMax is the longest time between two commits of a running consumer. Kafka's default is five seconds,
	// and stream processors commit whenever they save their state.
	commitIntervalMax = 10 * time.Minute
	// committersMax bounds each generation of standaloneCommits, to about 3 MiB.
	committersMax = 50_000
)

// committer is a connection that commits offsets of a topic for a group of which it is not a member.
type committer struct {
	connection   int64
	group, topic string
}

// standaloneCommits counts the commits of the latest committers. One that is forgotten counts from the beginning, so
// a full table causes more events, never fewer. The zero value is ready.
type standaloneCommits struct {
	mu           sync.Mutex
	seed         maphash.Seed
	newer, older map[uint64]commitRun // by the committer's hash, since names may be long
}

// commitRun is a series of commits without a pause of commitIntervalMax.
type commitRun struct {
	commits int
	last    time.Time
}

// isEarly notes a commit, and reports whether it is one of the earlyCommits of its run.
func (s *standaloneCommits) isEarly(who committer, at time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.newer == nil {
		s.seed = maphash.MakeSeed()
	}
	if s.newer == nil || len(s.newer) >= committersMax {
		s.newer, s.older = make(map[uint64]commitRun), s.newer
	}
	key := maphash.Comparable(s.seed, who)
	run, ok := s.newer[key]
	if !ok {
		run = s.older[key]
	}
	if at.Sub(run.last) > commitIntervalMax {
		run.commits = 0
	}
	s.newer[key] = commitRun{run.commits + 1, at}
	return run.commits < earlyCommits
}
