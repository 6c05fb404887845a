package load

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/tools/bench/measure"
	"github.com/chronik/chronik/internal/tools/bench/payload"
)

// consumer reads some partitions, without a group.
type consumer struct {
	*timekeeper
	client   *kgo.Client
	recorder *measure.Recorder
	run      uint64 // if stamped is set, records with this run id have their latency measured
	stamped  bool
	ends     map[int32]int64 // exclusive offsets at which to stop; if nil, it never stops
	own      atomic.Int64    // the number of this run's records that it has read
	limit    *rateLimit      // shared by all consumers
}

// rateLimit limits the combined rate of consumers.
type rateLimit struct {
	rate float64 // records per second; 0 means unlimited
	read atomic.Int64
}

// until counts more records, and returns the time since the run began at which the rate allows them.
func (p *rateLimit) until(records int) time.Duration {
	if p.rate == 0 {
		return 0
	}
	return time.Duration(float64(p.read.Add(int64(records))) / p.rate * float64(time.Second))
}

// read reads until all ends have been reached, or ctx ends.
func (r *consumer) read(ctx context.Context) {
	for ctx.Err() == nil && (r.ends == nil || len(r.ends) > 0) {
		fetches := r.client.PollFetches(ctx)
		now := r.now()
		for _, e := range fetches.Errors() {
			if ctx.Err() == nil && !errors.Is(e.Err, context.Canceled) {
				r.recorder.Failed(now, now, errorKind(e.Err))
				r.backOff(ctx)
			}
		}
		fetches.EachPartition(func(p kgo.FetchTopicPartition) { r.count(p, now) })
		if ahead := r.limit.until(fetches.NumRecords()) - r.now(); ahead > 0 {
			_ = retry.Sleep(ctx, ahead)
		}
	}
}

// count records one partition of a fetch that arrived at now.
func (r *consumer) count(p kgo.FetchTopicPartition, now time.Duration) {
	end, unfinished := r.ends[p.Partition]
	if len(p.Records) == 0 || r.ends != nil && !unfinished {
		return
	}
	if r.stamped {
		r.latencies(p.Records, now)
	} else {
		records, bytes := 0, 0
		for _, record := range p.Records {
			if !record.Attrs.IsControl() {
				records, bytes = records+1, bytes+len(record.Key)+len(record.Value)
			}
		}
		r.recorder.Read(now, records, bytes)
	}
	if unfinished && p.Records[len(p.Records)-1].Offset+1 >= end {
		delete(r.ends, p.Partition)
	}
}

// latencies counts the run's own records, each with its latency.
func (r *consumer) latencies(records []*kgo.Record, now time.Duration) {
	own := int64(0)
	for _, record := range records {
		stamp, ok := payload.ReadStamp(record.Value)
		if !ok || stamp.Run != r.run {
			continue
		}
		r.recorder.Done(time.Duration(stamp.Due), now, len(record.Key)+len(record.Value))
		own++
	}
	r.own.Add(own)
}
