package cluster

import (
	"cmp"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/client/survey"
	"github.com/chronik/chronik/internal/nodeinfo"
)

// state is something that holds for a partition. The overview counts the states and the partitions
// page filters by them, so a number and its list agree.
type state string

// The states, the worst first.
const (
	offline      state = "offline"
	underMinISR  state = "under-min-isr"
	outOfSync    state = "out-of-sync"
	moving       state = "moving"
	notPreferred state = "not-preferred"
	elected      state = "elected"
)

// lately is for how long an election is shown.
const lately = time.Hour

// view is the cluster at one moment. Everything that is made of it is pure.
type view struct {
	*round
	told       *nodeinfo.Report // has a Layout
	down       []int32
	downSince  map[int32]nodeinfo.Since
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
	States    []condition `json:"states"`
}

type condition struct {
	State state           `json:"state"`
	Since *nodeinfo.Since `json:"since"`
}

// newView counts a silent node as down only if there is no controller to fence it. Otherwise it
// may serve its clients well, at an address that the console's node cannot reach.
func newView(r *round, told *nodeinfo.Report) *view {
	v := &view{round: r, told: told, downSince: make(map[int32]nodeinfo.Since)}
	for _, n := range told.Layout.Nodes {
		if n.Fenced {
			v.down, v.downSince[n.ID] = append(v.down, n.ID), n.Since
		} else if !told.Led && slices.Contains(r.Silent, n.ID) {
			v.down = append(v.down, n.ID)
		}
	}
	var internal []partition
	for _, t := range told.Layout.Topics {
		for i := range t.Partitions {
			if p := v.describe(&t, i); t.Internal {
				internal = append(internal, p)
			} else {
				v.partitions = append(v.partitions, p)
			}
		}
	}
	v.partitions = append(v.partitions, internal...)
	return v
}

func (v *view) describe(t *nodeinfo.Topic, i int) partition {
	p := &t.Partitions[i]
	s := survey.Partition{Leader: p.Leader, Replicas: p.Replicas, ISR: p.ISR, Adding: p.Adding, MinISR: t.MinISR}
	out := partition{
		Topic: t.Name, Partition: int32(i), Replicas: list(p.Replicas), InSync: list(s.InSync(v.down)),
		Adding: p.Adding, Removing: p.Removing, States: []condition{},
	}
	led := !s.Offline(v.down)
	if led {
		out.Leader = &p.Leader
	}
	// The in-sync set may still have nodes that are down. They count from when they went.
	short, lastLoss := known(p.OutOfSync), p.Shrunk
	for _, id := range p.ISR {
		short, lastLoss = earlier(short, known(v.downSince[id])), max(lastLoss, v.downSince[id].Time)
	}
	add := func(holds bool, s state, since *nodeinfo.Since) {
		if holds {
			out.States = append(out.States, condition{s, since})
		}
	}
	if !v.told.Led { // nobody has recorded the last loss
		lastLoss = 0
	}
	add(!led, offline, known(cmp.Or(p.Offline, v.downSince[p.Leader])))
	add(led && p.UnderMinISR || s.UnderMinISR(v.down), underMinISR, known(nodeinfo.Since{Time: lastLoss, OrEarlier: true}))
	add(s.UnderReplicated(v.down), outOfSync, short)
	moves := len(p.Adding)+len(p.Removing) > 0
	add(moves, moving, known(p.Moving))
	add(led && !moves && slices.Index(p.Replicas, p.Leader) > 0, notPreferred, nil)
	add(led && p.Elected > 0 && v.told.Time-p.Elected < lately.Milliseconds(), elected, known(nodeinfo.Since{Time: p.Elected}))
	return out
}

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
