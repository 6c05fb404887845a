package sweep

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/platform/vfs"
)

const (
	storeURL = "s3://bucket"
	// sweepInterval is how often the cluster checks its bucket, and deletes garbage.
	sweepInterval = 2 * time.Second
	// pagedBatches is enough objects for a manifest to have a page.
	pagedBatches = 270
)

// tieredSettings make an object of one or two batches.
func tieredSettings() map[string]any {
	return map[string]any{
		"remote.storage.url": storeURL, "log.remote.storage.enable": true, "remote.storage.object.bytes": 200,
		"remote.storage.lag.max.ms": 1000, "remote.restore.retention.ms": 3000, "remote.sweep.interval.ms": sweepInterval.Milliseconds(),
		"log.retention.check.interval.ms": 300,
	}
}

// BucketPast is a stopped cluster of three nodes, whose records are both on the disks and in the bucket. Every case of
// the bucket goes on from it.
type BucketPast struct {
	disks   []*vfs.Mem
	store   *memstore.Store
	history *history
}

// NewBucketPast founds a tiered cluster and writes to it. It needs a synctest bubble of its own.
func NewBucketPast(log io.Writer) (*BucketPast, error) {
	c := newCluster([]*vfs.Mem{vfs.NewMem(), vfs.NewMem(), vfs.NewMem()}, log)
	defer c.end()
	c.store = memstore.New()
	t := &trial{cluster: c, history: &history{producerID: -1}}
	err := inOrder(t.startAll, func() error { return createTopics(c) }, t.writeRound, t.writePage,
		func() error { return t.history.deleteFirst(c) }, t.writeRound, idle, t.stopAll)
	return &BucketPast{disks: c.disks, store: c.store, history: t.history}, err
}

func (t *trial) startAll() error {
	return inOrder(func() error { return t.start(t.ids()...) }, t.awaitInSync)
}

func (t *trial) stopAll() error { return t.stop(t.ids()...) }

// idle gives the cluster the time to copy, to write restore points, and to check and sweep its bucket.
func idle() error {
	time.Sleep(5 * sweepInterval)
	return nil
}

// writePage gives the plain topic's manifest a page.
func (t *trial) writePage() error {
	return t.withClient(func(ctx context.Context, client *kgo.Client) error {
		for range pagedBatches {
			written, err := t.history.produce(ctx, client, entry{topic: plain}, entry{topic: plain}, entry{topic: plain})
			if err != nil {
				return err
			}
			t.history.committed = append(t.history.committed, written...)
		}
		return nil
	}, kgo.ProducerLinger(0))
}

// allowEviction lets all records leave the disks as soon as they are copied.
func (t *trial) allowEviction() error {
	return t.withClient(func(ctx context.Context, client *kgo.Client) error {
		change := []kadm.AlterConfig{{Name: "local.retention.ms", Value: new("1")}}
		altered, err := kadm.NewClient(client).AlterTopicConfigs(ctx, change, plain, transactional)
		for _, a := range altered {
			err = errors.Join(err, a.Err)
		}
		return err
	})
}

// evicted reports whether a record has left the disks.
func (t *trial) evicted(e entry) bool {
	return model.Offset(e.offset) < t.processes[0].Broker.Image().Topics.ByName(e.topic).RemoteOf(0).LocalStart
}

func (t *trial) awaitEviction() error {
	return t.await("evict all records", func() error {
		for _, e := range t.history.committed {
			if e.topic != compacted && !t.evicted(e) {
				return fmt.Errorf("%+v is on the disks", e)
			}
		}
		return nil
	})
}

// withJobs runs an operator's commands for the bucket.
func (t *trial) withJobs(use func(context.Context, client.BucketJobs) error) error {
	return t.withClient(func(ctx context.Context, c *kgo.Client) error {
		return use(ctx, client.BucketJobs{Node: c.SeedBrokers()[0]})
	})
}

// verifyBucket demands that `cluster verify --read-all` finds no problem.
func (t *trial) verifyBucket() error {
	return t.withJobs(func(ctx context.Context, jobs client.BucketJobs) error {
		verified, err := jobs.Verify(ctx, bucketjob.Verify{ReadAll: true})
		if err == nil && verified.Problems > 0 {
			return fmt.Errorf("the bucket is not repaired: %+v", verified.Findings[0])
		}
		return err
	})
}

// restore replaces the disks by empty ones, and restores the cluster from its bucket.
func (t *trial) restore() error {
	if err := t.stopAll(); err != nil {
		return err
	}
	for i := range t.disks {
		t.disks[i] = vfs.NewMem()
	}
	t.history.producerID = -1 // a restore fences the producers
	return inOrder(t.startAll, func() error {
		return t.withJobs(func(ctx context.Context, jobs client.BucketJobs) error {
			_, err := jobs.Restore(ctx, bucketjob.Restore{From: storeURL})
			return err
		})
	})
}
