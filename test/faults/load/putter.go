//go:build linux

package load

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/test/faults/history"

	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	// putEvery is the pause between two batches or transactions, and putRecords how many records each has.
	putEvery, putRecords = 50 * time.Millisecond, 10
	// putMax is how long a batch or transaction may take before its client is closed. It is also the transaction timeout.
	putMax = 8 * time.Second
	// lookEvery is the number of batches between two checks for new partitions.
	lookEvery = 20
	// keysInUse is how many keys of a partition are written at a time. After every keyWrites records a new key is added and
	// the oldest is retired, so that no later tombstone can hide that a replica has missed one.
	keysInUse, keyWrites = 100, 8
)

// putter produces to the operated topics. A plain one sends batches to history.Trimmed. A transactional one writes and
// deletes keys of history.Keyed, adds a record for history.Trimmed, and aborts one transaction in four.
type putter struct {
	o             Options
	name          string
	transactional bool
	rng           *rand.Rand
	sequence      int64
}

func newPutter(o Options, name string, transactional bool) *putter {
	return &putter{o: o, name: name, transactional: transactional, rng: rand.New(rand.NewPCG(o.Seed, uint64(len(name))))}
}

// run writes until ctx ends, with a new client after each failure.
func (p *putter) run(ctx context.Context) error {
	opts := []kgo.Opt{
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(5 * time.Millisecond), kgo.ProduceRequestTimeout(requestMax),
	}
	if p.transactional {
		opts = append(opts, kgo.TransactionalID("putter"), kgo.TransactionTimeout(putMax))
	}
	for ctx.Err() == nil {
		client, err := p.o.client(opts...)
		if err != nil {
			return err
		}
		p.use(ctx, client)
		_ = retry.Sleep(ctx, putEvery)
	}
	return nil
}

// use writes until something fails, a topic gets another partition, or ctx ends. It closes the client.
func (p *putter) use(ctx context.Context, client *kgo.Client) {
	giveUp := sync.OnceFunc(client.Close)
	defer giveUp()
	sizes, ok := operatedSizes(ctx, client)
	for n := 1; ok && ctx.Err() == nil; n++ {
		// Only closing the client fails records that have been sent.
		late := time.AfterFunc(putMax, giveUp)
		ok = p.put(client, sizes)
		late.Stop()
		_ = retry.Sleep(ctx, putEvery)
		if ok && n%lookEvery == 0 {
			now, known := operatedSizes(ctx, client)
			ok = !known || now == sizes
		}
	}
}

// sizes are the numbers of the operated topics' partitions.
type sizes struct{ trimmed, keyed int32 }

func operatedSizes(ctx context.Context, client *kgo.Client) (sizes, bool) {
	ctx, cancel := context.WithTimeout(ctx, requestMax)
	defer cancel()
	topics, err := kadm.NewClient(client).ListTopics(ctx, history.Operated()...)
	s := sizes{trimmed: int32(len(topics[history.Trimmed].Partitions)), keyed: int32(len(topics[history.Keyed].Partitions))}
	return s, err == nil && s.trimmed > 0 && s.keyed > 0
}

// put writes one batch or transaction, and reports whether the client can go on.
func (p *putter) put(client *kgo.Client, s sizes) bool {
	if p.transactional && client.BeginTransaction() != nil {
		return false
	}
	ops := p.next(s)
	var sent sync.WaitGroup
	for i := range ops {
		op := &ops[i]
		sent.Add(1)
		client.Produce(context.Background(), recordOf(op), func(r *kgo.Record, err error) {
			defer sent.Done()
			if err != nil {
				op.Note = err.Error()
				return
			}
			op.Offset, op.Outcome = r.Offset, history.Acked
		})
	}
	sent.Wait()
	ok := true
	for i := range ops {
		ok = ok && ops[i].Outcome == history.Acked
	}
	if p.transactional {
		ok = p.end(client, ops, ok)
	}
	for _, op := range ops {
		op.Ended = history.Now()
		p.o.History.Add(op)
	}
	return ok
}

// end ends the transaction, and gives its records its outcome. One with a record that has failed is left
// to the next client, which aborts it.
func (p *putter) end(client *kgo.Client, ops []history.Op, written bool) (ok bool) {
	outcome, commit := history.Aborted, written && p.rng.IntN(4) > 0
	ok = written && client.EndTransaction(context.Background(), kgo.TransactionEndTry(commit)) == nil
	switch {
	case commit && ok:
		outcome = history.Acked
	case commit:
		outcome = history.Unknown
	}
	for i := range ops {
		ops[i].Outcome = outcome
	}
	return ok
}

// next chooses the records of a batch or a transaction.
func (p *putter) next(s sizes) []history.Op {
	ops := make([]history.Op, putRecords)
	partition := p.rng.Int32N(s.trimmed)
	for i := range ops {
		p.sequence++
		op := &ops[i]
		*op = history.Op{
			Began: history.Now(), Client: p.name, Kind: history.Put, Topic: history.Trimmed, Partition: partition,
			Sequence: p.sequence, Offset: history.NoOffset, Outcome: history.Unknown,
		}
		if p.transactional && i > 0 {
			op.Topic, op.Partition, op.Tombstone = history.Keyed, p.rng.Int32N(s.keyed), p.rng.IntN(3) == 0
			op.Key = fmt.Sprint("key-", p.sequence/keyWrites+p.rng.Int64N(keysInUse))
		}
		op.Value = value(p.name, op.Partition, op.Sequence)
		if op.Key == "" {
			op.Key = op.Value
		}
	}
	return ops
}

func recordOf(op *history.Op) *kgo.Record {
	r := &kgo.Record{Topic: op.Topic, Partition: op.Partition, Key: []byte(op.Key)}
	if op.Tombstone {
		r.Headers = []kgo.RecordHeader{{Key: tombstoneHeader, Value: []byte(op.Value)}}
	} else {
		r.Value = payload(op.Value, op.Sequence)
	}
	return r
}
