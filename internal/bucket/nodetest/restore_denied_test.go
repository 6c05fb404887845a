package nodetest_test

import (
	"context"
	"math"
	"sync/atomic"
	"testing"

	"github.com/chronik/chronik/internal/bucket/tiering"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/node/broker"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

// denying is a bucket that denies a number of reads.
type denying struct {
	objstore.Store
	reads atomic.Int64
}

func (d *denying) Get(ctx context.Context, key string, offset int64, into []byte) error {
	if d.reads.Add(-1) >= 0 {
		return &objstore.RefusedError{Problem: "access is denied"}
	}
	return d.Store.Get(ctx, key, offset, into)
}

func (d *denying) GetAll(ctx context.Context, key string, maxBytes int64) ([]byte, error) {
	if d.reads.Add(-1) >= 0 {
		return nil, &objstore.RefusedError{Problem: "access is denied"}
	}
	return d.Store.GetAll(ctx, key, maxBytes)
}

func TestDeniedAccessDoesNotGiveUpAnEarlierCluster(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		first, store := stoppedSource(t)
		origin, own, marker := &denying{Store: store}, memstore.New(), tiering.MarkerKey(first.Image().Bucket.ID)
		start := func(own *memstore.Store) *cluster {
			o := broker.Options{Store: own, OpenStore: func(string) (objstore.Store, error) { return origin, nil }}
			return through(t, virtual.Start(t, o, withDefaults([]string{"remote.storage.url=" + otherURL})...), own)
		}
		second := start(own)
		second.restore(bucketjob.Restore{})
		second.awaitPoint()
		origin.reads.Store(math.MaxInt64)
		_, err := second.jobs.Accept(second.ctx(), bucketjob.Accept{AllowLoss: true})
		wantError(t, err, "access is denied")
		second.Stop()

		skipping, declared := bucketjob.Restore{From: otherURL, SkipDamaged: true}, own.Clone()
		c := start(own)
		_, err = c.jobs.Restore(c.ctx(), skipping)
		wantError(t, err, "access is denied")
		wantError(t, err, marker)
		origin.reads.Store(1)
		_, err = c.jobs.Restore(c.ctx(), skipping)
		require.NoError(t, err)
		c.want("t", fourRecords)

		origin.reads.Store(math.MaxInt64)
		require.NoError(t, declared.Put(t.Context(), marker, []byte("gone")))
		c = start(declared)
		if r, err := c.jobs.Restore(c.ctx(), skipping); err != nil || len(r.Lost) == 0 {
			t.Errorf("with the folder declared gone: %+v, %v", r, err)
		}
	})
}
