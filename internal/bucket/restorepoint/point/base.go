package point

import (
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// Base is what a restore needs of the last point that split no transaction, and of the coordinators' records since. Each
// point passes it on to the next, since that point expires, and compaction removes those records.
type Base struct {
	Key  string          `json:"key"`
	Time model.Timestamp `json:"time"`
	// Cuts has the partitions of each topic, by the text of its id.
	Cuts map[string][]BaseCut `json:"cuts"`
	// Committing has the producers whose transactions the base was committing.
	Committing []model.ProducerID `json:"committing,omitempty"`
	// Topics has the names of the topics that transactions may have written to since.
	Topics []string `json:"topics,omitempty"`
	// Untold has the coordinators of which records were compacted before a point had them.
	Untold []model.Partition `json:"untold,omitempty"`
}

// BaseCut has a partition's From and Cut in a Base.
type BaseCut struct {
	From model.Offset `json:"from,omitempty"`
	Cut  model.Offset `json:"cut,omitempty"`
	// Partial is set if the base may lack records of the transactions that it has decided.
	Partial bool `json:"partial,omitempty"`
}

// NeedsBase reports whether the point may split a transaction that an earlier point did not split.
func (p *Point) NeedsBase() bool {
	return slices.ContainsFunc(p.HeldBack, func(h HeldBack) bool { return h.Transactions && h.Since > 0 })
}

// AsBase returns the point as a base. c is the state of its coordinators.
func (p *Point) AsBase(c *Coordinators) *Base {
	b := &Base{Key: p.Key, Time: p.Time, Cuts: make(map[string][]BaseCut), Committing: c.Committing()}
	for topic, partitions := range p.Partitions {
		for _, part := range partitions {
			b.Cuts[topic.String()] = append(b.Cuts[topic.String()], BaseCut{From: part.From, Cut: part.Cut, Partial: part.Coverage != Covered})
		}
	}
	for _, h := range p.HeldBack {
		b.Cuts[h.Topic.String()][h.Partition].Partial = h.Transactions
	}
	for _, v := range c.last {
		b.addTopics(v)
	}
	return b
}

func (b *Base) addTopics(v *kmsg.TxnMetadataValue) {
	for _, t := range v.Topics {
		if i, found := slices.BinarySearch(b.Topics, t.Topic); !found {
			b.Topics = slices.Insert(b.Topics, i, t.Topic)
		}
	}
}

// Coordinators is the state of the transaction coordinators in a point.
type Coordinators struct {
	// Of has the coordinator of each producer that their log names.
	Of map[model.ProducerID]model.Partition
	// last has the last record of each transactional id.
	last map[string]*kmsg.TxnMetadataValue
}

// Committing returns the producers whose transactions are decided, and may lack commit markers.
func (c *Coordinators) Committing() (producers []model.ProducerID) {
	for _, v := range c.last {
		if v.State == kmsg.TransactionStatePrepareCommit {
			producers = append(producers, model.ProducerID(v.ProducerID))
		}
	}
	slices.Sort(producers)
	return producers
}

// Coordinators reads the whole log of a point's coordinators.
func (r LogReader) Coordinators(ctx context.Context, p *Point) (*Coordinators, error) {
	c := &Coordinators{Of: make(map[model.ProducerID]model.Partition), last: make(map[string]*kmsg.TxnMetadataValue)}
	_, err := r.replay(ctx, new(Point), p, func(coordinator model.Partition, id string, v *kmsg.TxnMetadataValue) {
		c.last[id], c.Of[model.ProducerID(v.ProducerID)] = v, coordinator
	})
	return c, err
}

// PassOnBase sets the Base of a new point that needs one, and the Producers of its HeldBack. It changes last, the point
// before. If that has lost its base, p gets none.
func (r LogReader) PassOnBase(ctx context.Context, last, p *Point) error {
	if last.NeedsBase() && last.Base == nil {
		return nil
	}
	before := make(map[partitionID]map[string][]model.ProducerID)
	for _, h := range last.HeldBack {
		before[partitionID{h.Topic, h.Partition}] = h.Producers
	}
	held, added := make(heldByName), make(heldByName)
	for i := range p.HeldBack {
		h := &p.HeldBack[i]
		name := model.TopicPartition{Topic: p.Image.Topics.ByID(h.Topic).Name, Partition: h.Partition}
		producers, known := before[partitionID{h.Topic, h.Partition}]
		held[name], h.Producers = h, producers
		if !known {
			added[name] = h
		}
	}
	base := last.Base
	if base == nil || len(added) > 0 {
		c, err := r.Coordinators(ctx, last)
		if err != nil {
			return err
		}
		if base == nil {
			base = last.AsBase(c)
		} else {
			for id, v := range c.last { // these were decided after the base, and their markers may be missing
				added.noteCommit(id, v)
			}
		}
	}
	// An id may get a new producer id, whose transactions build on those of the old one.
	producersOf := make(map[string][]model.ProducerID)
	gapped, err := r.replay(ctx, last, p, func(_ model.Partition, id string, v *kmsg.TxnMetadataValue) {
		base.addTopics(v)
		held.noteCommit(id, v)
		producersOf[id] = union(producersOf[id], model.ProducerID(v.ProducerID))
	})
	if err != nil {
		return err
	}
	for _, h := range p.HeldBack {
		for id, producers := range h.Producers {
			h.Producers[id] = union(producers, producersOf[id]...)
		}
	}
	base.Untold = union(base.Untold, gapped...)
	p.Base = base
	return nil
}

type heldByName map[model.TopicPartition]*HeldBack

// noteCommit adds the producer to the partitions of its transaction, if the record is the decision to commit that.
func (held heldByName) noteCommit(id string, v *kmsg.TxnMetadataValue) {
	if v.State != kmsg.TransactionStatePrepareCommit {
		return
	}
	for _, t := range v.Topics {
		for _, n := range t.Partitions {
			h := held[model.TopicPartition{Topic: t.Topic, Partition: model.Partition(n)}]
			if h == nil {
				continue
			}
			if h.Producers == nil {
				h.Producers = make(map[string][]model.ProducerID)
			}
			h.Producers[id] = union(h.Producers[id], model.ProducerID(v.ProducerID))
		}
	}
}

func union[T comparable](set []T, more ...T) []T {
	for _, v := range more {
		if !slices.Contains(set, v) {
			set = append(set, v)
		}
	}
	return set
}

// replay calls take with the coordinators' records that the point to has after the point from. It returns the coordinators
// that lack some.
func (r LogReader) replay(
	ctx context.Context, from, to *Point, take func(coordinator model.Partition, id string, v *kmsg.TxnMetadataValue),
) (gapped []model.Partition, _ error) {
	topic := to.Image.Topics.ByName(TransactionTopic)
	if topic == nil {
		return nil, nil
	}
	starts, missing := make(Starts), make(map[model.Partition]int64)
	for n, part := range to.Partitions[topic.ID] {
		var start model.Offset
		if then := from.Partitions[topic.ID]; n < len(then) {
			start = then[n].Uploaded()
		}
		starts.Set(topic.ID, model.Partition(n), start)
		missing[model.Partition(n)] = int64(part.Uploaded() - start)
	}
	err := r.Read(ctx, to, starts, func(_ model.TopicID, n model.Partition, b record.Batch) error {
		missing[n] -= int64(b.Count())
		return EachRecord(b, func(r record.Record) {
			var k kmsg.TxnMetadataKey
			var v kmsg.TxnMetadataValue
			if k.ReadFrom(r.Key) == nil && k.Version == 0 && v.ReadFrom(r.Value) == nil { // an id expires only between transactions
				take(n, k.TransactionalID, &v)
			}
		})
	})
	maps.DeleteFunc(missing, func(_ model.Partition, count int64) bool { return count <= 0 })
	return slices.Sorted(maps.Keys(missing)), err
}
