package site

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/defaults"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// Description is the source's metadata.
type Description struct {
	ClusterID string
	Brokers   int
	// Topics has all topics that the mirror's user may describe, by name.
	Topics map[string]Topic
	bytes  int // the size of the response
}

// Topic is a topic of the source.
type Topic struct {
	Name                 string
	ID                   model.TopicID // zero if the source has no topic ids
	Internal             bool
	Partitions, Replicas int
	// Epoch is the highest leader epoch of the topic's partitions, or 0 if the source reports no epochs.
	Epoch model.LeaderEpoch
	// Err is set while the source cannot describe the topic.
	Err error
}

// Replaces reports whether the ids show that the source's topic is another than the one from which a copy was made.
func (t Topic) Replaces(copied *meta.Topic) bool {
	return !t.ID.IsZero() && !copied.Mirror.SourceID.IsZero() && t.ID != copied.Mirror.SourceID
}

// Partitions returns the partitions that the source has of the named topics, in order.
func (d *Description) Partitions(topics ...string) (all []model.TopicPartition) {
	for _, name := range topics {
		for p := range model.Partition(d.Topics[name].Partitions) {
			all = append(all, model.TopicPartition{Topic: name, Partition: p})
		}
	}
	return all
}

// Describe asks the source for its metadata.
func (m *Mirror) Describe(ctx context.Context) (*Description, error) {
	return describe(ctx, m.Source, nil)
}

// describe asks for the named topics, or else for all. It creates none.
func describe(ctx context.Context, source kmsg.Requestor, topics []string) (*Description, error) {
	r := kmsg.NewPtrMetadataRequest()
	for _, name := range topics {
		r.Topics = append(r.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	resp, err := r.RequestWith(ctx, source)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return nil, fmt.Errorf("ask the source for its topics: %w", err)
	}
	d := &Description{Brokers: len(resp.Brokers), Topics: make(map[string]Topic, len(resp.Topics)), bytes: len(resp.AppendTo(nil))}
	d.ClusterID = *cmp.Or(resp.ClusterID, new(""))
	for _, t := range resp.Topics {
		if t.Topic == nil {
			continue
		}
		topic := Topic{
			Name: *t.Topic, ID: t.TopicID, Internal: t.IsInternal, Partitions: len(t.Partitions),
			Err: kerr.ErrorForCode(t.ErrorCode),
		}
		for _, p := range t.Partitions {
			topic.Epoch = max(topic.Epoch, model.LeaderEpoch(p.LeaderEpoch))
			// Take the minimum, because a partition has extra replicas during a reassignment.
			topic.Replicas = min(cmp.Or(topic.Replicas, len(p.Replicas)), len(p.Replicas))
		}
		d.Topics[topic.Name] = topic
	}
	return d, nil
}

// Sighting is what the source answers when it is asked for a copy's topic by name. Its brokers' metadata may lag, so the highest
// value counts.
type Sighting int8

// The sightings.
const (
	Unanswered Sighting = iota
	UnknownTopic
	OtherTopic
	Denied
	SameTopic // or one that no id tells from it
)

// Sighting compares one answer of the source with a copy.
func (t Topic) Sighting(copied *meta.Topic) Sighting {
	switch {
	case errors.Is(t.Err, kerr.UnknownTopicOrPartition):
		return UnknownTopic
	case Refused(t.Err):
		return Denied
	case t.Replaces(copied):
		return OtherTopic
	}
	return SameTopic
}

// brokerWait is how long a broker that does not answer delays Sight.
const brokerWait = 2 * time.Second

// Sight asks each of the source's brokers for the topics of copies, and fails if none answers. Only a request by name tells a
// topic that is deleted from one that the mirror's login may not describe.
func (m *Mirror) Sight(ctx context.Context, copies []*meta.Topic) (map[string]Sighting, error) {
	seen := make(map[string]Sighting)
	if len(copies) == 0 {
		return seen, nil
	}
	brokers := m.Source.DiscoveredBrokers()
	answers, errs := make([]*Description, len(brokers)), make([]error, len(brokers))
	ctx, cancel := context.WithTimeout(ctx, brokerWait)
	defer cancel()
	var asking sync.WaitGroup
	for i, broker := range brokers {
		asking.Go(func() { answers[i], errs[i] = describe(ctx, broker, Names(copies)) })
	}
	asking.Wait()
	if !slices.Contains(errs, nil) {
		return seen, cmp.Or(errs...)
	}
	for _, d := range slices.DeleteFunc(answers, func(d *Description) bool { return d == nil }) {
		for _, t := range copies {
			if theirs, answered := d.Topics[t.Name]; answered {
				seen[t.Name] = max(seen[t.Name], theirs.Sighting(t))
			}
		}
	}
	return seen, nil
}

// Bound selects which of a partition's offsets to request. A bound that is not negative is a time in Unix milliseconds, and
// selects the first record that is not older. The offset is model.NoOffset if there is no such record.
type Bound int64

// The bounds that are not times. End and Start have their values in the protocol.
const (
	End    Bound = -1 // the high watermark
	Start  Bound = -2 // the log start offset
	Stable Bound = -3 // the last stable offset
)

// Offsets maps partitions to offsets.
type Offsets = map[model.TopicPartition]model.Offset

// Offsets requests the given bound of each partition from the source's leaders. On error, the result has the offsets
// that were received.
func (m *Mirror) Offsets(ctx context.Context, partitions []model.TopicPartition, bound Bound) (Offsets, error) {
	positions, err := m.Positions(ctx, partitions, bound)
	found := make(Offsets, len(positions))
	for p, at := range positions {
		found[p] = at.Offset
	}
	return found, err
}

// Position is an offset with the leader epoch that the source has reported for it, or model.NoLeaderEpoch.
type Position struct {
	Offset model.Offset
	Epoch  model.LeaderEpoch
}

// Positions requests the given bound of each partition, with its leader epoch, from the source's leaders. On error, the
// result has the positions that were received.
func (m *Mirror) Positions(
	ctx context.Context, partitions []model.TopicPartition, bound Bound,
) (map[model.TopicPartition]Position, error) {
	found := make(map[model.TopicPartition]Position, len(partitions))
	if len(partitions) == 0 {
		return found, nil
	}
	var failure error
	for _, shard := range m.Source.RequestSharded(ctx, listOffsets(partitions, bound)) {
		if shard.Err != nil {
			failure = shard.Err
			if r, ok := shard.Req.(*kmsg.ListOffsetsRequest); ok && len(r.Topics) > 0 && len(r.Topics[0].Partitions) > 0 {
				failure = fmt.Errorf("%s-%d: %w", r.Topics[0].Topic, r.Topics[0].Partitions[0].Partition, shard.Err)
			}
			continue
		}
		for _, t := range shard.Resp.(*kmsg.ListOffsetsResponse).Topics {
			for _, p := range t.Partitions {
				name := model.TopicPartition{Topic: t.Topic, Partition: model.Partition(p.Partition)}
				if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
					failure = fmt.Errorf("%s: %w", name, err)
				} else if p.Offset >= 0 || bound >= 0 {
					found[name] = Position{model.Offset(p.Offset), model.LeaderEpoch(p.LeaderEpoch)}
				}
			}
		}
	}
	if slices.ContainsFunc(partitions, func(p model.TopicPartition) bool { _, ok := found[p]; return !ok }) {
		return found, fmt.Errorf("ask the source for its offsets: %w",
			cmp.Or(failure, errors.New("a partition is missing in the answer")))
	}
	return found, nil
}

func listOffsets(partitions []model.TopicPartition, bound Bound) *kmsg.ListOffsetsRequest {
	const readCommitted = 1
	r := kmsg.NewPtrListOffsetsRequest()
	if bound == Stable {
		r.IsolationLevel, bound = readCommitted, End
	}
	one := kmsg.NewListOffsetsRequestTopicPartition()
	one.Timestamp = int64(bound)
	for name, indexes := range byTopic(partitions) {
		t := kmsg.ListOffsetsRequestTopic{Topic: name}
		for _, one.Partition = range indexes {
			t.Partitions = append(t.Partitions, one)
		}
		r.Topics = append(r.Topics, t)
	}
	return r
}

// byTopic groups partitions as requests do.
func byTopic(partitions []model.TopicPartition) map[string][]int32 {
	indexes := make(map[string][]int32)
	for _, p := range partitions {
		indexes[p.Topic] = append(indexes[p.Topic], int32(p.Partition))
	}
	return indexes
}

// Settings requests all settings of the given topics from the source, including defaults. Each topic appears in exactly
// one of the two results, with its settings or with an error.
// If only has names, it asks for just those settings.
func (m *Mirror) Settings(ctx context.Context, topics []string, only ...string) (map[string]Settings, map[string]error) {
	const topicsPerRequest = 500
	found := make(map[string]Settings, len(topics))
	failed := make(map[string]error)
	for names := range slices.Chunk(topics, topicsPerRequest) {
		r := kmsg.NewPtrDescribeConfigsRequest()
		for _, name := range names {
			r.Resources = append(r.Resources, kmsg.DescribeConfigsRequestResource{
				ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name, ConfigNames: only,
			})
		}
		resp, err := r.RequestWith(ctx, m)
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

// KeptSettings is Settings with the defaults that keep the most among the source's brokers, instead of those of the one that has
// answered. A copy with these settings keeps all that any partition's leader does.
func (m *Mirror) KeptSettings(ctx context.Context, topics []string, only ...string) (map[string]Settings, map[string]error) {
	found, failed := m.Settings(ctx, topics, only...)
	var inherited []defaults.Inherited
	for _, topic := range topics {
		for i, s := range found[topic] {
			if s.Source != kmsg.ConfigSourceDynamicTopicConfig {
				inherited = append(inherited, defaults.Inherited{Topic: topic, Name: s.Name, Value: &found[topic][i].Value})
			}
		}
	}
	defaults.Merge(ctx, m.Source.DiscoveredBrokers(), inherited, loss.Raise)
	return found, failed
}

// Overrides is Settings without those that the topics inherit.
func (m *Mirror) Overrides(ctx context.Context, topics []string) (map[string]map[string]string, map[string]error) {
	found, failed := m.Settings(ctx, topics)
	overrides := make(map[string]map[string]string, len(found))
	for name, all := range found {
		overrides[name] = slices.DeleteFunc(all, func(s Setting) bool { return s.Source != kmsg.ConfigSourceDynamicTopicConfig }).Values()
	}
	return overrides, failed
}

// Setting is a setting of one of the source's topics.
type Setting struct {
	Name, Value string
	// Source says whether the value is set on the topic, is set on the brokers, or is the default.
	Source kmsg.ConfigSource
}

// Settings are the effective settings of one of the source's topics.
type Settings []Setting

// Values returns the values by name.
func (all Settings) Values() map[string]string {
	values := make(map[string]string, len(all))
	for _, s := range all {
		values[s.Name] = s.Value
	}
	return values
}

// Compacts reports whether the source compacts the topic.
func (all Settings) Compacts() bool {
	return model.CleanupPolicy(all.Values()["cleanup.policy"]).Compacts()
}

func settingsOf(configs []kmsg.DescribeConfigsResponseResourceConfig) (all Settings) {
	for _, c := range configs {
		if c.Value != nil {
			all = append(all, Setting{Name: c.Name, Value: *c.Value, Source: c.Source})
		}
	}
	return all
}

// Request sends a request that not every source supports. If the source lacks the API, the error is
// kerr.UnsupportedVersion.
func (m *Mirror) Request(ctx context.Context, r kmsg.Request) (kmsg.Response, error) {
	resp, err := m.Source.Request(ctx, r)
	if err != nil {
		return nil, client.OrUnsupported(ctx, m.Source, r.Key(), err)
	}
	return resp, nil
}

// Refused reports whether an error from the source is permanent: the source does not support or allow the request, or
// the mirror's user is not authorized.
func Refused(err error) bool {
	return slices.ContainsFunc([]error{
		kerr.UnsupportedVersion, kerr.SecurityDisabled, kerr.InvalidRequest, kerr.PolicyViolation,
		kerr.ClusterAuthorizationFailed, kerr.TopicAuthorizationFailed, kerr.GroupAuthorizationFailed,
	}, func(code error) bool { return errors.Is(err, code) })
}
