package tier

import (
	"context"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/segment"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/testkit/require"
)

const benchBatchBytes = 16 << 10

// BenchmarkRead consumes a log that is larger than the cache from a store in memory, a MiB at a time.
func BenchmarkRead(b *testing.B) {
	f := newFixture(b, Options{CacheBytes: 32 << 20})
	log := f.write(0, 64<<20/benchBatchBytes, benchBatchBytes)
	b.SetBytes(log.Bytes)
	b.ReportAllocs()
	for b.Loop() {
		f.consume(log, 0, log.End, 1<<20)
	}
}

type discardingStore struct{ objstore.Store }

func (discardingStore) Put(context.Context, string, []byte) error { return nil }

// BenchmarkAppend makes one object of batches in memory.
func BenchmarkAppend(b *testing.B) {
	all, _, end, _ := uniform(benchBatchBytes)(0, noLimit, defaultObjectBytes, nil)
	each, bucket := len(all)/int(end), New(Options{Store: discardingStore{}})
	source := func(from, to model.Offset, maxBytes int, buf []byte) ([]byte, []segment.Aborted, model.Offset, error) {
		to = min(to, from+model.Offset(maxBytes/each))
		return append(buf, all[int(from)*each:int(to)*each]...), nil, to, nil
	}
	b.SetBytes(int64(len(all)))
	b.ReportAllocs()
	for b.Loop() {
		e, err := bucket.Edit(b.Context(), &model.RemoteLog{}, testName(0))
		require.NoError(b, err)
		_, _, err = e.Append(b.Context(), source, 0, end)
		require.NoError(b, err)
	}
}
