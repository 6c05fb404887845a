package fetch

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/fetch/rules"
	"github.com/chronik/chronik/internal/platform/printable"
	"github.com/chronik/chronik/internal/schema/serde"
)

// Handle serves a request of the kind membership.KindMirrorLeaders, which the active controller sends to the leaders of
// mirrored partitions.
func (s *Service) Handle(ctx context.Context, body []byte) ([]byte, error) {
	return s.peerCall().Handle(ctx, body)
}

// serve carries out a request for partitions that this node leads.
func (s *Service) serve(ctx context.Context, r *request) ([]outcome, error) {
	if _, err := s.Relay.AwaitImage(ctx, func(i *meta.Image) bool { return i.Index >= r.index }); err != nil {
		return nil, fmt.Errorf("wait for the leader's metadata to catch up: %w", err)
	}
	if r.op == opEndTransactions { // all markers are appended before the first is awaited, so that they are replicated in parallel
		for _, it := range r.items {
			if p := s.Relay.Partitions.Find(it.Topic, it.Partition); p != nil {
				_, _ = p.Mirror().EndMirroredTransactions(p.State().LeaderEpoch, it.commit) // endTransactions tries again
			}
		}
	}
	outcomes := make([]outcome, len(r.items))
	var cuts []logChange // are submitted together; a log is truncated when its leader applies the resulting metadata
	cutOf := make(map[*task]*outcome)
	for i, it := range r.items {
		o := &outcomes[i]
		switch p := s.Relay.Partitions.Find(it.Topic, it.Partition); {
		case p == nil:
			o.State = unknownState(fmt.Sprintf("the partition is not open on node %d", s.Relay.Node))
		case r.op == opReport:
			*o = outcome{State: s.stateOf(p), status: statusDone}
		case r.op == opAwait:
			*o = s.await(ctx, p, it.goal)
		case r.op == opCheckAborts:
			_, _, aborted, err := openAt(ctx, p, it.goal.End, it.commit)
			if listed, _ := json.Marshal(aborted); err == nil {
				*o = outcome{status: statusDone, detail: string(listed)}
			}
		case r.op != opEndTransactions && r.op != opEnds && r.op != opTruncate && r.op != opSave:
			*o = check(ctx, r.op, p, it.goal.End)
		case !inPhase(p.State(), model.MirrorHeld):
			*o = refusal("the topic is not held")
		case r.op == opEndTransactions:
			*o = s.endTransactions(ctx, p, it.commit)
		case r.op == opEnds:
			*o = s.committedEnd(p)
		case r.op == opSave:
			path, _, err := s.save(ctx, p, it.goal.End, it.commit)
			path, _ = filepath.Abs(path)
			*o = outcome{status: statusDone, detail: path}
			if err != nil {
				*o = refusal(err.Error())
			}
		default:
			var cut logChange
			*o, cut = s.planCut(ctx, p, it.goal.End, it.commit)
			if o.status == statusDone {
				cuts, cutOf[cut.task] = append(cuts, cut), o
			}
		}
	}
	s.submitChanges(ctx, cuts)
	for t, o := range cutOf {
		if t.err != nil {
			o.status, o.Error = statusRetry, t.err.Error()
		}
	}
	return outcomes, nil
}

// stateOf returns a partition's state on this node.
func (s *Service) stateOf(p *partition.Partition) State {
	role := p.State()
	o, err := p.Visible(role.LeaderEpoch)
	if err != nil {
		return unknownState(fmt.Sprintf("node %d: %v", s.Relay.Node, err))
	}
	state, horizon := unknownState(""), model.NoOffset
	if t := (*s.led.Load())[p]; t != nil {
		progress := s.progressOf(t)
		state, horizon = progress.State, model.Offset(t.compactionHorizon.Load())
		state.Verified = state.Verified && progress.epoch == role.LeaderEpoch
		if !state.Verified || o.End < state.SourceEnd || time.Since(progress.lastResponse) > 4*longPoll {
			state.Lag = max(time.Since(cmp.Or(progress.catchUp.at, t.following)), 0)
		}
	}
	state.Led, state.TruncationFloor = true, max(o.Start, role.Remote.End, horizon)
	state.Start, state.LastStable, state.HighWatermark, state.End = o.Start, o.LastStable, o.HighWatermark, o.End
	if role.Mirror != nil {
		state.Phase = role.Mirror.Phase
	}
	log := p.State().Mirrored // is read after the offsets: the mark of an unchecked log is set before the append
	state.Verified = state.Verified && !log.Unchecked()
	if log.Cause().Stopped() { // a halted task keeps the error of its last attempt
		state.Error = ""
	}
	return state
}

// await blocks until a partition has reached its goal, cannot reach it, or has another leader, or until ctx ends.
func (s *Service) await(ctx context.Context, p *partition.Partition, goal Goal) outcome {
	watch := partition.NewWatch()
	defer p.Unwatch(watch)
	for {
		watch.Changed(nil)
		p.Watch(watch)
		changed := *s.changed.Load()
		o := outcome{State: s.stateOf(p)}
		if !o.Led {
			return o
		}
		following, stopped := s.whyStopped(p)
		epochReached := o.SourceEpoch >= goal.SourceEpoch || o.SourceEpoch == model.NoLeaderEpoch
		verified := o.Verified && epochReached
		awaitsCheck := following && !verified
		needsFetcher := following || o.End < goal.End // otherwise local replication alone reaches the goal
		switch {
		case o.HighWatermark >= goal.End && !awaitsCheck:
			return outcome{State: o.State, status: statusDone}
		case stopped != "" && needsFetcher:
			return refusal(stopped)
		}
		select {
		case <-watch.C():
		case <-changed:
		case <-ctx.Done():
			o.Error = cmp.Or(o.Error, fmt.Sprintf("the log is committed up to offset %d of %d", o.HighWatermark, goal.End))
			return o
		}
	}
}

// whyStopped reports whether the partition's topic is in the following phase, and why the partition is not being
// fetched. why is "" if nothing prevents fetching.
func (s *Service) whyStopped(p *partition.Partition) (following bool, why string) {
	role := p.State()
	if !inPhase(role, model.MirrorFollowing) {
		return false, "the topic does not follow a source"
	}
	if m := s.Relay.Image().Mirrors.ByName(role.Mirror.Name); m != nil && m.Spec.Paused {
		return true, "the mirror is paused; run " + printable.Command("chronik mirror resume %s", m.Name)
	}
	return true, role.Mirrored.Halt
}

// endTransactions serves opEndTransactions for one partition.
func (s *Service) endTransactions(ctx context.Context, p *partition.Partition, commit []model.ProducerID) outcome {
	epoch := p.State().LeaderEpoch
	_, err := p.Mirror().EndMirroredTransactions(epoch, commit)
	if err == nil {
		err = p.WaitCommitted(ctx, p.Offsets().End)
	}
	o := outcome{State: s.stateOf(p)}
	if err := cmp.Or(err, p.CheckLeader(epoch)); err != nil {
		o.Error = fmt.Sprintf("end the open transactions: %v", err)
	} else if o.Led && o.HighWatermark == o.End {
		o.status = statusDone
	}
	return o
}

// committedEnd serves opEnds for one partition. It asks the log for its open transactions, because the last stable
// offset does not reveal a transaction whose records have been deleted.
func (s *Service) committedEnd(p *partition.Partition) outcome {
	open := p.OpenTransactions(nil)
	o := outcome{State: s.stateOf(p)}
	switch {
	case !o.Led:
	case len(open) > 0:
		return refusal(fmt.Sprintf("producer %d has an open transaction; let it end at the source, or abort it there",
			open[0].Producer))
	case o.HighWatermark == o.End:
		o.status = statusDone
	default:
		o.Error = fmt.Sprintf("the log is committed up to offset %d of %d", o.HighWatermark, o.End)
	}
	return o
}

func refusal(why string) outcome { return outcome{State: unknownState(why), status: statusRefused} }

// planCut serves opTruncate for one partition. It saves the records from an offset on to a file. If the outcome is statusDone, the
// caller has to submit the change.
func (s *Service) planCut(ctx context.Context, p *partition.Partition, offset model.Offset, commit []model.ProducerID) (_ outcome, cut logChange) {
	t := newTask(p.State().Mirror.Name, p)
	t.epoch = p.State().LeaderEpoch
	state := s.stateOf(p)
	if !state.Led {
		return outcome{State: state}, cut
	}
	err := p.Mirror().CheckTruncation(offset)
	if err == nil || offset >= state.End {
		cut, err = s.prepareTruncation(ctx, t, offset, state.End, "the mirror has gone back to an earlier state", commit...)
	}
	if deposed := p.CheckLeader(t.epoch); deposed != nil {
		return outcome{State: unknownState(deposed.Error())}, cut
	}
	if err != nil {
		return refusal(err.Error()), cut
	}
	return outcome{State: state, status: statusDone}, cut
}

// Local returns the states of the following partitions that this node leads, in no particular order. It leaves out the topics
// that the source has deleted.
func (s *Service) Local() (all []LocalState) {
	s.mu.Lock()
	copied := maps.Clone(s.mu.copied)
	s.mu.Unlock()
	for p, t := range *s.led.Load() {
		if cause := p.State().Mirrored.Cause(); cause != model.HaltDeleted {
			all = append(all, LocalState{
				State: s.stateOf(p), Mirror: t.Mirror, Name: p.Name(), Halted: cause != model.NotHalted, TopicBytes: copied[p.Name().Topic],
			})
		}
	}
	return all
}

// ID identifies a partition by its topic's id in this cluster.
type ID struct {
	Topic     model.TopicID
	Partition model.Partition
}

// State is a leader's view of a mirrored partition. Unknown offsets are model.NoOffset.
type State struct {
	// Led is true if the partition's leader has responded. Otherwise only Error is meaningful.
	Led bool
	// Phase is the topic's phase in the metadata that the leader has applied.
	Phase model.MirrorPhase
	// These are the offsets of the local log.
	Start, LastStable, HighWatermark, End model.Offset
	// TruncationFloor is the lowest offset to which the log can be truncated and still have every record that the
	// source had when its log ended there. It is the maximum of the log start, the end of the tiered records, and
	// task.compactionHorizon.
	//
	// The source's compaction is reliably included only if Verified is true. Local compaction is not included;
	// Service.CheckTruncations checks that.
	TruncationFloor model.Offset
	// SourceEnd and SourceStable are the source's high watermark and last stable offset, as of its last response.
	SourceEnd, SourceStable model.Offset
	// SourceStart is the source's log start then.
	SourceStart model.Offset
	// Verified is true while the local log is known to be a prefix of the source's log in the source's leader epoch
	// SourceEpoch: the divergence check has passed, and fetching has not failed or stopped since. It is false while the
	// log is model.MirroredLog.Unchecked.
	Verified    bool
	SourceEpoch model.LeaderEpoch
	// Lag is the time since the source last had no records beyond the current local log end. It is 0 while the log is
	// caught up.
	Lag time.Duration
	// Error says why the partition is not copied at the moment; the leader keeps trying. See also model.MirroredLog.Halt.
	Error string
}

// unknownState returns the state of a partition for which no leader has reported offsets, with the reason as its Error.
func unknownState(why string) State {
	const none = model.NoOffset
	return State{
		Start: none, LastStable: none, HighWatermark: none, End: none, TruncationFloor: none, SourceEnd: none, SourceStable: none,
		SourceStart: none, SourceEpoch: model.NoLeaderEpoch, Error: why,
	}
}

// Behind returns how many offsets of the source are not committed here; 0 if that is not known.
func (s *State) Behind() int64 { return max(int64(s.SourceEnd-s.HighWatermark), 0) }

// LocalState is the State of a partition that this node leads.
type LocalState struct {
	State
	Mirror string
	Name   model.TopicPartition
	Halted bool
	// TopicBytes counts what this node has copied to all partitions of the topic.
	TopicBytes int64
}

// Goal is a position in the source's log that Service.Await waits for.
type Goal struct {
	End model.Offset
	// SourceEpoch is the source's leader epoch at the time when End was read, or model.NoLeaderEpoch. Without it, a
	// local log that is long enough but has diverged would satisfy the goal.
	SourceEpoch model.LeaderEpoch
}

// schemaSample is how many offsets at the end of a log CheckNoSchemaIDs reads.
const schemaSample = 100

// check serves the operations that only ask something about a log.
func check(ctx context.Context, op operation, p *partition.Partition, end model.Offset) (o outcome) {
	var err error
	switch op {
	case opCheckTruncation:
		err = p.Mirror().CheckTruncation(end)
	case opCheckReversal:
		o.LastStable, err = p.Mirror().CheckReversal(ctx, end)
		o.Led, o.Start = true, p.Offsets().LocalStart
	case opCheckNewer:
		err = checkNewer(p, model.Timestamp(end))
	case opCheckNoSchemaIDs:
		err = checkNoSchemaIDs(p, end)
	case opCheckNoTransactions:
		o.detail, err = checkNoTransactions(p)
	default:
		err = fmt.Errorf("operation %d on mirrored partitions is not known", op)
	}
	if deposed := p.CheckLeader(model.NoLeaderEpoch); deposed != nil {
		return refusal(deposed.Error())
	}
	o.status = statusDone
	if err != nil {
		o.status, o.Error = statusRefused, err.Error()
	}
	return o
}

// localBatch returns the local log's first batch with offsets in [from, to), or nil if there is none.
func localBatch(p *partition.Partition, from, to model.Offset) (record.Batch, error) {
	batches, _, _, err := p.Source().ReadLocal(from, to, 1, nil)
	if err != nil || len(batches) == 0 {
		return nil, err
	}
	b, _, err := record.Split(batches)
	return b, err
}

func checkNewer(p *partition.Partition, since model.Timestamp) error {
	o := p.Offsets()
	if o.Start == o.End {
		return nil
	}
	first, err := localBatch(p, o.Start, o.End)
	if err == nil && (first == nil || first.MaxTimestamp() < since) {
		return errors.New("the log begins with an earlier timestamp")
	}
	return err
}

// checkNoTransactions fails if the log remembers transactional producers, and returns them in JSON.
func checkNoTransactions(p *partition.Partition) (string, error) {
	producers, err := p.Producers()
	var ids []model.ProducerID
	for _, s := range producers {
		if s.CoordinatorEpoch >= 0 || s.TxnStartOffset != model.NoOffset {
			ids = append(ids, s.ProducerID)
		}
	}
	if err != nil || len(ids) == 0 {
		return "", err
	}
	listed, err := json.Marshal(ids)
	return string(listed), cmp.Or(err, errors.New("the log has transactions"))
}

func checkNoSchemaIDs(p *partition.Partition, from model.Offset) error {
	hasID := func(data []byte) bool {
		_, err := serde.Field{Data: data}.Frame()
		return err == nil
	}
	isID := func(h record.Header) bool {
		return h.Key == serde.HeaderName(true) || h.Key == serde.HeaderName(false)
	}
	o := p.Offsets()
	log := rules.Reader{Start: max(from, o.LocalStart, o.End-schemaSample), End: o.End, Place: rules.Here}
	log.Read = func(from model.Offset, _ bool) (rules.Fetched, error) {
		b, err := localBatch(p, from, o.End)
		return rules.Fetched{Batches: b}, err
	}
	return log.Each(func(r *record.Record) error {
		if !log.Batch.Attributes().Control() && (hasID(r.Key) || hasID(r.Value) || slices.ContainsFunc(r.Headers, isID)) {
			return errors.New("a record has a schema id")
		}
		return nil
	})
}

func inPhase(role *partition.State, phase model.MirrorPhase) bool {
	return role.Mirror != nil && role.Mirror.Phase == phase
}
