package tier

import (
	"context"
	"errors"
	"math"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/segment"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/testkit/require"
)

const (
	testNow = model.Timestamp(1_700_000_000_000)
	noLimit = model.Offset(math.MaxInt64)
)

func testName(p model.Partition) Name {
	return Name{Bucket: "own", Topic: model.TopicID{1}, Partition: p, Generation: 1, LeaderEpoch: 2, Index: 3}
}

// fixture is a bucket on a store in memory.
type fixture struct {
	*Bucket
	t     testing.TB
	store *memstore.Store
}

func newFixture(t testing.TB, o Options) *fixture {
	f := &fixture{t: t, store: memstore.New()}
	o.Store = f.store
	f.Bucket = running(t, o)
	return f
}

// running returns a bucket that runs until the test ends.
func running(t testing.TB, o Options) *Bucket {
	b, ended := New(o), make(chan error)
	go func() { ended <- b.Run(t.Context()) }()
	t.Cleanup(func() { require.NoError(t, <-ended) })
	return b
}

// uniform is an endless log of batches of about that size, each with one record whose timestamp is its offset.
func uniform(batchBytes int) Source {
	builder := record.NewBuilder(record.BuildOptions{})
	builder.Append(0, nil, make([]byte, max(0, batchBytes-72)))
	batch := builder.Build()
	return func(from, to model.Offset, maxBytes int, buf []byte) ([]byte, []segment.Aborted, model.Offset, error) {
		for ; from < to && (len(buf) == 0 || len(buf)+len(batch) <= maxBytes); from++ {
			buf = append(buf, batch...)
			added := record.Batch(buf[len(buf)-len(batch):])
			added.SetBaseOffset(from)
			added.SetLogAppendTime(model.Timestamp(from))
		}
		return buf, nil, from, nil
	}
}

// edit makes one change to a log.
func edit(t require.T, b *Bucket, log *model.RemoteLog, name Name, change func(*Edit) error) *model.RemoteLog {
	t.Helper()
	e, err := b.Edit(context.Background(), log, name)
	require.NoError(t, err)
	require.NoError(t, change(e))
	next, err := e.Finish(context.Background(), testNow)
	require.NoError(t, err)
	return &next
}

// appendAll appends the batches of [from, to).
func appendAll(source Source, from, to model.Offset) func(*Edit) error {
	return func(e *Edit) error {
		for {
			end, _, err := e.Append(context.Background(), source, from, to)
			if err != nil || end == from {
				return err
			}
			from = end
		}
	}
}

// write makes a log of n batches.
func (f *fixture) write(p model.Partition, n model.Offset, batchBytes int) *model.RemoteLog {
	return edit(f.t, f.Bucket, &model.RemoteLog{}, testName(p), appendAll(uniform(batchBytes), 0, n))
}

// readWaiting reads as a fetch does that waits for its wake.
func readWaiting(b *Bucket, log *model.RemoteLog, r Read) (ReadResult, error) {
	woken := make(chan struct{}, 1)
	r.Wake = func() {
		select {
		case woken <- struct{}{}:
		default:
		}
	}
	for {
		if result, err := b.Read(log, r); !errors.Is(err, ErrPending) {
			return result, err
		}
		<-woken
	}
}

func one(offset model.Offset) Read { return Read{From: offset, To: noLimit, MinOneBatch: true} }

// consume reads the offsets [from, to) of a uniform log, and checks them.
func (f *fixture) consume(log *model.RemoteLog, from, to model.Offset, fetchBytes int) {
	var buf []byte
	for from < to {
		result, err := readWaiting(f.Bucket, log, Read{From: from, To: to, MaxBytes: fetchBytes, MinOneBatch: true, Buffer: buf})
		if err != nil || len(result.Batches) == 0 {
			f.t.Errorf("read at %d: %d bytes, %v", from, len(result.Batches), err)
			return
		}
		for rest := result.Batches; len(rest) > 0; from++ {
			var b record.Batch
			if b, rest, _ = record.Split(rest); b.BaseOffset() != from || b.MaxTimestamp() != model.Timestamp(from) {
				f.t.Errorf("offset %d with timestamp %d where %d was to come", b.BaseOffset(), b.MaxTimestamp(), from)
				return
			}
		}
		buf = result.Batches
	}
}

// traffic counts the reads from a store.
type traffic struct{ gets, bytes atomic.Int64 }

// watch counts the store's reads from now on, and delays each.
func (f *fixture) watch(delay time.Duration) *traffic {
	seen := new(traffic)
	f.store.SetHook(func(ctx context.Context, call memstore.Call) memstore.Fault {
		if call.Op == objstore.OpGet {
			seen.gets.Add(1)
			seen.bytes.Add(int64(call.Bytes))
			select {
			case <-time.After(delay):
			case <-ctx.Done():
			}
		}
		return memstore.None
	})
	return seen
}

func (f *fixture) fail(fault memstore.Fault) {
	f.store.SetHook(func(context.Context, memstore.Call) memstore.Fault { return fault })
}
