package nodetest_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/node/broker"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

func TestADamagedCopyDoesNotHideTheOriginal(t *testing.T) {
	for _, kind := range []string{"data", "root", "tail"} {
		virtual.Run(t, kind, func(t *testing.T) {
			lost := loseThreeTopics(t)
			key := map[string]string{
				"data": lost.objectWith("long", 3).Key, "root": lost.Image.Topics.ByName("long").RemoteOf(0).Manifest, "tail": lost.objectWith("quiet", 2).Key,
			}[kind]
			b := buckets{url: lost.store, otherURL: lost.spoiled(key, "flipped")}
			c := b.start(t, vfs.NewMem(), otherURL, neverFlush)
			r := c.restore(bucketjob.Restore{ReadAll: true})
			if kind == "data" {
				c.awaitPoint()
				notes := fmt.Errorf("%q", c.accept(bucketjob.Accept{}).Notes)
				wantError(t, notes, "Keep folder")
				wantError(t, notes, key)
			}
			c.wantAllBut(r)
			c.wantSound()
		})
	}
}

// removable is a bucket that cannot be read while it is gone.
type removable struct {
	objstore.Store
	gone atomic.Bool
}

func (r *removable) Get(ctx context.Context, key string, offset int64, into []byte) error {
	if r.gone.Load() {
		return &objstore.RefusedError{Problem: "no such bucket", NoBucket: true}
	}
	return r.Store.Get(ctx, key, offset, into)
}

func (r *removable) GetAll(ctx context.Context, key string, maxBytes int64) ([]byte, error) {
	if r.gone.Load() {
		return nil, &objstore.RefusedError{Problem: "no such bucket", NoBucket: true}
	}
	return r.Store.GetAll(ctx, key, maxBytes)
}

func TestTheBucketOfAnEarlierClusterIsGone(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		_, first := stoppedSource(t)
		origin, own := &removable{Store: first}, memstore.New()
		start := func() *cluster {
			o := broker.Options{Store: own, OpenStore: func(string) (objstore.Store, error) { return origin, nil }}
			settings := withDefaults([]string{"remote.storage.url=" + otherURL, "remote.sweep.interval.ms=100"})
			return through(t, virtual.Start(t, o, settings...), own)
		}
		second := start()
		second.restore(bucketjob.Restore{})
		second.kafka.WriteKeyed("t", "later")
		second.awaitPoint()
		origin.gone.Store(true)
		_, err := second.jobs.Accept(second.ctx(), bucketjob.Accept{})
		wantError(t, err, "cannot be read at "+url)
		second.awaitProblem(survey.StoreFails)
		origin.gone.Store(false)
		require.Until(t, "the problem ends", func() bool { return len(second.problems()) == 0 })
		second.Stop()
		origin.gone.Store(true)

		c := start()
		_, err = c.jobs.Restore(c.ctx(), bucketjob.Restore{From: otherURL})
		wantError(t, err, "cannot be read at "+url)
		wantError(t, err, "--skip-damaged")
		r, err := c.jobs.Restore(c.ctx(), bucketjob.Restore{From: otherURL, SkipDamaged: true})
		require.NoError(t, err)
		if got := c.read("t"); !slices.Contains(got, "4=later") || int64(len(got)-1) != r.Topics[0].Offsets {
			t.Errorf("the topic has %q after %+v", got, r)
		}
	})
}

func TestGivingUpRecordsIsAudited(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		_, store := stoppedSource(t)
		c := startNode(t, store, "audit.log.destination=topic")
		c.restore(bucketjob.Restore{SkipDamaged: true})
		c.accept(bucketjob.Accept{AllowLoss: true})
		c.takeOver(bucketjob.Restore{DeleteOldPoints: true})
		if v := c.verify(bucketjob.Verify{AcceptLoss: []bucketjob.Loss{{Topic: "t", End: 1}}}); v.Point == nil {
			t.Error("the consent has turned off the check of the restore point")
		}
		c.want("t", fourRecords)
		wanted := []string{
			"skip_damaged", "Acceptance of the object store requested", "Giving up lost records requested", "Deletion of the old restore points requested",
		}
		events := c.Client(kgo.ConsumeTopics("__audit"), kgo.MetadataMinAge(10*time.Millisecond))
		for ctx := c.ctx(); len(wanted) > 0; require.NoError(t, ctx.Err()) {
			for _, r := range events.PollFetches(ctx).Records() {
				wanted = slices.DeleteFunc(wanted, func(text string) bool { return strings.Contains(string(r.Value), text) })
			}
		}
	})
}

// problems returns what `chronik cluster health` says about the store.
func (c *cluster) problems() (kinds []survey.StoreProblemKind) {
	report := nodeinfo.Request{Store: true}.Report(c.ctx(), c.kafka.SeedBrokers()[0])
	for _, p := range survey.StoreOf([]*nodeinfo.Report{report}).Problems {
		kinds = append(kinds, p.Kind)
	}
	return kinds
}

func (c *cluster) awaitProblem(kind survey.StoreProblemKind) {
	c.t.Helper()
	require.Until(c.t, "health shows "+string(kind), func() bool { return slices.Contains(c.problems(), kind) })
}
