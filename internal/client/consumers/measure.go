package consumers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator/group/insight"
	"github.com/chronik/chronik/internal/model"
)

// measure finds the offsets and the lag of one node's groups. A group that fails keeps none of the others from it.
func (c Client) measure(ctx context.Context, groups ...*Summary) error {
	if len(groups) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	r, byID := kmsg.NewPtrOffsetFetchRequest(), make(map[string]*Summary)
	for _, g := range groups {
		asked := kmsg.NewOffsetFetchRequestGroup()
		asked.Group, byID[g.Group] = g.Group, g
		insight.Ask(&asked, insight.OfLag)
		if c.Watch {
			insight.Watch(&asked)
		}
		r.Groups = append(r.Groups, asked)
	}
	resp, failed := c.fetchLag(ctx, groups[0].Coordinator, r)
	if resp == nil {
		return fmt.Errorf("fetch offsets: %w", failed)
	}
	var plain []insight.Lag
	for _, answer := range resp.Groups {
		g := byID[answer.Group]
		if g == nil {
			continue
		}
		g.MemberCount = insight.Members(&answer)
		if g.Lag, _ = insight.Answered[insight.Lag](&answer); g.Lag != nil {
			continue
		}
		var err error
		switch {
		case c.Home != nil:
			err = cmp.Or(kerr.ErrorForCode(answer.ErrorCode), errors.New("its coordinator does not tell the lag, and may run an older version"))
		case g.Type == Share:
			g.Lag, err = c.shareStarts(ctx, g.Group)
		default:
			g.Lag, err = committed(&answer)
		}
		if err != nil {
			g.Lag, failed = nil, cmp.Or(failed, fmt.Errorf("fetch the offsets of group %q: %w", g.Group, err))
		}
		slices.SortFunc(g.Lag, insight.PartitionLag.Compare)
		plain = append(plain, g.Lag)
	}
	c.subtract(ctx, plain)
	for _, g := range groups {
		g.Behind = g.Lag.Total()
	}
	return failed
}

// fetchLag asks a cluster that is known to be chronik for the lag alone, without plain offsets to fall back on.
func (c Client) fetchLag(ctx context.Context, node int32, r *kmsg.OffsetFetchRequest) (*kmsg.OffsetFetchResponse, error) {
	if c.Home == nil {
		return r.RequestWith(ctx, c.Cluster)
	}
	for i := range r.Groups {
		r.Groups[i].Topics = []kmsg.OffsetFetchRequestGroupTopic{}
	}
	return r.RequestWith(ctx, c.Cluster.Broker(node))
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

func (c Client) shareStarts(ctx context.Context, id string) (insight.Lag, error) {
	r := kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: id}}}
	resp, err := r.RequestWith(ctx, c.Cluster)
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
func (c Client) subtract(ctx context.Context, lags []insight.Lag) {
	var topics []string
	for _, lag := range lags {
		for topic := range lag.Topics {
			topics = append(topics, topic)
		}
	}
	logs := c.extents(ctx, topics)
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
func (c Client) extents(ctx context.Context, topics []string) map[model.TopicPartition]extent {
	if len(topics) == 0 {
		return nil // kadm would list all
	}
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	topics = slices.Compact(slices.Sorted(slices.Values(topics)))
	var starts kadm.ListedOffsets
	var asking sync.WaitGroup
	asking.Go(func() { starts, _ = c.Cluster.ListStartOffsets(ctx, slices.Clone(topics)...) })
	ends, _ := c.Cluster.ListEndOffsets(ctx, slices.Clone(topics)...)
	asking.Wait()
	logs := make(map[model.TopicPartition]extent)
	ends.Each(func(end kadm.ListedOffset) {
		if start, ok := starts.Lookup(end.Topic, end.Partition); ok && start.Err == nil && end.Err == nil {
			logs[model.TopicPartition{Topic: end.Topic, Partition: model.Partition(end.Partition)}] = extent{model.Offset(start.Offset), model.Offset(end.Offset)}
		}
	})
	return logs
}
