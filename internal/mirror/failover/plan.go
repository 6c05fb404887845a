package failover

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/fetch"
	"github.com/chronik/chronik/internal/mirror/note"
	"github.com/chronik/chronik/internal/mirror/site"
)

const (
	// leaderWait is how long a failover waits for partitions without a leader.
	leaderWait = 30 * time.Second

	keepAllRemedy = "--keep-all keeps every copied record instead, but may split transactions"
)

// plan says where a failover truncates each log, and what its result lacks.
type plan struct {
	// selected is sorted by name, and topics has the plan of each.
	selected []*meta.Topic
	topics   []*topicPlan
	states   map[fetch.ID]fetch.State
	newest   *target // nil without a checkpoint
	// account is what the plan loses. exceptions is the part of it that no comparison of logs or groups gives.
	account, exceptions loss.Account
}

// topicPlan is one topic's part of a plan.
type topicPlan struct {
	*meta.Topic
	*entry
	// to is the topic's checkpoint. With KeepAll it is not restored, and may be nil.
	to *target
}

// detail returns the topic's part of its checkpoint.
func (t *topicPlan) detail() topicDetail { return t.to.Topics[t.Name] }

// logPlan is one partition's part of a plan. It points into the topic's entry.
type logPlan struct {
	*mirrorjob.FailoverPartition
	log site.Log
	of  *topicPlan
}

func logsOf(topics ...*topicPlan) (all []logPlan) {
	for _, t := range topics {
		for l := range site.Logs(t.Topic) {
			if int(l.Partition) < len(t.entry.Partitions) {
				all = append(all, logPlan{&t.entry.Partitions[l.Partition], l, t})
			}
		}
	}
	return all
}

// restores reports whether the partition gets the checkpoint's transactions and group offsets.
func (l logPlan) restores() bool { return !l.of.KeepAll && l.Inconsistent == "" }

// plan plans the failover of the selected topics from the current logs, and changes nothing. It fails if a partition
// has no leader after leaderWait.
func (j *job) plan(ctx context.Context) (*plan, error) {
	mirror := j.Meta()
	newest, undecodable := targetOf(mirror.Checkpoint)
	p := &plan{selected: j.selected(model.MirrorFollowing, model.MirrorHeld), newest: newest}
	var open []*topicPlan // the topics whose plan is not final
	for _, topic := range p.selected {
		t := &topicPlan{Topic: topic, entry: j.journal.Topics[topic.Name], to: newest.of(topic.Name)}
		p.topics = append(p.topics, t)
		if t.entry == nil {
			t.entry = &entry{Foreign: topic.Mirror.Phase == model.MirrorHeld && mirror.StateOf(topic) != meta.StatePromoting}
		}
		switch {
		case t.Truncated && (t.KeepAll || t.to != nil && t.to.time == t.Checkpoint):
		case j.request.KeepAll || t.to != nil:
			open = append(open, t)
		case undecodable != nil:
			return nil, fmt.Errorf("%w; %s", undecodable, keepAllRemedy)
		default:
			return nil, wire.Errorf(kerr.PolicyViolation, "mirror %q has no checkpoint (%s); %s",
				j.Name, cmp.Or(note.CheckpointProblem.Of(mirror), "the first is taken once the copy has caught up"), keepAllRemedy)
		}
	}
	var err error
	if p.states, err = j.awaitLeaders(ctx, p.topics); err != nil {
		return nil, err
	}
	if j.first == nil {
		j.first = p.states
	}
	for _, t := range open {
		t.entry = t.replan(p.states, j.request.KeepAll, !j.request.KeepAll && j.provesNew(ctx, t))
	}
	if err := j.keepWhatCannotBeTruncated(ctx, open, p.states); err != nil {
		return nil, err
	}
	p.exceptions = slices.Concat(j.closedTopics(), j.topicExceptions(p), j.transactionExceptions(ctx, p), j.schemaExceptions(ctx, p),
		j.abortedTransactions(ctx, p), site.RevokedRights(j.Meta()))
	_, err = j.account(ctx, p)
	return p, err
}

// commits returns, for every partition, the producers whose open transactions the failover commits.
func (p *plan) commits() map[fetch.ID][]model.ProducerID {
	commit := map[fetch.ID][]model.ProducerID{}
	for _, l := range logsOf(p.topics...) {
		commit[l.log.ID] = nil
		if l.restores() {
			commit[l.log.ID] = l.of.detail().Commit[l.Partition]
		}
	}
	return commit
}

// abortedTransactions names the transactions that begin before the checkpoint, and that their producers have not aborted.
func (j *job) abortedTransactions(ctx context.Context, p *plan) (all loss.Account) {
	ends := map[fetch.ID]model.Offset{}
	logs := slices.DeleteFunc(logsOf(p.topics...), func(l logPlan) bool {
		state := p.states[l.log.ID]
		return l.of.Truncated || l.End >= state.End && state.LastStable >= state.End
	})
	for _, l := range logs {
		ends[l.log.ID] = l.End
	}
	aborts := j.Leaders.Aborts(ctx, ends, p.commits())
	for _, l := range logs {
		if _, told := aborts[l.log.ID]; !told {
			all.Expect(loss.KindTransaction, l.log.Name.String(), "its leader does not tell whether committed ones are aborted").Uncounted().Side = loss.Here
		}
		add := func(t record.Transaction, side, reason string) *loss.Entry {
			e := all.Expect(loss.KindTransaction, l.log.Name.String(), "%s", reason)
			e.Side, e.Records = side, &loss.Records{Topic: l.Topic, Partition: l.Partition, From: loss.Exactly(t.First), End: loss.Exactly(t.End)}
			return e
		}
		for _, t := range aborts[l.log.ID].Committed {
			add(t, loss.Here, "it was committed after the checkpoint, and is aborted").Committed = &t.Records
		}
		for _, t := range aborts[l.log.ID].Undecided {
			add(t, loss.Source, "it is open in the copy, and is aborted here even if the source commits it")
		}
	}
	return all
}

// awaitLeaders returns the states of the mirror's partitions, once each partition of the topics has a leader.
func (j *job) awaitLeaders(ctx context.Context, topics []*topicPlan) (states map[fetch.ID]fetch.State, err error) {
	err = site.Await(ctx, leaderWait, func() error {
		states = j.Leaders.Report(ctx, j.Name)
		for _, t := range topics {
			for l := range site.Logs(t.Topic) {
				if state := states[l.ID]; !state.Led {
					return wire.Errorf(kerr.LeaderNotAvailable,
						"%s is offline in this cluster (%s); start its nodes and repeat the command, or name the other topics with --topics", l.Name, state.Error)
				}
			}
		}
		return nil
	})
	return states, err
}

// provesNew reports whether a topic was created after its checkpoint: nobody had seen it then, and none of its logs
// begins with an earlier timestamp.
func (j *job) provesNew(ctx context.Context, t *topicPlan) bool {
	since := map[fetch.ID]model.Timestamp{}
	for l := range site.Logs(t.Topic) {
		since[l.ID] = t.to.time
	}
	return t.to.isNew(t.Topic) && len(j.Leaders.CheckNewer(ctx, since)) == 0
}

// replan returns the topic's entry for the current logs. The counts of truncated records include those that an
// interrupted run has already removed.
func (t *topicPlan) replan(states map[fetch.ID]fetch.State, keepAll, isNew bool) *entry {
	next := &entry{KeepAll: keepAll, Foreign: t.Foreign}
	if !keepAll {
		next.Checkpoint = t.to.time
	}
	for l := range site.Logs(t.Topic) {
		state := states[l.ID]
		one := mirrorjob.FailoverPartition{Topic: t.Name, Partition: l.Partition, End: state.End}
		switch {
		case keepAll:
		case t.Foreign:
			one.Inconsistent = "it may have been written in this cluster"
		default:
			one.End, one.Inconsistent = t.to.endOf(t.Topic, l.Partition, state, isNew)
		}
		one.Deleted = !t.Foreign && t.to.deleted(t.Topic)
		one.Truncated = int64(state.End - one.End)
		if int(l.Partition) < len(t.entry.Partitions) {
			before := t.entry.Partitions[l.Partition]
			if done := before.Truncated > 0 && state.End <= before.End; done && next.Checkpoint == t.Checkpoint {
				one = before
				one.End = state.End
			} else if done {
				one.Truncated += before.Truncated
			}
		}
		next.Partitions = append(next.Partitions, one)
	}
	return next
}

// keepWhatCannotBeTruncated changes the plan for the logs that compaction, retention or tiering have changed beyond
// their planned ends, so that they keep all records.
func (j *job) keepWhatCannotBeTruncated(ctx context.Context, topics []*topicPlan, states map[fetch.ID]fetch.State) error {
	truncateTo, planned := map[fetch.ID]model.Offset{}, map[fetch.ID]logPlan{}
	for _, l := range logsOf(topics...) {
		if id := l.log.ID; l.End < states[id].End {
			truncateTo[id], planned[id] = l.End, l
		}
	}
	for id, reason := range j.Leaders.CheckTruncations(ctx, truncateTo) {
		one := planned[id]
		if !strings.HasPrefix(reason, partition.ErrUnsafeTruncation.Error()) {
			return wire.Errorf(kerr.LeaderNotAvailable, "check %s-%d: %s; repeat the command", one.Topic, one.Partition, reason)
		}
		if t := j.Image().Topics.ByID(id.Topic); site.In(t, j.Name, model.MirrorFollowing) && j.Meta().Checkpoint != one.of.to.checkpoint {
			continue // a newer checkpoint has allowed that, and the plan after the hold will use it
		}
		one.End, one.Truncated, one.Inconsistent = states[id].End, 0, "its "+reason
	}
	return nil
}

// result describes the plan, or what has been carried out of it.
func (j *job) result(p *plan) *mirrorjob.FailoverResult {
	r := &mirrorjob.FailoverResult{Topics: len(p.topics), Account: p.account, Exceptions: p.account.Exceptions()}
	r.Following = len(j.Topics(model.MirrorFollowing)) - len(j.selected(model.MirrorFollowing))
	r.MissingRights = site.MissingRights(j.Meta())
	groups := map[string]bool{}
	for _, t := range p.topics {
		r.Partitions = append(r.Partitions, t.entry.Partitions...)
		if t.KeepAll {
			continue
		}
		if at := t.Checkpoint.Time(); r.Checkpoint.IsZero() || at.Before(r.Checkpoint) {
			r.Checkpoint = at
		}
		for _, ofKind := range []map[string]groupDetail{t.detail().Groups, t.detail().Queues} {
			for id, group := range ofKind {
				if group.Missing == 0 {
					groups[id] = true
				}
			}
		}
	}
	r.Groups = len(groups)
	for _, e := range r.Exceptions {
		if e.Reason == groupBehind {
			r.BehindGroups = append(r.BehindGroups, e.Name)
		} else if e.Kind == loss.KindGroup {
			r.LeftOutGroups = append(r.LeftOutGroups, e)
		}
	}
	return r
}
