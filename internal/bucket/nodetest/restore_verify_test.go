package nodetest_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/log/tier"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

func (c *cluster) objectsOf(topic string) (keys []string) {
	for o, err := range tier.New(tier.Options{Store: c.store}).Objects(c.ctx(), c.Image().Topics.ByName(topic).RemoteOf(0)) {
		require.NoError(c.t, err)
		keys = append(keys, o.Key)
	}
	return keys
}

func TestVerifyFindsEachKindOfDamage(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store := memstore.New()
		c := startNode(t, store)
		c.kafka.CreateTopic("t", 1, -1)
		c.kafka.WriteKeyed("t", long(9)...)
		c.awaitObjects("t", 3)
		c.kafka.CreateTopic("tail", 1, -1)
		c.kafka.WriteKeyed("tail", "a")
		c.awaitObjects("tail", 1)
		c.kafka.WriteKeyed("tail", "b")
		c.awaitPoint()
		store.SetHook(func(_ context.Context, call memstore.Call) memstore.Fault {
			if call.Op == objstore.OpPut {
				return memstore.Fail
			}
			return memstore.None
		})
		direct := store.View(nil)
		c.wantSound()

		// f changes objects, and expects a finding for each. A nil result removes the object.
		f := func(readAll bool, want string, change func([]byte) []byte, choose func() []string) {
			t.Helper()
			require.Eventually(t, func() error { // a commit that was under way may replace what is chosen
				keys := choose()
				for _, key := range keys {
					was, err := direct.GetAll(c.ctx(), key, 1<<30)
					require.NoError(t, err)
					defer direct.Put(c.ctx(), key, was)
					if is := change(slices.Clone(was)); is != nil {
						require.NoError(t, direct.Put(c.ctx(), key, is))
					} else {
						require.NoError(t, direct.Delete(c.ctx(), []string{key}))
					}
				}
				found := c.verify(bucketjob.Verify{ReadAll: readAll}).Findings
				for _, key := range keys {
					if !slices.ContainsFunc(found, func(f bucketjob.Finding) bool {
						return strings.Contains(f.Problem, key) && strings.Contains(f.Problem, want) && f.Remedy != ""
					}) {
						return fmt.Errorf("no finding that %s %s: %+v", key, want, found)
					}
				}
				return nil
			})
		}
		remove := func([]byte) []byte { return nil }
		shorten := func(b []byte) []byte { return b[:len(b)-1] }
		flip := func(b []byte) []byte { b[len(b)/2] ^= 1; return b }
		data := func() []string { keys := c.objectsOf("t"); return []string{keys[0], keys[2]} }
		manifest := func() []string { return []string{c.Image().Topics.ByName("t").RemoteOf(0).Manifest} }
		newest := func() []string { return []string{c.Image().Bucket.Newest.Key} }
		tail := func() []string {
			p, err := point.Read(c.ctx(), store, newest()[0])
			require.NoError(t, err)
			return []string{p.TailsOf(nil)[0].Key}
		}
		for _, readAll := range []bool{false, true} {
			f(readAll, "is missing", remove, data)
			f(readAll, "is too short", shorten, data)
			f(readAll, "is missing", remove, manifest)
			f(readAll, "is damaged", flip, manifest)
			f(readAll, "is damaged", flip, newest)
			f(readAll, "is missing", remove, tail)
		}
		f(true, "is damaged", flip, data)
		f(true, "is damaged", flip, tail)
		c.wantSound()

		_, err := c.jobs.Verify(c.ctx(), bucketjob.Verify{Topic: "none"})
		wantError(t, err, "no topic")
		store.SetHook(func(context.Context, memstore.Call) memstore.Fault { return memstore.Fail })
		_, err = c.jobs.Verify(c.ctx(), bucketjob.Verify{})
		wantError(t, err, "has stopped") // an outage is no finding
	})
}

func TestVerifyIsNotConfusedByASweep(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store := memstore.New()
		c := startNode(t, store, "remote.restore.retention.ms=1", "remote.sweep.interval.ms=100", "delete.topic.grace.ms=0")
		c.kafka.CreateTopic("t", 1, -1)
		c.kafka.WriteKeyed("t", "a")
		c.awaitObjects("t", 1)
		c.awaitPoint() // a cluster without topics would not write its first
		object := c.objectsOf("t")[0]
		var reached atomic.Bool
		swept := make(chan struct{})
		store.SetHook(func(ctx context.Context, call memstore.Call) memstore.Fault {
			if call.Op == objstore.OpGet && call.Key == object && !reached.Swap(true) {
				select {
				case <-swept:
				case <-ctx.Done():
				}
			}
			return memstore.None
		})
		result := make(chan error)
		go func() {
			v, err := c.jobs.Verify(c.ctx(), bucketjob.Verify{})
			if err == nil && v.Problems > 0 {
				err = fmt.Errorf("%+v", v.Findings)
			}
			result <- err
		}()
		require.Until(t, "the object is about to be checked", reached.Load)
		_, err := c.admin.DeleteTopic(c.ctx(), "t")
		require.NoError(t, err)
		require.Until(t, "the object is swept", func() bool {
			c.awaitPoint()
			return !slices.Contains(store.Keys(), object)
		})
		close(swept)
		require.NoError(t, <-result)
	})
}
