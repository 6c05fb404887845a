package copyback

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client/scan"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

const (
	// batchBytesMax is half of Kafka's default limit. A larger record is a batch by itself.
	batchBytesMax = 512 << 10
	// runsMax keeps an entry of the journal small.
	runsMax = 2000
	// queuedBytesMax bounds the records in memory. Each takes recordMemory besides its bytes.
	queuedBytesMax = 64 << 20
	recordMemory   = 256
	// caughtUp is how short a pass has to be for the writers to wait for the next.
	caughtUp = 500 * time.Millisecond
)

// batch is records on their way to Kafka.
type batch struct {
	codec   record.Codec
	records []*kgo.Record
	runs    []run // their offsets in Kafka count from 0
	bytes   int
}

// Result says how a topic's records have arrived.
type Result struct {
	Topic string `json:"topic"`
	// Records counts those of earlier runs too.
	Records     int64 `json:"records"`
	SameOffsets bool  `json:"same_offsets"`
}

// CatchUp copies while clients still write to chronik. It returns when little is left, or the rest no longer shrinks.
func (c *Copier) CatchUp(ctx context.Context) error {
	if err := c.prepare(ctx); err != nil {
		return err
	}
	for before := time.Duration(1<<63 - 1); ; {
		began := time.Now()
		if err := c.pass(ctx); err != nil {
			return err
		}
		took := time.Since(began)
		if took < caughtUp || took > before*9/10 {
			return nil
		}
		before = took
	}
}

// Finish copies the rest, after CatchUp. The topics must take no more writes, and have no open transactions.
func (c *Copier) Finish(ctx context.Context) ([]Result, error) {
	if err := c.drain(ctx); err != nil {
		return nil, err
	}
	results := []Result{}
	for _, t := range c.plan.Topics {
		r := Result{Topic: t.Topic, SameOffsets: true}
		for index := range t.Partitions {
			m := &c.partitions[partitionKey{t.Topic, index}].offsets
			r.SameOffsets = r.SameOffsets && !m.shifted()
			for _, run := range m.runs {
				r.Records += run.Count
			}
		}
		results = append(results, r)
	}
	return results, nil
}

func (c *Copier) drain(ctx context.Context) error {
	if err := c.pass(ctx); err != nil {
		return err
	}
	ends, err := ListOffsets(ctx, c.from.ListEndOffsets, c.topicNames()...)
	if err != nil {
		return err
	}
	for _, t := range c.plan.Topics {
		if len(ends[t.Topic]) != int(t.Partitions) {
			return fmt.Errorf("topic %s has got new partitions", t.Topic)
		}
	}
	targets := map[*partition]int64{}
	for _, p := range c.partitions {
		targets[p] = p.read
		if ends[p.topic][p.index].Offset > p.read {
			return fmt.Errorf("%s has grown, or has an open transaction", p)
		}
	}
	if err := c.fill(ctx, targets); err != nil {
		return err
	}
	all := slices.Collect(maps.Values(c.partitions))
	if err := c.refreshEnds(ctx, all); err != nil {
		return err
	}
	var entries []entry
	for _, p := range all {
		if p.doubt != nil { // chronik has deleted its records meanwhile
			entries, p.doubt = append(entries, entry{Topic: p.topic, Partition: p.index, Step: &step{After: p.doubt.After}}), nil
		}
		p.finished = p.final != nil && p.final.From == p.read
		if !p.finished {
			p.final = &run{From: p.read, To: p.end}
			entries = append(entries, entry{Topic: p.topic, Partition: p.index, End: p.final})
		}
	}
	return c.record(ctx, entries...)
}

// pass copies all up to the last stable offsets that chronik has now.
func (c *Copier) pass(ctx context.Context) error {
	ends, err := ListOffsets(ctx, c.from.ListCommittedOffsets, c.topicNames()...)
	if err != nil {
		return err
	}
	var total int64
	for {
		ranges, left := c.unread(ends)
		total = max(total, left)
		c.Progress("Offsets copied", total-left, total)
		if left == 0 {
			return nil
		}
		if err := c.read(ctx, ranges); err != nil {
			return err
		}
		for due := c.due(); len(due) > 0; due = c.due() {
			if err := c.send(ctx, due); err != nil {
				return err
			}
			for _, p := range due {
				left -= int64(len(p.queue[0].records))
				p.queue[0], p.queue = nil, p.queue[1:]
			}
			c.Progress("Offsets copied", total-left, total)
		}
	}
}

func (c *Copier) unread(ends kadm.ListedOffsets) (ranges []scan.Range, offsets int64) {
	for _, p := range c.partitions {
		if end := ends[p.topic][p.index].Offset; end > p.read {
			ranges, offsets = append(ranges, scan.Range{Topic: p.topic, Partition: p.index, From: p.read, To: end}), offsets+end-p.read
		}
	}
	return ranges, offsets
}

// due returns the partitions that have a batch to send.
func (c *Copier) due() (due []*partition) {
	for _, p := range c.partitions {
		if len(p.queue) > 0 {
			due = append(due, p)
		}
	}
	return due
}

// read queues committed records, up to queuedBytesMax.
func (c *Copier) read(ctx context.Context, ranges []scan.Range) error {
	queued, full := 0, errors.New("enough is queued")
	reader := scan.Reader{Cluster: c.from, RetryTimeout: retryTimeout}
	err := reader.Read(ctx, ranges, scan.Visitor{
		Record: func(_ *kgo.FetchPartition, r *kgo.Record) error {
			queued += c.partitions[partitionKey{r.Topic, r.Partition}].enqueue(r)
			if queued > queuedBytesMax {
				return full
			}
			return nil
		},
		Step: func(s scan.Step) error {
			c.partitions[partitionKey{s.Topic, s.Partition}].read = s.To
			return nil
		},
	})
	if errors.Is(err, full) {
		return nil
	}
	return err
}

// enqueue adds a copy of a record to the last batch, or to a new one. It returns the memory that this takes.
func (p *partition) enqueue(r *kgo.Record) (bytes int) {
	const recordOverhead, headerOverhead = 32, 10 // the most that their numbers take in a batch
	kept := &kgo.Record{Timestamp: r.Timestamp, Key: slices.Clone(r.Key), Value: slices.Clone(r.Value)}
	size := recordOverhead + len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		kept.Headers, size = append(kept.Headers, kgo.RecordHeader{Key: h.Key, Value: slices.Clone(h.Value)}), size+headerOverhead+len(h.Key)+len(h.Value)
	}
	if len(p.queue) == 0 || !p.takes(p.queue[len(p.queue)-1], r.Offset, size) {
		p.queue = append(p.queue, &batch{codec: record.Codec(r.Attrs.CompressionType()), bytes: record.HeaderSize})
	}
	b := p.queue[len(p.queue)-1]
	b.runs = appendRun(b.runs, run{From: r.Offset, To: int64(len(b.records)), Count: 1})
	b.records, b.bytes, p.read = append(b.records, kept), b.bytes+size, r.Offset+1
	return size + recordMemory
}

// takes reports whether a record may join a batch. A batch that is sent again must end where it did.
func (p *partition) takes(b *batch, offset int64, size int) bool {
	last := b.runs[len(b.runs)-1]
	if p.doubt != nil && b == p.queue[0] {
		sent := p.doubt.Runs[len(p.doubt.Runs)-1]
		return offset < sent.From+sent.Count
	}
	return b.bytes+size <= p.batchBytesMax && (offset == last.From+last.Count || !p.fills && len(b.runs) < runsMax)
}

// encode returns a batch in Kafka's format.
func (b *batch) encode(by producer) record.Batch {
	builder := record.NewBuilder(record.BuildOptions{Codec: b.codec, LeaderEpoch: model.NoLeaderEpoch, Producer: &record.Producer{
		ID: model.ProducerID(by.ID), Epoch: model.ProducerEpoch(by.Epoch), BaseSequence: model.Sequence(by.Sequence),
	}})
	var headers []record.Header
	for _, r := range b.records {
		headers = headers[:0]
		for _, h := range r.Headers {
			headers = append(headers, record.Header(h))
		}
		builder.Append(model.Timestamp(r.Timestamp.UnixMilli()), r.Key, r.Value, headers...)
	}
	return builder.Build()
}
