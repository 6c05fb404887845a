package partition

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// A leader decides where a log starts, for DeleteRecords and for retention, and has the controller commit that
// to the metadata. Every replica takes the start from there, so it never goes back (ADR 31).

// Metadata submits commands to the controller. Its methods may be called concurrently.
type Metadata interface {
	// Submit has the controller run a command, and returns when this node has applied the result.
	Submit(ctx context.Context, command controller.Command) (any, error)
	// Newest returns when this node has applied all that was committed before the call.
	Newest(ctx context.Context) (*meta.Image, error)
}

// Deletion is DeleteRecords for one partition.
type Deletion struct {
	Partition *Partition
	// Before is the new start, or NoOffset for the high watermark.
	Before model.Offset
	// ByUser tells a client's request from the node's own; see controller.LogStartChange.
	ByUser bool
	// Err is the result. If it is nil, no record below Before is served any more.
	Err error

	epoch model.LeaderEpoch // in which Before was checked
}

// newLeaderWait is how long DeleteRecords waits for new leaders to learn their high watermarks.
const newLeaderWait = 500 * time.Millisecond

// DeleteRecords moves the starts of partitions that this node leads, with one change of the metadata.
func (r *Retention) DeleteRecords(ctx context.Context, all []Deletion) {
	waiting, cancel := context.WithTimeout(ctx, newLeaderWait)
	defer cancel()
	var checked []*Deletion
	for i := range all {
		d := &all[i]
		d.Err = d.check(waiting)
		if d.Err == nil {
			checked = append(checked, d)
		}
	}
	r.advanceStarts(ctx, checked)
}

// check validates Before against the high watermark. A new leader first waits until its high watermark covers what
// earlier leaders may have committed (KIP-207).
func (d *Deletion) check(ctx context.Context) error {
	p := d.Partition
	state := p.State()
	d.epoch = state.LeaderEpoch
	if err := p.check(model.NoLeaderEpoch); err != nil {
		return err
	}
	if d.Before == model.NoOffset || d.Before > p.Offsets().HighWatermark {
		if err := p.WaitCommitted(ctx, state.EpochStart); errors.Is(err, context.DeadlineExceeded) {
			return ErrOffsetNotAvailable
		} else if err != nil {
			return err
		}
	}
	o := p.Offsets()
	if now := p.State(); !state.Leading || now.LeaderEpoch != d.epoch {
		return ErrNotLeader
	}
	if d.Before == model.NoOffset {
		d.Before = o.HighWatermark
	}
	if d.Before < 0 || d.Before > o.HighWatermark {
		return &OffsetOutOfRangeError{Asked: d.Before, Start: o.Start, End: o.HighWatermark}
	}
	return nil
}

// startsAtOnce is how many starts one command has at most. They take about a megabyte.
const startsAtOnce = 10_000

// advanceStarts carries out validated deletions, and sets their Err.
func (r *Retention) advanceStarts(ctx context.Context, all []*Deletion) {
	all = slices.DeleteFunc(slices.Clone(all), func(d *Deletion) bool { return d.committed() && !d.unrecorded() })
	for some := range slices.Chunk(all, startsAtOnce) {
		command := controller.AdvanceLogStarts{Node: r.node}
		for _, d := range some {
			p := d.Partition
			command.Changes = append(command.Changes, controller.LogStartChange{
				Topic: p.topic, Partition: p.name.Partition, LeaderEpoch: d.epoch, Start: d.Before, Erases: d.unrecorded(),
			})
		}
		_, err := r.options.Metadata.Submit(ctx, command)
		for _, d := range some {
			switch {
			case d.committed() && (err == nil || !d.unrecorded()): // done
			case err != nil && ctx.Err() != nil:
				d.Err = ctx.Err()
			default:
				d.Err = ErrNotLeader // or the controller has changed; clients ask again
			}
		}
	}
}

// committed reports whether the metadata has the deletion.
func (d *Deletion) committed() bool { return d.Partition.State().Start >= d.Before }

// unrecorded reports whether the deletion is an erasure that a reversed mirror has to learn of, and the metadata lacks it.
func (d *Deletion) unrecorded() bool {
	state := d.Partition.State()
	return d.ByUser && state.Mirror != nil && state.Mirrored.Erased < d.Before
}

// followStart moves the start of the log to where the metadata has it; see replica.PlanStart.
func followStart(p *Partition, to *transition) error {
	// The state comes first, so that a reader finds there whether what the log gives up is remote or deleted.
	if state := p.state.Load(); state.Remote != to.Remote || state.Start != to.start {
		next := *state
		next.Start, next.Remote = to.start, to.Remote
		p.setState(&next)
	}
	p.mu.Lock()
	p.mu.replica.AllowStart(to.view.Decisions.Start) // role does not keep the followers' positions out
	p.mu.Unlock()
	log := p.log()
	plan := replica.PlanStart(p.set.node, &to.view, log, to.start, to.Remote)
	switch {
	case plan.StartOver:
		if plan.Start > to.start {
			p.set.logger.Warn("The leader's log does not continue the records in the object store; it starts over after them",
				"partition", p.name, "from", log.EndOffset(), "to", plan.Start)
		}
		err := log.TruncateFullyAndStartAt(plan.Start)
		if state := p.State(); err == nil && state.Leading && state.LeaderEpoch == to.view.LeaderEpoch { // a mirror passes a gap within its epoch
			err = log.StartEpoch(to.view.LeaderEpoch)
		}
		to.startedOver = true
		return err
	case plan.Start > log.StartOffset():
		return log.FollowStart(plan.Start)
	}
	return nil
}

// starts returns Offsets.Start and Offsets.LocalStart, given the start that the log has just had.
func (p *Partition) starts(ofLog model.Offset) (start, local model.Offset) {
	state := p.state.Load()
	start = max(state.Start, state.Remote.Start)
	local = max(start, ofLog, state.Remote.LocalStart)
	// A follower may hear of a local start from its leader before its metadata has any copy.
	if state.Remote.Exists() || !state.Leading && p.set.options.Bucket != nil {
		return start, local
	}
	return local, local // the log's own start counts: the metadata lacks a start that Kafka or release 0.3 has set
}

// LogStart returns the log start offset as of the append. Appended.StartOffset is the local start.
func (p *Pending) LogStart() model.Offset {
	start, _ := p.partition.starts(p.StartOffset)
	return start
}
