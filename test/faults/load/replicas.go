//go:build linux

package load

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/test/faults/history"

	"github.com/chronik/chronik/internal/platform/retry"
)

// replicaFetchBytes bounds one fetch response.
const replicaFetchBytes = 4 << 20

// ReadReplica reads a topic up to ends from one node, leader or follower (KIP-392). It records the result as another
// consumer's, so the checker compares it with the final read.
func ReadReplica(ctx context.Context, o Options, node int, ends Ends) error {
	client, err := o.client()
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, finalMax)
	defer cancel()
	name := fmt.Sprint("replica-", node)
	for partition, end := range ends {
		for offset := int64(0); offset < end; {
			began := history.Now()
			p, err := o.fetchFrom(ctx, client.Broker(node), partition, offset)
			switch {
			case ctx.Err() != nil, err != nil && !kerr.IsRetriable(err):
				return fmt.Errorf("node %d: read %s-%d at %d of %d: %w", node, o.Topic, partition, offset, end, errors.Join(ctx.Err(), err))
			case p.next == offset: // its high watermark or its lease is not there yet
				_ = retry.Sleep(ctx, 100*time.Millisecond)
			default:
				o.History.Add(history.Op{Began: began, Ended: history.Now(), Client: name, Kind: history.Read,
					Topic: o.label(), Partition: partition, Records: p.records})
				offset = p.next
			}
		}
	}
	return nil
}

// ReadMirror is ReadReplica for the only node of a cluster that mirrors the topic. It reads up to the source's ends.
func ReadMirror(ctx context.Context, o Options, address string, node int) error {
	source, err := o.client()
	if err != nil {
		return err
	}
	defer source.Close()
	ends, err := endsOf(ctx, source, o)
	if err != nil {
		return err
	}
	o.Bootstrap = []string{address}
	return ReadReplica(ctx, o, node, ends)
}

// fetchFrom sends one fetch to one node.
func (o Options) fetchFrom(ctx context.Context, broker *kgo.Broker, partition int32, offset int64) (fetched, error) {
	r := kmsg.NewPtrFetchRequest()
	r.MaxWaitMillis, r.MinBytes, r.MaxBytes, r.Rack, r.SessionEpoch = 0, 1, replicaFetchBytes, "any", -1
	t, p := kmsg.NewFetchRequestTopic(), kmsg.NewFetchRequestTopicPartition()
	opts := kgo.ProcessFetchPartitionOpts{Topic: o.Topic, Partition: partition, Offset: offset}
	if o.committed {
		r.IsolationLevel, opts.IsolationLevel = 1, kgo.ReadCommitted()
	}
	t.Topic, p.Partition, p.FetchOffset, p.PartitionMaxBytes = o.Topic, partition, offset, replicaFetchBytes
	t.Partitions = append(t.Partitions, p)
	r.Topics = append(r.Topics, t)
	answer, err := broker.RetriableRequest(ctx, versioned{r, lastFetchByName})
	if err != nil {
		return fetched{}, err
	}
	response, ok := answer.(*kmsg.FetchResponse)
	if !ok {
		return fetched{}, fmt.Errorf("%T answers a fetch", answer)
	}
	if err := kerr.ErrorForCode(response.ErrorCode); err != nil {
		return fetched{}, err
	}
	if len(response.Topics) != 1 || len(response.Topics[0].Partitions) != 1 {
		return fetched{}, errors.New("one partition was asked for, and not one answered")
	}
	got, next := kgo.ProcessFetchPartition(opts, &response.Topics[0].Partitions[0], kgo.DefaultDecompressor(), nil)
	result := fetched{next: next}
	for _, record := range got.Records {
		result.records = append(result.records, history.Record{Offset: record.Offset, Value: valueOf(record)})
	}
	return result, got.Err
}

// Versions of Fetch: kafka-go's, and the last that addresses topics by name.
const kafkaGosFetch, lastFetchByName = 10, 12

// versioned limits a fetch to a version.
type versioned struct {
	*kmsg.FetchRequest
	max int16
}

// MaxVersion implements kmsg.Request.
func (v versioned) MaxVersion() int16 { return v.max }
