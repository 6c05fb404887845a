package verify

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/tools/bench/result"
)

// Reading describes what to read back: the offsets [From, To) of each partition.
type Reading struct {
	Client []kgo.Opt // the options to connect to the cluster
	Topic  string
	From   map[int32]int64
	To     map[int32]int64
	Run    uint64
	Bytes  int // of each value
	// Cleanup, if not nil, says which records may be absent.
	Cleanup *Cleanup
}

// ReadBack reads a run's records and compares them with the ledger. Producing must have ended. It returns an error if the
// cluster cannot be read. Missing records are counted in the result instead.
func ReadBack(ctx context.Context, r Reading, l *Ledger) (result.Verified, error) {
	began := time.Now()
	spans := map[Partition]span{}
	for index, end := range r.To {
		spans[Partition{Topic: r.Topic, Index: index}] = span{from: r.From[index], to: end}
	}
	t := newTally(r.Run, r.Bytes, l)
	opts := append(slices.Clone(r.Client), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	visit := func(record *kgo.Record) {
		t.add(record.Key, record.Value)
		if r.Cleanup != nil {
			r.Cleanup.read(record, time.Now())
		}
	}
	if err := scan(ctx, opts, spans, visit); err != nil {
		return result.Verified{}, fmt.Errorf("read back: %w", err)
	}
	v := t.result()
	if r.Cleanup != nil {
		r.Cleanup.judge(&v, time.Now())
	}
	v.Seconds = time.Since(began).Seconds()
	return v, nil
}
