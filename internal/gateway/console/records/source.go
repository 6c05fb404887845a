package records

import (
	"context"
	"errors"
	"net/url"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client/scan"
	"github.com/chronik/chronik/internal/gateway/console/endpoint"
)

const (
	// batchBytesMax bounds a decompressed batch. Producers' defaults make batches of 1 MiB at most.
	batchBytesMax = 16 << 20
	// smallFetchBytes is the fetch size for a partition of which only a few records are wanted.
	smallFetchBytes = 32 << 10
	// retryTimeout is how long a read waits for a new leader.
	retryTimeout = 10 * time.Second
)

// source is the partitions that a request reads, as they were when it began.
type source struct {
	scan.Reader
	query url.Values
	topic kadm.TopicDetail
	logs  []log // in the order of their partitions

	decoder   *decoder
	searchErr error // why a lookup by time has failed

	deleted, oversized int64 // offsets that had to be skipped
	undecoded          int64 // records whose fields a search could not compare
}

// log is the offsets [start, end) of a partition that the request may read.
type log struct {
	partition, leader int32
	start, end        int64
	withheld          int64 // the offsets between the last stable offset (end) and the high watermark
	unavailable       bool  // then the offsets are 0
}

// gaps describes what a response does not cover.
type gaps struct {
	Unavailable []int32 `json:"unavailable"` // partitions
	Withheld    int64   `json:"withheld"`
	Deleted     int64   `json:"deleted"`
	Oversized   int64   `json:"oversized"`
}

// open creates the source for the query parameters topic, partition and uncommitted.
func (s *service) open(ctx context.Context, c endpoint.Call) (*source, error) {
	only, err := number(c.Query, "partition")
	if err != nil {
		return nil, err
	}
	topic, err := findTopic(ctx, c, c.Query.Get("topic"), only)
	if err != nil {
		return nil, err
	}
	from := &source{query: c.Query, topic: topic,
		Cluster: c.Cluster, Uncommitted: c.Query.Get("uncommitted") == "1", BytesPerSecond: scan.MiBPerSecond << 20,
		RetryTimeout: retryTimeout,
		Known:        kadm.TopicDetails{topic.Topic: topic}, BatchBytesMax: batchBytesMax}
	from.Share(&s.budget)
	from.Reserve = func(bytes int) error { return c.Memory.Set(ctx, from, bytes) }
	for _, p := range topic.Partitions.Sorted() {
		if only == absent || only == int64(p.Partition) {
			from.logs = append(from.logs, log{partition: p.Partition, leader: p.Leader, unavailable: p.Leader < 0})
		}
	}
	from.measure(ctx)
	return from, ctx.Err()
}

// findTopic returns the id and the leaders of a topic, and checks that it has the partition, unless that is absent. It
// asks the console's own node, because any other may hang.
func findTopic(ctx context.Context, c endpoint.Call, name string, partition int64) (kadm.TopicDetail, error) {
	topic := kadm.TopicDetail{Topic: name, Partitions: kadm.PartitionDetails{}}
	if name == "" {
		return topic, endpoint.Invalid("Name a topic.")
	}
	request := kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &name}}}
	answer, err := request.RequestWith(ctx, c.Cluster.Broker(c.Node))
	if err != nil {
		return topic, err
	}
	for _, t := range answer.Topics {
		topic.ID, err = t.TopicID, kerr.ErrorForCode(t.ErrorCode)
		for _, p := range t.Partitions {
			topic.Partitions[p.Partition] = kadm.PartitionDetail{Partition: p.Partition, Leader: p.Leader}
		}
	}
	switch n := int64(len(topic.Partitions)); {
	case errors.Is(err, kerr.UnknownTopicOrPartition):
		err = endpoint.NotFound("There is no topic %q.", name)
	case err == nil && (partition < absent || partition >= n):
		err = endpoint.NotFound("The topic has no partition %d. It has 0 to %d.", partition, n-1)
	}
	return topic, err
}

func (s *source) rangeOf(partition int32, from, to int64) scan.Range {
	return scan.Range{Topic: s.topic.Topic, Partition: partition, From: min(from, to), To: to}
}

// read is like Read, and also counts the offsets that are skipped as deleted or oversized.
func (s *source) read(ctx context.Context, ranges []scan.Range, v scan.Visitor) error {
	step := v.Step
	v.Oversized = func(r scan.Range) { s.oversized += r.To - r.From }
	v.Step = func(passed scan.Step) error {
		if passed.Deleted {
			s.deleted += passed.To - passed.From
		}
		if step == nil {
			return nil
		}
		return step(passed)
	}
	err := s.Read(ctx, ranges, v)
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		return endpoint.Forbidden("You may not read this topic. Ask an administrator for an ACL that allows Read on it.")
	}
	return err
}

func (s *source) gaps() gaps {
	g := gaps{Unavailable: []int32{}, Deleted: s.deleted, Oversized: s.oversized}
	for _, l := range s.logs {
		g.Withheld += l.withheld
		if l.unavailable {
			g.Unavailable = append(g.Unavailable, l.partition)
		}
	}
	return g
}

// available returns the logs whose leaders have answered every request so far.
func (s *source) available() []log {
	return slices.DeleteFunc(slices.Clone(s.logs), func(l log) bool { return l.unavailable })
}
