package search

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/model"
)

const offsetsTopic = "__consumer_offsets"

// WholeTopic stands for a partition when Searcher.Covers is asked about a topic.
const WholeTopic model.Partition = -1

// Special timestamps and isolation levels of ListOffsets.
const (
	latest, earliest               = -1, -2
	readUncommitted, readCommitted = 0, 1
)

// Layout is the metadata of the partitions that a Searcher samples: those that it covers, and those of __consumer_offsets
// if it needs them and may read them.
type Layout struct {
	ClusterID string
	Topics    kadm.TopicDetails
	brokers   []int32
}

// Has reports whether a partition is sampled.
func (l Layout) Has(name model.TopicPartition) bool {
	_, ok := l.Topics[name.Topic].Partitions[int32(name.Partition)]
	return ok
}

// Offsets has an offset for each partition of a Layout.
type Offsets = map[model.TopicPartition]model.Offset

// FetchLayout sends its own Metadata request, because the client's cached metadata may be older than a sample.
func (s *Searcher) FetchLayout(ctx context.Context, node kmsg.Requestor) (Layout, error) {
	request, watchesOffsets := kmsg.NewPtrMetadataRequest(), s.Groups != nil && time.Now().After(s.offsetsDeniedUntil)
	for _, name := range s.Topics {
		request.Topics = append(request.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	if len(s.Topics) > 0 && watchesOffsets {
		request.Topics = append(request.Topics, kmsg.MetadataRequestTopic{Topic: new(offsetsTopic)})
	}
	answer, err := request.RequestWith(ctx, node)
	if err != nil {
		return Layout{}, Transientf("look up topics: %w", err)
	}
	l := Layout{Topics: kadm.TopicDetails{}}
	if answer.ClusterID != nil {
		l.ClusterID = *answer.ClusterID
	}
	for _, b := range answer.Brokers {
		l.brokers = append(l.brokers, b.NodeID)
	}
	for _, t := range answer.Topics {
		switch err := kerr.ErrorForCode(t.ErrorCode); {
		case t.Topic == nil, errors.Is(err, kerr.UnknownTopicOrPartition), errors.Is(err, kerr.TopicAuthorizationFailed):
		case *t.Topic == offsetsTopic && !watchesOffsets:
		case *t.Topic != offsetsTopic && (t.IsInternal || !s.covers(*t.Topic, WholeTopic)):
		case err != nil:
			return Layout{}, Transientf("topic %s: %w", *t.Topic, err)
		default:
			topic := kadm.TopicDetail{Topic: *t.Topic, ID: t.TopicID, IsInternal: t.IsInternal, Partitions: kadm.PartitionDetails{}}
			for _, p := range t.Partitions {
				if topic.Topic != offsetsTopic && !s.covers(topic.Topic, model.Partition(p.Partition)) {
					continue
				}
				topic.Partitions[p.Partition] = kadm.PartitionDetail{
					Topic: topic.Topic, Partition: p.Partition, Leader: p.Leader, LeaderEpoch: p.LeaderEpoch, Replicas: p.Replicas,
					OfflineReplicas: p.OfflineReplicas,
				}
			}
			l.Topics[topic.Topic] = topic
		}
	}
	return l, nil
}

func (s *Searcher) covers(topic string, p model.Partition) bool {
	return s.Covers == nil || s.Covers(model.TopicPartition{Topic: topic, Partition: p})
}

// CheckLeaders returns a transient error if a partition is offline.
func (l Layout) CheckLeaders() error {
	if err := client.Offline(l.Topics); err != nil {
		return TransientError{err}
	}
	return nil
}

// byLeader groups the partitions by leader, in the form of a ListOffsets request.
func (l Layout) byLeader(timestamp int64) map[int32][]kmsg.ListOffsetsRequestTopic {
	asked := map[int32][]kmsg.ListOffsetsRequestTopic{}
	for name, t := range l.Topics {
		partitions := map[int32][]kmsg.ListOffsetsRequestTopicPartition{}
		for _, p := range t.Partitions {
			one := kmsg.NewListOffsetsRequestTopicPartition()
			one.Partition, one.CurrentLeaderEpoch, one.Timestamp = p.Partition, p.LeaderEpoch, timestamp
			partitions[p.Leader] = append(partitions[p.Leader], one)
		}
		for leader, some := range partitions {
			asked[leader] = append(asked[leader], kmsg.ListOffsetsRequestTopic{Topic: name, Partitions: some})
		}
	}
	return asked
}

// askEach calls ask for all nodes concurrently, and returns the results in the order of nodes. Its errors are transient.
func askEach[T any](nodes []int32, ask func(node int32) (T, error)) ([]T, error) {
	answers, failures := make([]T, len(nodes)), make([]error, len(nodes))
	var asking sync.WaitGroup
	for i, node := range nodes {
		asking.Go(func() { answers[i], failures[i] = ask(node) })
	}
	asking.Wait()
	for i, err := range failures {
		if err != nil {
			return nil, Transientf("node %d: %w", nodes[i], err)
		}
	}
	return answers, nil
}

// listOffsets sends ListOffsets to the leaders in a layout. It fails if a leader has changed.
func (s *Searcher) listOffsets(ctx context.Context, l Layout, timestamp int64, isolation int8) (Offsets, error) {
	asked := l.byLeader(timestamp)
	answers, err := askEach(slices.Sorted(maps.Keys(asked)), func(node int32) (*kmsg.ListOffsetsResponse, error) {
		request := kmsg.NewPtrListOffsetsRequest()
		request.ReplicaID, request.IsolationLevel, request.Topics = -1, isolation, asked[node]
		return request.RequestWith(ctx, s.Cluster.Broker(node))
	})
	if err != nil {
		return nil, err
	}
	found := Offsets{}
	for _, answer := range answers {
		for _, t := range answer.Topics {
			for _, p := range t.Partitions {
				name := model.TopicPartition{Topic: t.Topic, Partition: model.Partition(p.Partition)}
				if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
					s.noteRefusal(name.Topic, err)
					return nil, Transientf("list offsets of %s: %w", name, err)
				}
				found[name] = model.Offset(p.Offset)
			}
		}
	}
	for _, t := range l.Topics {
		for p := range t.Partitions {
			name := model.TopicPartition{Topic: t.Topic, Partition: model.Partition(p)}
			if _, ok := found[name]; !ok {
				return nil, Transientf("the leader of %s leaves it out of its answer", name)
			}
		}
	}
	return found, nil
}

// StableOffsets returns the log start offsets, and the last stable offsets, which are never below them.
func (s *Searcher) StableOffsets(ctx context.Context) (starts, stable Offsets, err error) {
	if starts, err = s.listOffsets(ctx, s.Layout, earliest, readUncommitted); err != nil {
		return nil, nil, err
	}
	stable, err = s.listOffsets(ctx, s.Layout, latest, readCommitted)
	for name := range stable {
		stable[name] = max(stable[name], starts[name])
	}
	return starts, stable, err
}

// undecided returns the producers with an ongoing transaction. It returns none if the cluster does not say: the user may
// not describe the transactional ids, a node does not answer, or Kafka is older than 3.0.
func (s *Searcher) undecided(ctx context.Context) (producers []model.ProducerID) {
	const ongoing = "Ongoing"
	answers, _ := askEach(s.Layout.brokers, func(node int32) ([]kmsg.ListTransactionsResponseTransactionState, error) {
		request := kmsg.NewPtrListTransactionsRequest()
		request.StateFilters = []string{ongoing, "PrepareCommit"}
		answer, err := request.RequestWith(ctx, s.Cluster.Broker(node))
		if err != nil {
			return nil, err
		}
		return answer.TransactionStates, kerr.ErrorForCode(answer.ErrorCode)
	})
	open := map[int64]bool{}
	for _, t := range slices.Concat(answers...) {
		_, twice := open[t.ProducerID] // a deposed coordinator may still list it
		open[t.ProducerID] = t.TransactionState == ongoing && !twice
	}
	for id, ok := range open {
		if ok {
			producers = append(producers, model.ProducerID(id))
		}
	}
	return producers
}

// checkLayout fails if any leader reports other partitions or leaders than those that were sampled. A deposed leader may
// still answer, with high watermarks that no longer advance.
func (s *Searcher) checkLayout(ctx context.Context) error {
	sameLeader := func(a, b kadm.PartitionDetail) bool { return a.Leader == b.Leader && a.LeaderEpoch == b.LeaderEpoch }
	sameTopic := func(a, b kadm.TopicDetail) bool {
		return a.ID == b.ID && maps.EqualFunc(a.Partitions, b.Partitions, sameLeader)
	}
	_, err := askEach(slices.Sorted(maps.Keys(s.Layout.byLeader(latest))), func(node int32) (Layout, error) {
		now, err := s.FetchLayout(ctx, s.Cluster.Broker(node))
		if err == nil && !maps.EqualFunc(now.Topics, s.Layout.Topics, sameTopic) {
			err = errors.New("topics, partitions or their leaders keep changing")
		}
		return now, err
	})
	if err != nil {
		return fmt.Errorf("check the leaders: %w", err)
	}
	return nil
}

// noteRefusal reports whether an error says that __consumer_offsets may not be read. Layouts then omit it for a while.
func (s *Searcher) noteRefusal(topic string, err error) bool {
	refused := topic == offsetsTopic && (errors.Is(err, kerr.TopicAuthorizationFailed) || errors.Is(err, kerr.InvalidTopicException))
	if refused {
		s.offsetsDeniedUntil = time.Now().Add(refusalAgeMax)
	}
	return refused
}
