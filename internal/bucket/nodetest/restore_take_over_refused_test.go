package nodetest_test

import (
	"context"
	"iter"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

// restricted is a bucket that refuses to list one prefix.
type restricted struct {
	objstore.Store
	denied atomic.Pointer[string]
}

func (r *restricted) List(ctx context.Context, prefix string) iter.Seq2[objstore.Entry, error] {
	if !strings.HasPrefix(prefix, *r.denied.Load()) {
		return r.Store.List(ctx, prefix)
	}
	return func(yield func(objstore.Entry, error) bool) {
		yield(objstore.Entry{}, &objstore.RefusedError{Problem: "access is denied"})
	}
}

func TestATakeOverPassesOverAPrefixThatItMayNotRead(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		old, objects := stoppedSource(t)
		require.NoError(t, objects.Put(t.Context(), "access-logs/1", []byte("x")))
		store, foreign := &restricted{Store: objects}, new("access-logs/")
		store.denied.Store(foreign)
		c, r := startNode(t, store), bucketjob.Restore{Folder: old.Image().Bucket.ID}
		_, err := c.tryRestore(bucketjob.Restore{}) // the prefix may be the cluster that is meant
		wantError(t, err, "--folder")
		c.restore(r)

		store.denied.Store(new(r.Folder + "/owner/"))
		_, err = c.tryTakeOver(r)
		wantError(t, err, "access is denied")
		store.denied.Store(foreign)
		if result := c.takeOver(r); !hasNote(result, "passed over", "access-logs") {
			t.Errorf("the notes are %q", result.Notes)
		}
	})
}
