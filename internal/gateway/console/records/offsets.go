package records

import (
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/gateway/console/endpoint"
)

// Special timestamps of ListOffsets.
const (
	latest       = -1
	earliest     = -2
	maxTimestamp = -3 // KIP-734
)

// lookupTimeout is how long a node may take for a request that it answers from memory.
const lookupTimeout = 2 * time.Second

type listed = kmsg.ListOffsetsResponseTopicPartition

// measure fetches the start and end offsets of the logs.
func (s *source) measure(ctx context.Context) {
	starts, ends := s.list(ctx, earliest, true), s.list(ctx, latest, true)
	var watermarks map[int32]listed
	if !s.Uncommitted {
		// Fetch the high watermark before the last stable offset, or new records would seem to be withheld.
		watermarks, ends = ends, s.list(ctx, latest, false)
	}
	for i := range s.logs {
		if l := &s.logs[i]; !l.unavailable {
			l.start = starts[l.partition].Offset
			l.end = max(l.start, ends[l.partition].Offset)
			l.withheld = max(0, watermarks[l.partition].Offset-l.end)
		}
	}
}

// offsetOf returns the offset that a lookup by timestamp has found, or the log's end if no record is that late.
func (l log) offsetOf(found map[int32]listed) int64 {
	if at, ok := found[l.partition]; ok && at.Offset >= 0 {
		return min(max(at.Offset, l.start), l.end)
	}
	return l.end
}

// list sends ListOffsets for a timestamp to all leaders. Unlike package position it neither waits for an election nor
// fails: a partition without an answer is marked unavailable, and the others are shown. If a leader cannot read what a
// lookup by time needs, it sets searchErr.
func (s *source) list(ctx context.Context, timestamp int64, uncommitted bool) map[int32]listed {
	wait := retryTimeout // a lookup by timestamp reads the disk
	byTime := timestamp != latest && timestamp != earliest
	if !byTime {
		wait = lookupTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	asked := map[int32][]kmsg.ListOffsetsRequestTopicPartition{}
	for _, l := range s.available() {
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.Partition, p.Timestamp = l.partition, timestamp
		asked[l.leader] = append(asked[l.leader], p)
	}
	var asking sync.WaitGroup
	answers := make(chan []listed, len(asked))
	for leader, partitions := range asked {
		request := kmsg.NewPtrListOffsetsRequest()
		request.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: s.topic.Topic, Partitions: partitions}}
		request.TimeoutMillis = int32((wait - time.Second).Milliseconds()) // so that the leader reports a store that hangs
		if !uncommitted {
			request.IsolationLevel = 1
		}
		asking.Go(func() {
			if answer, err := request.RequestWith(ctx, s.Cluster.Broker(leader)); err == nil && len(answer.Topics) == 1 {
				answers <- answer.Topics[0].Partitions
			}
		})
	}
	asking.Wait()
	close(answers)
	found := map[int32]listed{}
	for partitions := range answers {
		for _, p := range partitions {
			found[p.Partition] = p
		}
	}
	for i, l := range s.logs {
		p, ok := found[l.partition]
		if byTime && (p.ErrorCode == kerr.KafkaStorageError.Code || p.ErrorCode == kerr.RequestTimedOut.Code) {
			s.searchErr = endpoint.Unavailable("Partition %d cannot be searched by time: the object store, or its leader's disk, fails "+
				"or has lost records. See the cluster's health, or read from an offset.", l.partition)
			delete(found, l.partition)
		} else if !ok || p.ErrorCode != 0 {
			s.logs[i] = log{partition: l.partition, unavailable: true}
		}
	}
	return found
}
