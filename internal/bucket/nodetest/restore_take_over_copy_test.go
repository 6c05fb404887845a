package nodetest_test

import (
	"slices"
	"testing"

	"github.com/chronik/chronik/internal/bucket/tiering"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

// The original is at url, and its copy at otherURL.
func TestATakeOverOfACopyDoesNotGetTheOriginal(t *testing.T) {
	const thirdURL = "file:///third"
	for name, test := range map[string]struct {
		own, from string
		accept    bool
	}{
		"restored from the original":           {own: url, from: url},
		"restored from the copy":               {own: url, from: otherURL},
		"restored from the copy, and accepted": {own: url, from: otherURL, accept: true},
		"with a bucket of its own":             {own: thirdURL, from: url},
	} {
		virtual.Run(t, name, func(t *testing.T) {
			old, store := stoppedSource(t)
			b := buckets{url: store.Clone(), otherURL: store.Clone(), thirdURL: memstore.New()}
			c := b.start(t, vfs.NewMem(), test.own)
			_, err := c.jobs.Restore(c.ctx(), bucketjob.Restore{From: test.from})
			require.NoError(t, err)
			if test.accept {
				c.awaitPoint()
				c.accept(bucketjob.Accept{})
			}
			_, err = c.jobs.Restore(c.ctx(), bucketjob.Restore{From: otherURL, TakeOver: true, AllowLoss: true})
			wantError(t, err, "--from "+url)
			for at, store := range b {
				if _, fenced, err := tiering.Owners(c.ctx(), store, old.Image().Bucket.ID); fenced || err != nil {
					t.Errorf("at %s, fenced is %t, with %v", at, fenced, err)
				}
			}
			if slices.ContainsFunc(c.Image().Bucket.Sources, func(s meta.BucketSource) bool { return s.Owned }) {
				t.Error("the folder is owned")
			}
			c.takeOver(bucketjob.Restore{})
			if !test.accept { // otherwise the cluster no longer uses that URL
				_, err = c.jobs.Restore(c.ctx(), bucketjob.Restore{From: test.from, TakeOver: true})
				require.NoError(t, err)
			}
		})
	}
}
