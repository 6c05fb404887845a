package nodetest_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/node/broker"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

const url = virtual.StoreURL

func withDefaults(settings []string) []string {
	all := slices.Clone(settings)
	for _, s := range []string{
		"log.remote.storage.enable=true", "remote.storage.lag.max.ms=100", "remote.storage.object.bytes=4096",
		"offsets.topic.num.partitions=2", "transaction.state.log.num.partitions=2", "share.coordinator.state.topic.num.partitions=1",
	} {
		name, _, _ := strings.Cut(s, "=")
		if !slices.ContainsFunc(settings, func(given string) bool { return strings.HasPrefix(given, name+"=") }) {
			all = append(all, s)
		}
	}
	return all
}

// cluster is a cluster of one or three nodes, seen through one of them.
type cluster struct {
	*virtual.Node
	t     *testing.T
	store objstore.Store
	kafka *testclient.Client
	admin *kadm.Client
	jobs  client.BucketJobs
}

func startNode(t *testing.T, store objstore.Store, settings ...string) *cluster {
	return through(t, virtual.Start(t, broker.Options{Store: store}, withDefaults(settings)...), store)
}

func through(t *testing.T, b *virtual.Node, store objstore.Store) *cluster {
	c := &cluster{Node: b, t: t, store: store, kafka: b.Client(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0),
		kgo.MetadataMinAge(10*time.Millisecond), kgo.ProducerBatchCompression(kgo.NoCompression()))}
	c.admin, c.jobs = c.kafka.Admin, client.BucketJobs{Node: c.kafka.SeedBrokers()[0]}
	return c
}

func (c *cluster) ctx() context.Context { return brokertest.Context(c.t) }

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Fatalf("got %v, want an error with %q", err, text)
	}
}

// long returns values of which a few fill an object.
func long(n int) (values []string) {
	for i := range n {
		values = append(values, fmt.Sprintf("%-1500d", i))
	}
	return values
}

// read writes a last record to partition 0, and returns the committed ones before it as offset=value.
func (c *cluster) read(topic string) (records []string) {
	c.t.Helper()
	last := &kgo.Record{Topic: topic, Key: []byte("last")}
	c.kafka.Send(last)
	reader := c.Client(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().AtStart()}}),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(20*time.Millisecond))
	defer reader.Close()
	for _, r := range reader.ReadThrough(func(r *kgo.Record) bool { return r.Offset == last.Offset }) {
		if r.Offset < last.Offset {
			records = append(records, fmt.Sprint(r.Offset, "=", strings.TrimSpace(string(r.Value))))
		}
	}
	return append(records, fmt.Sprint("next=", last.Offset))
}

func (c *cluster) want(topic, want string) {
	c.t.Helper()
	if got := strings.Join(c.read(topic), " "); got != want {
		c.t.Errorf("%s has %s, want %s", topic, got, want)
	}
}

// awaitPoint returns the time of a restore point that has all that was acknowledged, and covers all tiered topics.
func (c *cluster) awaitPoint() (at time.Time) {
	c.t.Helper()
	since := model.TimestampOf(time.Now())
	require.Eventually(c.t, func() error {
		newest := c.Image().Bucket.Newest
		if newest.Time > since {
			p, err := point.Read(c.ctx(), c.store, newest.Key)
			at = newest.Time.Time()
			if err == nil && isSettled(p) {
				return nil
			}
		}
		// An idle cluster writes no points.
		change := []kadm.AlterConfig{{Name: "log.cleaner.delete.retention.ms", Value: new(fmt.Sprint(time.Now().UnixMilli()))}}
		_, err := c.admin.AlterBrokerConfigs(c.ctx(), change)
		return errors.Join(errors.New("there is no new restore point"), err)
	})
	return at
}

func isSettled(p *point.Point) bool {
	for _, partitions := range p.Partitions {
		if slices.ContainsFunc(partitions, func(p point.Partition) bool { return p.Coverage == point.FirstCopy }) {
			return false
		}
	}
	return true
}

// awaitObjects waits until partition 0 has so many objects.
func (c *cluster) awaitObjects(topic string, n int64) {
	c.t.Helper()
	require.Until(c.t, topic+" is copied", func() bool {
		t := c.Image().Topics.ByName(topic)
		return t != nil && t.RemoteOf(0).Objects >= n
	})
}

func (c *cluster) tryRestore(r bucketjob.Restore) (*bucketjob.Restored, error) {
	r.From = url
	return c.jobs.Restore(c.ctx(), r)
}

func (c *cluster) restore(r bucketjob.Restore) *bucketjob.Restored {
	c.t.Helper()
	restored, err := c.tryRestore(r)
	require.NoError(c.t, err)
	return restored
}

func (c *cluster) verify(v bucketjob.Verify) *bucketjob.Verified {
	c.t.Helper()
	verified, err := c.jobs.Verify(c.ctx(), v)
	require.NoError(c.t, err)
	return verified
}

func (c *cluster) wantSound() {
	c.t.Helper()
	if v := c.verify(bucketjob.Verify{ReadAll: true}); v.Problems > 0 {
		c.t.Errorf("%+v", v.Findings)
	}
}
