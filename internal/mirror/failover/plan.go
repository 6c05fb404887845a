package failover

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/fetch"
	"github.com/chronik/chronik/internal/mirror/site"
	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	// leaderWait is how long a failover waits for partitions without a leader, and retryPause how often it asks for them.
	leaderWait, retryPause = 30 * time.Second, 100 * time.Millisecond

	keepAllRemedy = "--keep-all keeps every copied record instead, but may split transactions"
)

// target is the state that a failover goes back to. A nil *target keeps all records.
type target struct {
	*model.MirrorCheckpoint
	*detail
	filter *site.Filter // of the time of the checkpoint
}

func targetOf(mirror *meta.Mirror, keepAll bool) (*target, error) {
	if keepAll {
		return nil, nil
	}
	if mirror.Checkpoint == nil {
		why := "the first is taken once the copy has caught up"
		if Problem(mirror) != "" {
			why = Problem(mirror)
		}
		return nil, wire.Errorf(kerr.PolicyViolation, "mirror %q has no checkpoint (%s); %s", mirror.Name, why, keepAllRemedy)
	}
	d, err := detailOf(mirror.Checkpoint)
	if err != nil {
		return nil, fmt.Errorf("%w; %s", err, keepAllRemedy)
	}
	filter, err := site.NewFilter(d.Patterns)
	return &target{mirror.Checkpoint, d, filter}, err
}

// endOf returns where a partition is cut. If that is at its end although the checkpoint asks for something else, it says why.
func (t *target) endOf(topic *meta.Topic, p model.Partition, state fetch.State) (end model.Offset, inconsistent string) {
	if t == nil {
		return state.End, ""
	}
	if topic.MirroredOf(p).End > 0 {
		return state.End, "it has been promoted before"
	}
	if _, end, ok := t.Bounds(topic.ID, p); ok {
		if epochs := t.detail.Topics[topic.Name].Epochs; state.End < end || int(p) >= len(epochs) || replaced(topic.MirroredOf(p), end, epochs[p]) {
			return state.End, "the source has lost some of the checkpoint's records since"
		}
		return end, ""
	}
	bounds, known := t.MirrorCheckpoint.Topics[topic.ID]
	newer := int(p) >= len(bounds.Ends) && (known || t.filter.Topic(site.Topic{Name: topic.Name}) && !slices.Contains(t.Absent, topic.Name))
	if newer && state.Start == 0 && topic.MirroredOf(p).Halt == "" {
		return 0, ""
	}
	return state.End, "the checkpoint does not cover it, since it was halted or not mirrored then"
}

// plan says what a failover would do to the logs as they are now. It fails if they cannot go back that far.
func plan(ctx context.Context, m *site.Mirror, topics []*meta.Topic, to *target) (*mirrorjob.FailoverResult, error) {
	for began := time.Now(); ; {
		r, cuts, states := &mirrorjob.FailoverResult{Topics: len(topics)}, map[fetch.ID]model.Offset{}, m.Leaders.Report(ctx, m.Name)
		var err error
		for _, topic := range topics {
			for index := range topic.Partitions {
				id := fetch.ID{Topic: topic.ID, Partition: model.Partition(index)}
				if !states[id].Led {
					err = wire.Errorf(kerr.LeaderNotAvailable, "%s-%d is offline in this cluster (%s); start its nodes, and repeat the command",
						topic.Name, index, states[id].Error)
				}
				p := mirrorjob.FailoverPartition{Topic: topic.Name, Partition: id.Partition}
				p.End, p.Inconsistent = to.endOf(topic, id.Partition, states[id])
				p.Truncated = int64(states[id].End - p.End)
				if p.Truncated > 0 {
					cuts[id] = p.End
				}
				r.Partitions = append(r.Partitions, p)
			}
		}
		if err == nil {
			to.describe(r)
			return r, checkCuts(ctx, m, cuts)
		}
		if time.Since(began) > leaderWait || retry.Sleep(ctx, retryPause) != nil {
			return nil, err
		}
	}
}

func checkCuts(ctx context.Context, m *site.Mirror, cuts map[fetch.ID]model.Offset) error {
	for _, reason := range m.Leaders.CheckCuts(ctx, cuts) {
		return wire.Errorf(kerr.PolicyViolation, "go back to the checkpoint: %s; %s", reason, keepAllRemedy)
	}
	return nil
}

// describe adds the checkpoint's time and groups to a result.
func (t *target) describe(r *mirrorjob.FailoverResult) {
	if t == nil {
		return
	}
	groups := map[string]bool{}
	for _, topic := range t.detail.Topics {
		for id := range topic.Groups {
			groups[id] = true
		}
	}
	r.Checkpoint, r.Groups, r.BehindGroups = time.UnixMilli(int64(t.Time)).UTC(), len(groups), t.Behind
}
