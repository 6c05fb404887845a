package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/bucket/restorepoint/rules"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/metadata/quorum"
)

// This file carries out the decisions of package rules, as package restorepoint does. Unlike there, coordinators are not
// held back during a cut, so more cuts are void; and the tails of logs are not uploaded.

const (
	// markTimeout is how long the controller waits for a leader's offset.
	markTimeout = 300 * time.Millisecond
	// calmRoundPause is the least time between two points after the fault phase, in milliseconds. More would only cost time.
	calmRoundPause = 700
)

// restorePoint is an image and a cut.
type restorePoint struct {
	image   *meta.Image
	marks   []rules.Mark // by partition
	history rules.History
}

// round takes one cut, and commits it as a restore point.
type round struct {
	p *process
	restorePoint
	began model.Timestamp
}

// maybeTakePoint begins a round on the active controller. An earlier one may still be under way.
func (p *process) maybeTakePoint() {
	if p.supervisor == nil || p.image.Bucket.ID == "" || p.image.Topics.Len() < len(p.c.topics) {
		return
	}
	r := &round{p: p, began: max(model.TimestampOf(p.clock()), p.image.Bucket.Newest.Time+1)}
	if p.c.healing && r.began < p.image.Bucket.Newest.Time+calmRoundPause {
		return
	}
	r.image = p.image
	for _, name := range p.c.topics {
		r.marks = append(r.marks, rules.Mark{Topic: p.image.Topics.ByName(name).ID, Offset: model.NoOffset, Released: model.NoOffset})
	}
	users, all := p.c.plan.partitions, len(p.c.topics)
	r.ask(users, all, (*process).reportEnd, func(m *rules.Mark) *model.Offset { return &m.Offset }, func() {
		r.ask(0, users, (*process).reportCommitted, func(m *rules.Mark) *model.Offset { return &m.Offset }, func() {
			r.ask(users, all, (*process).reportCommittedEnd, func(m *rules.Mark) *model.Offset { return &m.Released }, r.confirm)
		})
	})
}

// report is how a leader answers one step of a cut. It may not answer at all.
type report func(p *process, h *hostedReplica, answer func(model.Offset))

func (p *process) reportEnd(h *hostedReplica, answer func(model.Offset)) { answer(h.log.EndOffset()) }

// reportCommitted waits until the high watermark covers what earlier leaders may have committed.
func (p *process) reportCommitted(h *hostedReplica, answer func(model.Offset)) {
	p.await(h, h.machine.ElectedEnd(), func(committed bool) {
		if committed {
			answer(h.machine.HighWatermark())
		}
	})
}

func (p *process) reportCommittedEnd(h *hostedReplica, answer func(model.Offset)) {
	end := h.log.EndOffset()
	p.await(h, end, func(committed bool) {
		if committed {
			answer(end)
		}
	})
}

// ask asks the leaders of the partitions [from, to) for an offset of their marks, and then goes on.
func (r *round) ask(from, to int, how report, field func(*rules.Mark) *model.Offset, then func()) {
	waits := 1
	answered := func() {
		waits--
		if waits == 0 {
			then()
		}
	}
	for i := from; i < to; i++ {
		part := &r.image.Topics.ByID(r.marks[i].Topic).Partitions[0]
		if part.Leader == model.NoNode {
			continue
		}
		waits++
		request(r.p, int(part.Leader), markTimeout, func(dst *process, answer func(model.Offset)) {
			if epoch, leads := dst.accepts(dst.replicas[i]); leads && epoch == part.LeaderEpoch {
				how(dst, dst.replicas[i], answer)
				dst.c.ambush(onCut, dst.node, i)
			}
		}, func(offset model.Offset, ok bool) {
			if ok {
				*field(&r.marks[i]) = offset
			}
			answered()
		})
	}
	answered()
}

// confirm checks the cut against an image that the quorum confirms, and reads the history of the points before it.
func (r *round) confirm() {
	p := r.p
	err := p.machine.Confirm(func(reply quorum.Reply) {
		switch newest := r.image.Bucket.Newest.Key; {
		case reply.Err != nil, rules.CheckCut(r.image, p.image, r.marks) != nil:
		case newest == "":
			r.write(nil)
		default:
			p.c.store.get(p, newest, func(o *object) {
				if o != nil {
					r.write(o.point.history)
				}
			})
		}
	})
	if err == nil {
		p.processReady()
	}
}

func (r *round) write(before rules.History) {
	p, next, retention := r.p, r.image.Bucket, r.p.c.plan.tiered.node.RestoreRetention
	o := &object{key: p.c.store.newKey(fmt.Sprint("points/", next.Generation)), point: &r.restorePoint}
	next.Generation, next.Newest = next.Generation+1, meta.RestorePoint{Key: o.key, Time: r.began}
	next.Oldest = append(slices.Clone(before), next.Newest).Oldest(next.Oldest, r.began, retention)
	r.history = before.With(next.Newest, next.Oldest, retention)
	p.c.store.put(p, []*object{o}, func(ok bool) {
		if ok {
			p.sendCommand(controller.UpdateBucket{Next: next})
		}
	})
}

// maybeSweep begins a sweep on the active controller. It goes on whatever happens to the node's role meanwhile.
func (p *process) maybeSweep() {
	earlier := p.sweptAt
	p.sweptAt = p.image
	switch oldest := p.image.Bucket.Oldest.Key; {
	case p.supervisor == nil:
	case oldest != "":
		p.c.store.get(p, oldest, func(o *object) {
			if o != nil {
				p.sweep(o.point.image, oldest)
			}
		})
	case p.c.plan.tiered.node.LagMax < 0 && earlier != nil:
		p.sweep(earlier, "")
	}
}

// sweep deletes what neither the horizon nor a later image can need. point is the key of the horizon's restore point.
func (p *process) sweep(horizon *meta.Image, point string) {
	s := p.c.store
	s.list(p, func(listed []*object) {
		named := map[*model.RemoteLog]map[*object]bool{}
		isGarbage := func(o *object) bool {
			if o.point != nil {
				return o.key != point && rules.RoundSettled(horizon, bucketID, o.point.image.Bucket.Generation)
			}
			remote := rules.RemoteLog(horizon, o.origin)
			if named[remote] == nil {
				named[remote] = map[*object]bool{}
				for _, part := range s.partsOf(remote) {
					named[remote][part] = true
				}
			}
			unreadable := remote.Exists() && s.objects[remote.Manifest] == nil // a later sweep has deleted it
			return rules.Settled(horizon, o.origin) && !unreadable && o.key != remote.Manifest && !named[remote][o]
		}
		if garbage := slices.DeleteFunc(slices.Clone(listed), func(o *object) bool { return !isGarbage(o) }); len(garbage) > 0 {
			s.remove(p, garbage)
		}
	})
}
