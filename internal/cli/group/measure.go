package group

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator/group/insight"
	"github.com/chronik/chronik/internal/model"
)

// measure finds the offsets and the lag of groups. A group that fails keeps none of the others from it.
func (s session) measure(ctx context.Context, groups ...*summary) error {
	if len(groups) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, s.env.Timeout())
	defer cancel()
	r, byID := kmsg.NewPtrOffsetFetchRequest(), make(map[string]*summary)
	for _, g := range groups {
		asked := kmsg.NewOffsetFetchRequestGroup()
		asked.Group, byID[g.Group] = g.Group, g
		insight.Ask(&asked, insight.OfLag)
		r.Groups = append(r.Groups, asked)
	}
	resp, failed := r.RequestWith(ctx, s.cluster)
	if resp == nil {
		return fmt.Errorf("fetch offsets: %w", failed)
	}
	var plain []insight.Lag
	for _, answer := range resp.Groups {
		g := byID[answer.Group]
		if g == nil {
			continue
		}
		if g.lag, _ = insight.Answered[insight.Lag](&answer); g.lag != nil {
			continue
		}
		var err error
		if g.Type == share {
			g.lag, err = s.shareStarts(ctx, g.Group)
		} else {
			g.lag, err = committed(&answer)
		}
		if err != nil {
			g.lag, failed = nil, cmp.Or(failed, fmt.Errorf("fetch the offsets of group %q: %w", g.Group, err))
		}
		slices.SortFunc(g.lag, insight.PartitionLag.Compare)
		plain = append(plain, g.lag)
	}
	s.subtract(ctx, plain)
	for _, g := range groups {
		g.Behind = g.lag.Total()
	}
	return failed
}

func committed(answer *kmsg.OffsetFetchResponseGroup) (insight.Lag, error) {
	lag, code := insight.Lag{}, answer.ErrorCode
	for _, t := range answer.Topics {
		for _, p := range t.Partitions {
			if code = cmp.Or(code, p.ErrorCode); p.Offset >= 0 {
				lag = append(lag, insight.PartitionLag{Topic: t.Topic, Partition: model.Partition(p.Partition), Offset: model.Offset(p.Offset)})
			}
		}
	}
	return lag, kerr.ErrorForCode(code)
}

func (s session) shareStarts(ctx context.Context, id string) (insight.Lag, error) {
	r := kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: id}}}
	resp, err := r.RequestWith(ctx, s.cluster)
	if err != nil {
		return nil, err
	}
	lag, code := insight.Lag{}, int16(0)
	for _, g := range resp.Groups {
		code = cmp.Or(code, g.ErrorCode)
		for _, t := range g.Topics {
			for _, p := range t.Partitions {
				one := insight.PartitionLag{Topic: t.Topic, Partition: model.Partition(p.Partition), Offset: model.Offset(p.StartOffset)}
				if p.Lag >= 0 {
					one.Records = &p.Lag
				}
				if code = cmp.Or(code, p.ErrorCode); one.Offset >= 0 {
					lag = append(lag, one)
				}
			}
		}
	}
	return lag, kerr.ErrorForCode(code)
}

// subtract works the lag in records out, for a coordinator that tells only offsets.
func (s session) subtract(ctx context.Context, lags []insight.Lag) {
	var topics []string
	for _, lag := range lags {
		for topic := range lag.Topics {
			topics = append(topics, topic)
		}
	}
	logs := s.extents(ctx, topics)
	for _, lag := range lags {
		for i, p := range lag {
			if log, ok := logs[model.TopicPartition{Topic: p.Topic, Partition: p.Partition}]; ok {
				lag[i].End, lag[i].Records = &log.end, cmp.Or(p.Records, new(int64(log.end-log.clamp(p.Offset))))
			}
		}
	}
}

// extent is the offsets [start, end) of a partition.
type extent struct{ start, end model.Offset }

func (e extent) clamp(o model.Offset) model.Offset { return min(max(o, e.start), e.end) }

// extents has the partitions whose leaders answer. Callers show the others as not known.
func (s session) extents(ctx context.Context, topics []string) map[model.TopicPartition]extent {
	if len(topics) == 0 {
		return nil // kadm would list all
	}
	ctx, cancel := context.WithTimeout(ctx, s.env.Timeout())
	defer cancel()
	topics = slices.Compact(slices.Sorted(slices.Values(topics)))
	var starts kadm.ListedOffsets
	var asking sync.WaitGroup
	asking.Go(func() { starts, _ = s.cluster.ListStartOffsets(ctx, slices.Clone(topics)...) })
	ends, _ := s.cluster.ListEndOffsets(ctx, slices.Clone(topics)...)
	asking.Wait()
	logs := make(map[model.TopicPartition]extent)
	ends.Each(func(end kadm.ListedOffset) {
		if start, ok := starts.Lookup(end.Topic, end.Partition); ok && start.Err == nil && end.Err == nil {
			logs[model.TopicPartition{Topic: end.Topic, Partition: model.Partition(end.Partition)}] = extent{model.Offset(start.Offset), model.Offset(end.Offset)}
		}
	})
	return logs
}
