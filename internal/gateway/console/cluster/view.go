package cluster

import (
	"cmp"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/model"
)

// state is a condition that a partition can be in. The overview counts the states and the partitions page filters by
// them, so that a count and its list agree.
type state string

// The states, the worst first.
const (
	offline      state = "offline"
	underMinISR  state = "under-min-isr"
	stalled      state = "stalled"
	outOfSync    state = "out-of-sync"
	moving       state = "moving"
	notPreferred state = "not-preferred"
	elected      state = "elected"
)

// recentElection is how long a partition is shown as recently elected.
const recentElection = time.Hour

// view is a snapshot of the cluster. Its methods send no requests.
type view struct {
	*responses
	described  *nodeinfo.Report // the report that has the Layout
	surveyed   *survey.State
	down       []int32
	downSince  map[int32]nodeinfo.Since
	stalls     map[model.TopicPartition][]nodeinfo.Stall
	partitions []partition // by topic, the internal ones last
}

type partition struct {
	Topic     string      `json:"topic"`
	Partition int32       `json:"partition"`
	Leader    *int32      `json:"leader"`
	Replicas  []int32     `json:"replicas"`
	InSync    []int32     `json:"in_sync"`
	Adding    []int32     `json:"adding,omitempty"`
	Removing  []int32     `json:"removing,omitempty"`
	Stalled   []int32     `json:"stalled,omitempty"`
	States    []condition `json:"states"`
}

type condition struct {
	State state           `json:"state"`
	Since *nodeinfo.Since `json:"since"`
}

// newView builds a view.
func newView(r *responses, described *nodeinfo.Report) *view {
	s := survey.FromReports(described, r.reports, r.Silent)
	v := &view{responses: r, described: described, surveyed: s, down: s.Down(), downSince: make(map[int32]nodeinfo.Since), stalls: r.stalls()}
	for _, n := range described.Layout.Nodes {
		if n.Fenced {
			v.downSince[n.ID] = n.Since
		}
	}
	var internal []partition
	rest := s.Partitions // in the layout's order
	for _, t := range described.Layout.Topics {
		for i := range t.Partitions {
			if p := v.describe(&t, i, &rest[i]); t.Internal {
				internal = append(internal, p)
			} else {
				v.partitions = append(v.partitions, p)
			}
		}
		rest = rest[len(t.Partitions):]
	}
	v.partitions = append(v.partitions, internal...)
	return v
}

// describe returns partition i of a topic, with its states and since when they hold.
func (v *view) describe(t *nodeinfo.Topic, i int, s *survey.Partition) partition {
	p := &t.Partitions[i]
	out := partition{
		Topic: t.Name, Partition: int32(i), Replicas: nonNil(p.Replicas), InSync: nonNil(s.InSync(v.down)),
		Adding: p.Adding, Removing: p.Removing, States: []condition{},
	}
	led := !s.Offline(v.down)
	if led {
		out.Leader = &p.Leader
	}
	// The ISR may still contain nodes that are down. They count as out of sync since they went down.
	short, lastLoss := known(p.OutOfSync), p.Shrunk
	for _, id := range p.ISR {
		short, lastLoss = earlier(short, known(v.downSince[id])), max(lastLoss, v.downSince[id].Time)
	}
	add := func(holds bool, s state, since *nodeinfo.Since) {
		if holds {
			out.States = append(out.States, condition{s, since})
		}
	}
	if !v.described.Led { // without a controller, nobody has recorded the last ISR shrink
		lastLoss = 0
	}
	add(!led, offline, known(cmp.Or(p.Offline, v.downSince[p.Leader])))
	add(s.UnderMinISR(v.down), underMinISR, known(nodeinfo.Since{Time: lastLoss, OrEarlier: true}))
	var stalledSince *nodeinfo.Since
	for _, stall := range v.stalls[model.TopicPartition{Topic: t.Name, Partition: model.Partition(i)}] {
		// The layout may be newer than the leader's report.
		if slices.Contains(p.Replicas, stall.Node) && !slices.Contains(p.ISR, stall.Node) && !slices.Contains(v.down, stall.Node) {
			out.Stalled, stalledSince = append(out.Stalled, stall.Node), earlier(stalledSince, known(nodeinfo.Since{Time: stall.Since}))
		}
	}
	add(len(out.Stalled) > 0, stalled, stalledSince)
	add(s.UnderReplicated(v.down), outOfSync, short)
	moves := len(p.Adding)+len(p.Removing) > 0
	add(moves, moving, known(p.Moving))
	add(led && !moves && slices.Index(p.Replicas, p.Leader) > 0, notPreferred, nil)
	add(led && p.Elected > 0 && v.described.Time-p.Elected < recentElection.Milliseconds(), elected, known(nodeinfo.Since{Time: p.Elected}))
	return out
}

// known returns a pointer to s, or nil if its time is not set.
func known(s nodeinfo.Since) *nodeinfo.Since {
	if s.Time == 0 {
		return nil
	}
	return new(s)
}

func earlier(a, b *nodeinfo.Since) *nodeinfo.Since {
	if a == nil || b != nil && b.Time < a.Time {
		return b
	}
	return a
}
