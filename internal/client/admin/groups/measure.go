package groups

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

	"github.com/chronik/chronik/internal/kafka/extension/insight"
	"github.com/chronik/chronik/internal/kafka/model"
)

// groupsAtOnce is how many groups one OffsetFetch asks for. A node refuses a request whose tagged fields would take more
// than 1 MiB to decode, which is from about a thousand groups on.
const groupsAtOnce = 500

// measure fills in the offsets and the lag of groups that have the same coordinator. One group's failure does not affect
// the others. It gives up once the coordinator does not answer.
func (c Client) measure(ctx context.Context, measured func(groups int), groups ...*Summary) (failed error) {
	for batch := range slices.Chunk(groups, groupsAtOnce) {
		answered, err := c.measureBatch(ctx, batch)
		if !answered {
			return err
		}
		failed = cmp.Or(failed, err)
		measured(len(batch))
	}
	return failed
}

func (c Client) measureBatch(ctx context.Context, groups []*Summary) (answered bool, _ error) {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	r, byID := kmsg.NewPtrOffsetFetchRequest(), make(map[string]*Summary)
	for _, g := range groups {
		asked := kmsg.NewOffsetFetchRequestGroup()
		asked.Group, byID[g.Group] = g.Group, g
		insight.PutRequest(&asked, insight.OfLag)
		if c.Watch {
			insight.Watch(&asked)
		}
		r.Groups = append(r.Groups, asked)
	}
	resp, failed := c.fetchLag(ctx, groups[0].Coordinator, r)
	if resp == nil {
		return false, fmt.Errorf("fetch offsets: %w", failed)
	}
	var plain []insight.Lag
	for _, answer := range resp.Groups {
		g := byID[answer.Group]
		if g == nil {
			continue
		}
		g.MemberCount = insight.Members(&answer)
		g.Lag = insight.ParseLag(&answer)
		if g.Lag != nil {
			continue
		}
		var err error
		switch {
		case c.Home != nil:
			err = cmp.Or(kerr.ErrorForCode(answer.ErrorCode), errors.New("its coordinator does not tell the lag"))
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
	c.computeLag(ctx, plain)
	asked := 0
	for _, g := range groups {
		if g.Type != Share && asked < ownersAskedMax && g.Lag.NeedsOwners() {
			asked++
			c.addOwners(ctx, g)
		}
		g.setLag(g.Lag)
	}
	return true, failed
}

// ownersAskedMax is for how many groups of a batch the members are described, which takes a request each.
const ownersAskedMax = 50

// addOwners sets the owners of a group's partitions. If they cannot be read, the diagnosis does without.
func (c Client) addOwners(ctx context.Context, g *Summary) {
	membership, _ := c.Describe(ctx, g)
	for _, m := range membership.Members {
		for topic, partitions := range m.Assigned {
			for _, number := range partitions {
				p := insight.PartitionLag{Topic: topic, Partition: model.Partition(number)}
				if i, ok := slices.BinarySearchFunc(g.Lag, p, insight.PartitionLag.Compare); ok {
					g.Lag[i].Owner = m.Member
				}
			}
		}
	}
}

// fetchLag sends the OffsetFetch. If Home is set the cluster is chronik, so it asks only for the lag, without plain
// offsets as a fallback.
func (c Client) fetchLag(ctx context.Context, node int32, r *kmsg.OffsetFetchRequest) (*kmsg.OffsetFetchResponse, error) {
	if c.Home == nil {
		return r.RequestWith(ctx, c.Cluster)
	}
	for i := range r.Groups {
		r.Groups[i].Topics = []kmsg.OffsetFetchRequestGroupTopic{}
	}
	return r.RequestWith(ctx, c.Cluster.Broker(node))
}

// committed extracts the committed offsets from a plain OffsetFetch response.
func committed(answer *kmsg.OffsetFetchResponseGroup) (insight.Lag, error) {
	lag, code := insight.Lag{}, answer.ErrorCode
	for _, t := range answer.Topics {
		for _, p := range t.Partitions {
			code = cmp.Or(code, p.ErrorCode)
			if p.Offset >= 0 {
				lag = append(lag, insight.PartitionLag{
					Topic: t.Topic, Partition: model.Partition(p.Partition), Offset: model.Offset(p.Offset),
				})
			}
		}
	}
	return lag, kerr.ErrorForCode(code)
}

// shareStarts returns the start offsets of a share group, with their lag if the broker reports it.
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
				code = cmp.Or(code, p.ErrorCode)
				if one.Offset >= 0 {
					lag = append(lag, one)
				}
			}
		}
	}
	return lag, kerr.ErrorForCode(code)
}

// computeLag derives the lag from the log end offsets, for a coordinator that reports only offsets.
func (c Client) computeLag(ctx context.Context, lags []insight.Lag) {
	var topics []string
	for _, lag := range lags {
		for topic := range lag.Topics {
			topics = append(topics, topic)
		}
	}
	if len(topics) == 0 {
		return
	}
	topics = slices.Compact(slices.Sorted(slices.Values(topics)))
	logs := c.logRanges(ctx, topics)
	// After the ends, so that records which arrive meanwhile do not look blocked.
	stable, _ := c.Cluster.ListCommittedOffsets(ctx, topics...)
	for _, lag := range lags {
		for i, p := range lag {
			log, ok := logs[model.TopicPartition{Topic: p.Topic, Partition: p.Partition}]
			if !ok {
				continue
			}
			lag[i].End, lag[i].Records = &log.end, cmp.Or(p.Records, new(int64(log.end-log.clamp(p.Offset))))
			if !p.Uncommitted() {
				lag[i].Deleted = int64(max(log.start-p.Offset, 0))
			}
			s, ok := stable.Lookup(p.Topic, int32(p.Partition))
			lag[i].Blocked = ok && s.Err == nil && model.Offset(s.Offset) == log.clamp(p.Offset) && model.Offset(s.Offset) < log.end
		}
	}
}

// logRange is the offsets [start, end) that a partition's log holds.
type logRange struct{ start, end model.Offset }

func (e logRange) clamp(o model.Offset) model.Offset { return min(max(o, e.start), e.end) }

// logRanges returns the offsets of the partitions whose leaders answer. Callers show the others as unknown.
func (c Client) logRanges(ctx context.Context, topics []string) map[model.TopicPartition]logRange {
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
	logs := make(map[model.TopicPartition]logRange)
	ends.Each(func(end kadm.ListedOffset) {
		if start, ok := starts.Lookup(end.Topic, end.Partition); ok && start.Err == nil && end.Err == nil {
			logs[model.TopicPartition{Topic: end.Topic, Partition: model.Partition(end.Partition)}] = logRange{model.Offset(start.Offset),
				model.Offset(end.Offset)}
		}
	})
	return logs
}
