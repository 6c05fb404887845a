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
	// leaderWait is how long a failover waits for partitions without a leader. It polls them every retryPause.
	leaderWait = 30 * time.Second
	retryPause = 100 * time.Millisecond

	keepAllRemedy = "--keep-all keeps every copied record instead, but may split transactions"
)

// target is the decoded checkpoint that a failover restores. A nil *target stands for --keep-all, which keeps all
// copied records.
type target struct {
	*model.MirrorCheckpoint
	*detail
	filter *site.Filter // the mirror's patterns at the time of the checkpoint
}

// targetOf decodes a mirror's checkpoint. It returns nil if keepAll is set.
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

// endOf returns the offset to which a failover truncates a partition: its end in the checkpoint, or 0 if the partition
// was created after the checkpoint. If the checkpoint cannot be applied, the partition keeps all its records, and
// inconsistent gives the reason.
func (t *target) endOf(topic *meta.Topic, p model.Partition, state fetch.State) (end model.Offset, inconsistent string) {
	if t == nil {
		return state.End, ""
	}
	if topic.MirroredOf(p).End > 0 {
		return state.End, "it has been promoted before"
	}
	// The copy to the object store does not wait for a partition's first checkpoint, since a long first copy would fill the disks.
	unlessCopied := func(end model.Offset) (model.Offset, string) {
		if end < topic.RemoteOf(p).End {
			return state.End, "later records were copied to the object store before a checkpoint covered it"
		}
		return end, ""
	}
	if _, end, ok := t.Bounds(topic.ID, p); ok {
		epochs := t.detail.Topics[topic.Name].Epochs
		if state.End < end || int(p) >= len(epochs) || divergedBelow(topic.MirroredOf(p), end, epochs[p]) {
			return state.End, "the source has lost some of the checkpoint's records since"
		}
		return unlessCopied(end)
	}
	bounds, known := t.MirrorCheckpoint.Topics[topic.ID]
	newPartition := known && int(p) >= len(bounds.Ends)
	newTopic := !known && t.filter.Topic(site.Topic{Name: topic.Name}) && !slices.Contains(t.Absent, topic.Name)
	createdLater := newPartition || newTopic
	if createdLater && state.Start == 0 && topic.MirroredOf(p).Halt == "" {
		return unlessCopied(0)
	}
	return state.End, "the checkpoint does not cover it, since it was halted or not mirrored then"
}

// plan computes where a failover would truncate each log, and changes nothing. It fails if a partition has no leader
// after leaderWait, or if a log cannot be truncated safely.
func plan(ctx context.Context, m *site.Mirror, topics []*meta.Topic, to *target) (*mirrorjob.FailoverResult, error) {
	for began := time.Now(); ; {
		r := &mirrorjob.FailoverResult{Topics: len(topics)}
		truncateTo := map[fetch.ID]model.Offset{}
		states := m.Leaders.Report(ctx, m.Name)
		var err error
		for _, topic := range topics {
			for index := range topic.Partitions {
				id := fetch.ID{Topic: topic.ID, Partition: model.Partition(index)}
				if !states[id].Led {
					err = wire.Errorf(kerr.LeaderNotAvailable,
						"%s-%d is offline in this cluster (%s); start its nodes, and repeat the command",
						topic.Name, index, states[id].Error)
				}
				p := mirrorjob.FailoverPartition{Topic: topic.Name, Partition: id.Partition}
				p.End, p.Inconsistent = to.endOf(topic, id.Partition, states[id])
				p.Truncated = int64(states[id].End - p.End)
				if p.Truncated > 0 {
					truncateTo[id] = p.End
				}
				r.Partitions = append(r.Partitions, p)
			}
		}
		if err == nil {
			to.describe(r)
			return r, checkTruncations(ctx, m, truncateTo)
		}
		if time.Since(began) > leaderWait || retry.Sleep(ctx, retryPause) != nil {
			return nil, err
		}
	}
}

func checkTruncations(ctx context.Context, m *site.Mirror, truncateTo map[fetch.ID]model.Offset) error {
	for _, reason := range m.Leaders.CheckTruncations(ctx, truncateTo) {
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
	r.Checkpoint = time.UnixMilli(int64(t.Time)).UTC()
	r.Groups = len(groups)
	r.BehindGroups = t.Behind
}
