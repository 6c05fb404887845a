package fetch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// Handle serves membership.KindMirrorLeaders.
func (s *Service) Handle(ctx context.Context, body []byte) ([]byte, error) {
	r, err := decodeRequest(body)
	if err != nil {
		return nil, err
	}
	outcomes, err := s.serve(ctx, r)
	return encodeAnswer(outcomes), err
}

// serve carries out a request for partitions that this node leads.
func (s *Service) serve(ctx context.Context, r *request) ([]outcome, error) {
	if _, err := s.Relay.AwaitImage(ctx, func(i *meta.Image) bool { return i.Index >= r.index }); err != nil {
		return nil, fmt.Errorf("its metadata lags: %w", err)
	}
	switch r.op {
	case opReport:
		return s.each(r.items, func(p *partition.Partition, _ *item) outcome {
			return outcome{State: s.stateOf(p, time.Now()), verdict: done}
		}), nil
	case opAwait:
		watch := partition.NewWatch()
		return s.each(r.items, func(p *partition.Partition, it *item) outcome { return s.await(ctx, p, it.goal, watch) }), nil
	case opFinish:
		return s.finish(ctx, r.items), nil
	case opEnds:
		return s.each(r.items, func(p *partition.Partition, _ *item) outcome { return s.end(p) }), nil
	case opCut:
		return s.cut(ctx, r.items), nil
	case opCheckCut, opCheckReversal:
		check := (*partition.Partition).CheckCut
		if r.op == opCheckReversal {
			check = (*partition.Partition).CheckReversal
		}
		return s.each(r.items, func(p *partition.Partition, it *item) outcome {
			if err := cmp.Or(p.CheckLeader(model.NoLeaderEpoch), check(p, it.goal.End)); err != nil {
				return refusal(err.Error())
			}
			return outcome{verdict: done}
		}), nil
	}
	return nil, fmt.Errorf("operation %d on mirrored partitions is not known", r.op)
}

// each runs a function on the items' partitions, in order.
func (s *Service) each(items []item, do func(*partition.Partition, *item) outcome) []outcome {
	outcomes := make([]outcome, len(items))
	for i := range items {
		if p := s.Relay.Partitions.Find(items[i].Topic, items[i].Partition); p != nil {
			outcomes[i] = do(p, &items[i])
		} else {
			outcomes[i].State = unled(fmt.Sprintf("it is not open on node %d", s.Relay.Node))
		}
	}
	return outcomes
}

// stateOf returns a partition's state on this node.
func (s *Service) stateOf(p *partition.Partition, now time.Time) State {
	role := p.State()
	o, err := p.Visible(role.LeaderEpoch)
	if err != nil {
		return unled(fmt.Sprintf("node %d: %v", s.Relay.Node, err))
	}
	state := unled("")
	state.Led, state.Start, state.LastStable, state.HighWatermark, state.End = true, o.Start, o.LastStable, o.HighWatermark, o.End
	state.CutMin = max(o.Start, role.Remote.End)
	if role.Mirror != nil {
		state.Phase = role.Mirror.Phase
	}
	s.addProgress(&state, p, role.LeaderEpoch, now)
	return state
}

// await waits until a partition has reached a goal, or will not.
func (s *Service) await(ctx context.Context, p *partition.Partition, goal Goal, watch *partition.Watch) outcome {
	defer p.Unwatch(watch)
	for {
		watch.Changed(nil)
		p.Watch(watch)
		changed := s.changed()
		o := outcome{State: s.stateOf(p, time.Now())}
		if !o.Led {
			return o
		}
		following, stopped := s.whyStopped(p)
		compared := o.Settled && (o.SourceEpoch >= goal.SourceEpoch || o.SourceEpoch == model.NoLeaderEpoch)
		switch {
		case o.HighWatermark >= goal.End && (compared || !following):
			o.verdict = done
			return o
		case stopped != "" && (following || o.End < goal.End):
			o.verdict, o.Error = refused, stopped
			return o
		}
		select {
		case <-watch.C():
		case <-changed:
		case <-ctx.Done():
			if o.Error == "" {
				o.Error = fmt.Sprintf("it is committed up to offset %d of %d", o.HighWatermark, goal.End)
			}
			return o
		}
	}
}

// whyStopped says whether a partition is following, and why nothing is fetched for it; "" if something is.
func (s *Service) whyStopped(p *partition.Partition) (following bool, why string) {
	role := p.State()
	if role.Mirror == nil || role.Mirror.Phase != model.MirrorFollowing {
		return false, "its topic does not follow a source"
	}
	if m := s.Relay.Image().Mirrors.ByName(role.Mirror.Name); m != nil && m.Spec.Paused {
		return true, "its mirror is paused; run chronik mirror resume " + m.Name
	}
	return true, role.Mirrored.Halt
}

// finish ends the open transactions of all partitions first, so that their commits overlap.
func (s *Service) finish(ctx context.Context, items []item) []outcome {
	type ending struct {
		epoch model.LeaderEpoch
		end   model.Offset
		err   error
	}
	endings := make(map[*partition.Partition]ending, len(items))
	for _, it := range items {
		if p := s.Relay.Partitions.Find(it.Topic, it.Partition); p != nil {
			epoch := p.State().LeaderEpoch
			_, err := p.EndMirroredTransactions(epoch, it.commit)
			endings[p] = ending{epoch, p.Offsets().End, err}
		}
	}
	return s.each(items, func(p *partition.Partition, _ *item) outcome {
		if !held(p) {
			return refusal(notHeld)
		}
		e, found := endings[p]
		if !found {
			e.err = errors.New("it has just been opened")
		}
		if e.err == nil {
			e.err = p.WaitCommitted(ctx, e.end)
		}
		state := s.stateOf(p, time.Now())
		if e.err == nil {
			e.err = p.CheckLeader(e.epoch)
		}
		switch {
		case e.err != nil:
			state.Error = fmt.Sprintf("end its transactions: %v", e.err)
		case state.Led && state.HighWatermark == state.End:
			return outcome{State: state, verdict: done}
		}
		return outcome{State: state}
	})
}

// end tells where a held partition ends. It asks the log for open transactions, since the last stable offset does not
// show one whose records are deleted.
func (s *Service) end(p *partition.Partition) outcome {
	if !held(p) {
		return refusal(notHeld)
	}
	open := p.OpenTransactions(nil)
	o := outcome{State: s.stateOf(p, time.Now())}
	switch {
	case !o.Led:
	case len(open) > 0:
		return refusal(fmt.Sprintf("producer %d has an open transaction; let it end at the source, or abort it there", open[0].Producer))
	case o.HighWatermark == o.End:
		o.verdict = done
	default:
		o.Error = fmt.Sprintf("it is committed up to offset %d of %d", o.HighWatermark, o.End)
	}
	return o
}

const notHeld = "its topic is not held"

func held(p *partition.Partition) bool {
	m := p.State().Mirror
	return m != nil && m.Phase == model.MirrorHeld
}

func refusal(why string) outcome { return outcome{State: unled(why), verdict: refused} }

// cut saves the partitions' records beyond the items' ends, and then has them all cut by one command.
func (s *Service) cut(ctx context.Context, items []item) []outcome {
	var changes []alteration
	outcomes := s.each(items, func(p *partition.Partition, it *item) outcome {
		if !held(p) {
			return refusal(notHeld)
		}
		t := newTask(p.State().Mirror.Name, p)
		t.epoch, t.common = p.State().LeaderEpoch, it.goal.End
		o := outcome{State: s.stateOf(p, time.Now())}
		if !o.Led {
			return o
		}
		if err := p.CheckCut(t.common); err != nil && t.common < o.End {
			return refusal(err.Error())
		}
		a, file, err := s.cutting(t, o.End, "the mirror has gone back to an earlier state")
		if err != nil {
			return refusal(err.Error())
		}
		changes, o.verdict, o.file = append(changes, a), done, file
		return o
	})
	s.alter(ctx, changes)
	for i := range outcomes {
		if o := &outcomes[i]; o.verdict == done {
			if err := changes[0].err; err != nil {
				o.verdict, o.Error = again, err.Error()
			}
			changes = changes[1:]
		}
	}
	return outcomes
}

// Local returns the states of the following partitions that this node leads, in no particular order.
func (s *Service) Local() []LocalState {
	image, now := s.Relay.Image(), time.Now()
	var all []LocalState
	for topic, p := range s.led(image) {
		all = append(all, LocalState{
			State: s.stateOf(p, now), Mirror: topic.Mirror.Name, Name: p.Name(), Halted: topic.MirroredOf(p.Name().Partition).Halt != "",
		})
	}
	return all
}
