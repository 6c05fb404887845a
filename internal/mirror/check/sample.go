package check

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// The limits of the load that a check puts on the source.
const (
	// firstReadMax bounds the reading of each partition's first batch.
	firstReadMax = 20 * time.Second
	// The rate is measured for rateReadMax, or until rateBytesMax are read.
	rateReadMax  = 2 * time.Second
	rateBytesMax = 256 << 20
	// The limits of one Fetch.
	fetchBytes, fetchPartitions = 8 << 20, 256
	firstBytes, partitionBytes  = 64 << 10, 1 << 20
)

// sample is what has been read of a partition, from its start.
type sample struct {
	// asked is set once the source has given records, an error, or the answer that there are none.
	asked bool
	err   error
	// old is set if there is a message in format v0 or v1.
	old bool
	// The first offsets of the partition take size bytes.
	offsets, size int64
}

// take adds what a Fetch has returned. All formats begin with an offset, a length and, at the same place, their number.
func (p *partition) take(batches []byte) {
	const magicAt, lengthAt, prefixBytes = 16, 8, 12
	for len(batches) > magicAt {
		size := prefixBytes + int64(binary.BigEndian.Uint32(batches[lengthAt:]))
		if size <= magicAt || size > int64(len(batches)) {
			return
		}
		last := model.Offset(binary.BigEndian.Uint64(batches))
		if batches[magicAt] < 2 {
			p.old = true
		} else if size >= record.HeaderSize {
			last = record.Batch(batches).LastOffset()
		}
		p.asked, p.offsets, p.size = true, max(p.offsets, int64(last+1-p.start)), p.size+size
		batches = batches[size:]
	}
}

// readSamples reads the first batch of each partition, for rights and formats, and then reads on to measure the rate.
func (c *checker) readSamples(ctx context.Context) {
	all := slices.DeleteFunc(c.partitions(), func(p *partition) bool { return p.leader < 0 || p.start < 0 })
	// If time runs out, each topic has had its turn.
	slices.SortStableFunc(all, func(a, b *partition) int { return cmp.Compare(a.Partition, b.Partition) })
	began := time.Now()
	read := c.read(ctx, all, firstReadMax, firstBytes, func(p *partition, _ int64) bool { return !p.asked })
	again := time.Now()
	more := c.read(ctx, all, rateReadMax, partitionBytes, func(p *partition, read int64) bool {
		return read < rateBytesMax && p.err == nil && p.offsets < int64(p.end-p.start)
	})
	if more > read { // the first requests were small, and have opened the connections
		read, began = more, again
	}
	c.result.ReadRate = int64(float64(read) / max(time.Since(began), time.Microsecond).Seconds())
	for _, p := range all {
		switch {
		case p.old:
			c.add(mirrorjob.Warning, ofFormat, "Topics have records in message format v0 or v1. They are converted, and keep their offsets", "", p.Topic)
		case p.size > 0, c.failed(p.err, need{"records", "READ on the topics", mirrorjob.Problem, "they are not copied"}, p.Topic):
		case !p.asked:
			c.add(mirrorjob.Warning, ofFormat, fmt.Sprintf("Some partitions were not read within %s, so their format is not known", firstReadMax),
				"check fewer topics at a time", p.Topic)
		}
	}
}

// read fetches from all leaders at once, for as long as it wants a partition, and returns the number of bytes.
func (c *checker) read(ctx context.Context, all []*partition, limit time.Duration, each int32, wants func(p *partition, read int64) bool) int64 {
	byLeader := map[int32][]*partition{}
	for _, p := range all {
		byLeader[p.leader] = append(byLeader[p.leader], p)
	}
	var read atomic.Int64
	var reading sync.WaitGroup
	until := time.Now().Add(limit)
	for leader, todo := range byLeader {
		reading.Go(func() {
			for ctx.Err() == nil && time.Now().Before(until) {
				todo = slices.DeleteFunc(todo, func(p *partition) bool { return !wants(p, read.Load()) })
				if len(todo) == 0 {
					return
				}
				some := todo[:min(len(todo), fetchPartitions)]
				first, had := some[0], some[0].offsets
				read.Add(c.fetch(ctx, leader, some, each))
				if first.offsets == had { // a broker gives the first partition a batch of any size, if it has one
					first.asked, todo = true, todo[1:]
				}
			}
		})
	}
	reading.Wait()
	return read.Load()
}

// fetchByName is a Fetch of a version that names topics, since not every source has their ids.
type fetchByName struct{ *kmsg.FetchRequest }

func (fetchByName) MaxVersion() int16 { return 12 }

// fetch continues the samples of partitions with one request, and returns the number of bytes.
func (c *checker) fetch(ctx context.Context, leader int32, partitions []*partition, each int32) (bytes int64) {
	r, byName, index := kmsg.NewPtrFetchRequest(), map[model.TopicPartition]*partition{}, map[string]int{}
	r.MaxBytes, r.SessionEpoch = fetchBytes, -1
	for _, p := range partitions {
		i, ok := index[p.Topic]
		if !ok {
			i, index[p.Topic] = len(r.Topics), len(r.Topics)
			r.Topics = append(r.Topics, kmsg.FetchRequestTopic{Topic: p.Topic})
		}
		one := kmsg.NewFetchRequestTopicPartition()
		one.Partition, one.FetchOffset, one.PartitionMaxBytes = int32(p.Partition), int64(p.start)+p.offsets, each
		r.Topics[i].Partitions, byName[p.TopicPartition] = append(r.Topics[i].Partitions, one), p
		if p.start < p.end { // records in a source's object store take a while
			r.MinBytes, r.MaxWaitMillis = 1, 500
		}
	}
	answer, err := c.Source.Broker(int(leader)).RetriableRequest(ctx, fetchByName{r})
	resp, ok := answer.(*kmsg.FetchResponse)
	if err == nil && ok {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil || !ok {
		for _, p := range partitions {
			p.asked, p.err = true, err
		}
		return 0
	}
	for _, t := range resp.Topics {
		for _, one := range t.Partitions {
			if p := byName[model.TopicPartition{Topic: t.Topic, Partition: model.Partition(one.Partition)}]; p != nil {
				p.err = kerr.ErrorForCode(one.ErrorCode)
				p.asked = p.asked || p.err != nil || p.start == p.end
				p.take(one.RecordBatches)
				bytes += int64(len(one.RecordBatches))
			}
		}
	}
	return bytes
}
