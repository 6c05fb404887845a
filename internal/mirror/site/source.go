package site

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/model"
)

// Description is the source's metadata.
type Description struct {
	ClusterID string
	Brokers   int
	// Topics has all that the mirror's login may describe, by name.
	Topics map[string]Topic
}

// Topic is a topic of the source.
type Topic struct {
	Name                 string
	ID                   model.TopicID // zero if the source has no topic ids
	Internal             bool
	Partitions, Replicas int
	// Epoch is the greatest leader epoch of its partitions; 0 if the source tells none.
	Epoch model.LeaderEpoch
	// Err is set while the source cannot describe the topic.
	Err error
}

// Describe asks the source for its metadata.
func (m *Mirror) Describe(ctx context.Context) (*Description, error) {
	resp, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, m.Source)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return nil, fmt.Errorf("ask the source for its topics: %w", err)
	}
	d := &Description{Brokers: len(resp.Brokers), Topics: make(map[string]Topic, len(resp.Topics))}
	if resp.ClusterID != nil {
		d.ClusterID = *resp.ClusterID
	}
	for _, t := range resp.Topics {
		if t.Topic == nil {
			continue
		}
		topic := Topic{Name: *t.Topic, ID: t.TopicID, Internal: t.IsInternal, Partitions: len(t.Partitions), Err: kerr.ErrorForCode(t.ErrorCode)}
		for _, p := range t.Partitions {
			topic.Epoch = max(topic.Epoch, model.LeaderEpoch(p.LeaderEpoch))
			// One that is being moved has more replicas than the others.
			topic.Replicas = min(cmp.Or(topic.Replicas, len(p.Replicas)), len(p.Replicas))
		}
		d.Topics[topic.Name] = topic
	}
	return d, nil
}

// Bound is one of a partition's offsets.
type Bound int8

// The bounds.
const (
	Start  Bound = iota // the log start offset
	End                 // the high watermark
	Stable              // the last stable offset
)

// Offsets has an offset for each of some partitions.
type Offsets = map[model.TopicPartition]model.Offset

// Offsets asks the source's leaders for a bound of partitions. With an error the result has those that were told.
func (m *Mirror) Offsets(ctx context.Context, partitions []model.TopicPartition, bound Bound) (Offsets, error) {
	positions, err := m.Positions(ctx, partitions, bound)
	found := make(Offsets, len(positions))
	for p, at := range positions {
		found[p] = at.Offset
	}
	return found, err
}

// Position is an offset with the leader epoch that the source has told with it, or model.NoLeaderEpoch.
type Position struct {
	Offset model.Offset
	Epoch  model.LeaderEpoch
}

// Positions is Offsets with leader epochs.
func (m *Mirror) Positions(ctx context.Context, partitions []model.TopicPartition, bound Bound) (map[model.TopicPartition]Position, error) {
	found := make(map[model.TopicPartition]Position, len(partitions))
	if len(partitions) == 0 {
		return found, nil
	}
	var failure error
	for _, shard := range m.Source.RequestSharded(ctx, listOffsets(partitions, bound)) {
		if shard.Err != nil {
			failure = shard.Err
			continue
		}
		for _, t := range shard.Resp.(*kmsg.ListOffsetsResponse).Topics {
			for _, p := range t.Partitions {
				name := model.TopicPartition{Topic: t.Topic, Partition: model.Partition(p.Partition)}
				if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
					failure = fmt.Errorf("%s: %w", name, err)
				} else if p.Offset >= 0 {
					found[name] = Position{model.Offset(p.Offset), model.LeaderEpoch(p.LeaderEpoch)}
				}
			}
		}
	}
	if slices.ContainsFunc(partitions, func(p model.TopicPartition) bool { _, ok := found[p]; return !ok }) {
		return found, fmt.Errorf("ask the source for its offsets: %w", cmp.Or(failure, errors.New("a partition is missing in the answer")))
	}
	return found, nil
}

func listOffsets(partitions []model.TopicPartition, bound Bound) *kmsg.ListOffsetsRequest {
	const latest, earliest, readCommitted = -1, -2, 1
	r, one := kmsg.NewPtrListOffsetsRequest(), kmsg.NewListOffsetsRequestTopicPartition()
	one.Timestamp = latest
	switch bound {
	case Start:
		one.Timestamp = earliest
	case Stable:
		r.IsolationLevel = readCommitted
	case End:
	}
	index := make(map[string]int)
	for _, p := range partitions {
		i, ok := index[p.Topic]
		if !ok {
			i, index[p.Topic] = len(r.Topics), len(r.Topics)
			r.Topics = append(r.Topics, kmsg.ListOffsetsRequestTopic{Topic: p.Topic})
		}
		one.Partition = int32(p.Partition)
		r.Topics[i].Partitions = append(r.Topics[i].Partitions, one)
	}
	return r
}

// Settings asks the source for all settings of some topics, defaults included. A topic is in one of the results.
func (m *Mirror) Settings(ctx context.Context, topics []string) (map[string][]Setting, map[string]error) {
	const topicsPerRequest = 500
	found, failed := make(map[string][]Setting, len(topics)), make(map[string]error)
	for names := range slices.Chunk(topics, topicsPerRequest) {
		r := kmsg.NewPtrDescribeConfigsRequest()
		for _, name := range names {
			r.Resources = append(r.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name})
		}
		resp, err := Ask[*kmsg.DescribeConfigsResponse](ctx, m, r)
		for _, name := range names {
			failed[name] = cmp.Or(err, error(kerr.UnknownTopicOrPartition))
		}
		if err != nil {
			continue
		}
		for _, one := range resp.Resources {
			failed[one.ResourceName] = kerr.ErrorForCode(one.ErrorCode)
			if one.ErrorCode == 0 {
				delete(failed, one.ResourceName)
				found[one.ResourceName] = settingsOf(one.Configs)
			}
		}
	}
	return found, failed
}

// Setting is a setting of one of the source's topics.
type Setting struct {
	Name, Value string
	// Source says whether the topic has set it, the brokers, or nobody.
	Source kmsg.ConfigSource
}

func settingsOf(configs []kmsg.DescribeConfigsResponseResourceConfig) (all []Setting) {
	for _, c := range configs {
		if c.Value != nil {
			all = append(all, Setting{Name: c.Name, Value: *c.Value, Source: c.Source})
		}
	}
	return all
}

// Ask sends a request that is optional for a source. If the source does not have the API, the error is
// kerr.UnsupportedVersion.
func Ask[R kmsg.Response](ctx context.Context, m *Mirror, r kmsg.Request) (none R, err error) {
	resp, err := m.Source.Request(ctx, r)
	if err == nil {
		return resp.(R), nil
	}
	return none, m.orUnsupported(ctx, r.Key(), err)
}

// Optional returns a client of the source whose requests fail as those of Ask do.
func (m *Mirror) Optional() kmsg.Requestor { return optional{m} }

type optional struct{ m *Mirror }

func (o optional) Request(ctx context.Context, r kmsg.Request) (kmsg.Response, error) {
	return Ask[kmsg.Response](ctx, o.m, r)
}

// orUnsupported returns kerr.UnsupportedVersion in place of err if the source lacks an API. kgo does not export its error
// for that.
func (m *Mirror) orUnsupported(ctx context.Context, key int16, err error) error {
	r := kmsg.NewPtrApiVersionsRequest()
	r.ClientSoftwareName, r.ClientSoftwareVersion = "chronik", "unknown"
	resp, failure := r.RequestWith(ctx, m.Source)
	if failure == nil && resp.ErrorCode == 0 &&
		!slices.ContainsFunc(resp.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool { return k.ApiKey == key }) {
		return kerr.UnsupportedVersion
	}
	return err
}

// Refused reports whether asking again is of no use: the source lacks the API, or the mirror's login lacks the right.
func Refused(err error) bool {
	return slices.ContainsFunc([]error{
		kerr.UnsupportedVersion, kerr.SecurityDisabled, kerr.InvalidRequest, kerr.PolicyViolation,
		kerr.ClusterAuthorizationFailed, kerr.TopicAuthorizationFailed, kerr.GroupAuthorizationFailed,
	}, func(code error) bool { return errors.Is(err, code) })
}
