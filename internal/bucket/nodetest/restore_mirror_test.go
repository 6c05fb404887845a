package nodetest_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/mirrors"
	"github.com/chronik/chronik/internal/client/schemaclient"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/node/broker"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

// startSourceAndCopy starts a node without a store, and one with a store that can mirror it.
func startSourceAndCopy(t *testing.T, store *memstore.Store) (source, copied *cluster) {
	source = through(t, virtual.Start(t, broker.Options{}), nil)
	return source, through(t, virtual.Start(t, broker.Options{Store: store, DialSource: source.Dial}, withDefaults(nil)...), store)
}

func (c *cluster) mirror(source *cluster, spec model.MirrorSpec) {
	c.t.Helper()
	spec.Source, spec.IntervalMs = []string{source.Addr}, 20
	admin, err := client.New(c.Options())
	require.NoError(c.t, err)
	defer admin.Close()
	_, err = mirrors.Client{Cluster: admin}.Create(c.ctx(), "m", mirrorjob.Create{Spec: spec}, nil)
	require.NoError(c.t, err)
}

func TestAMirroredTopicIsTieredAndComesBackWritable(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store := memstore.New()
		source, old := startSourceAndCopy(t, store)
		source.kafka.CreateTopic("t", 1, -1)
		source.kafka.WriteKeyed("t", long(4)...)
		old.mirror(source, model.MirrorSpec{Settings: map[string]string{"remote.storage.enable": "true"}})
		old.awaitObjects("t", 1)
		source.kafka.WriteKeyed("t", "a")
		last := kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"t": {0: kgo.NewOffset().At(4)}})
		old.Client(last).Read(1)
		old.awaitPoint()
		old.Stop()

		c := startNode(t, store)
		if restored := c.restore(bucketjob.Restore{}); !hasNote(restored, "were mirrored", ": t.") {
			t.Errorf("the notes are %q", restored.Notes)
		}
		c.want("t", "0=0 1=1 2=2 3=3 4=a next=5")
		if image := c.Image(); image.Mirrors.Len() > 0 || image.Topics.ByName("t").MirroredOf(0).End != 5 {
			t.Errorf("the topic is %+v", image.Topics.ByName("t").Mirror)
		}
	})
}

// A mirror moves the producer ids, which also count the restores. The ids skip once for the lost source, and once for the restore.
func TestARegistryThatFollowedComesBackWritable(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store := memstore.New()
		source, old := startSourceAndCopy(t, store)
		source.registerType("int")
		old.kafka.CreateTopic("t", 1, -1)
		old.mirror(source, model.MirrorSpec{})
		require.Until(t, "the schema is copied", func() bool {
			_, err := rest.Get[rest.Schema](old.ctx(), schemaclient.Over(old.kafka), "/schemas/ids/1")
			return err == nil
		})
		old.awaitPoint()
		old.Stop()

		c := startNode(t, store)
		c.restore(bucketjob.Restore{})
		if id := c.registerType("string"); id < 2_000_002 || id > 3_000_002 {
			t.Errorf("a new schema has id %d", id)
		}
	})
}
