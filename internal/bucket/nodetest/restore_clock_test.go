package nodetest_test

import (
	"bytes"
	"context"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/node/broker"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/inprocess"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
)

// machine is a node's disk and store between its runs.
type machine struct {
	disk  *vfs.Mem
	store *memstore.Store
	lag   int // remote.storage.lag.max.ms
}

// run boots the node in virtual time, with a clock that is ahead by so much. It calls do, and lets half a minute pass.
func (m machine) run(t *testing.T, ahead time.Duration, do func(*cluster)) machine {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(ahead)
		m.disk, m.store = m.disk.Crash(), m.store.Clone()
		m.store.SetHook(func(_ context.Context, call memstore.Call) memstore.Fault {
			if strings.HasSuffix(call.Key, "/hold") { // after a take-over, the node is thus asked before it has read the hold
				time.Sleep(100 * time.Millisecond)
			}
			return memstore.None
		})
		config, err := inprocess.Configure(1, nil, map[string]any{
			"log.dir": "/data", "remote.storage.url": url, "log.remote.storage.enable": true, "remote.storage.lag.max.ms": m.lag,
			"remote.log.copy.interval.ms": 2000, "remote.sweep.interval.ms": 2000, "remote.restore.retention.ms": 10000,
			"log.retention.check.interval.ms": 1000, "delete.topic.grace.ms": 0,
		})
		require.NoError(t, err)
		network := inprocess.NewNetwork(100 * time.Microsecond)
		clients := network.Attach(inprocess.ClientMachine)
		p, err := inprocess.NewProcess(network, broker.Options{Config: config, FS: m.disk, Store: m.store, Logger: brokertest.Logger(t)})
		require.NoError(t, err)
		go p.Run(func(error) {})
		<-p.Broker.Ready()
		k := testclient.New(t, kgo.SeedBrokers(inprocess.ClientAddress(1)), kgo.DisableClientMetrics(),
			kgo.ProducerBatchCompression(kgo.NoCompression()),
			kgo.Dialer(func(ctx context.Context, _, address string) (net.Conn, error) { return clients.Dial(ctx, address) }))
		defer func() {
			k.Close()
			clients.Detach(false)
			p.Kill(false)
			<-p.Ended()
			time.Sleep(time.Minute) // for goroutines that end with a timeout
		}()
		do(&cluster{t: t, store: m.store, kafka: k, admin: k.Admin, jobs: client.BucketJobs{Node: k.SeedBrokers()[0]}})
		time.Sleep(30 * time.Second)
	})
	return m
}

func (m machine) wantStored(t *testing.T, want bool, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if got := slices.ContainsFunc(m.store.Keys(), func(key string) bool {
			data, _ := m.store.GetAll(t.Context(), key, 1<<20)
			return bytes.Contains(data, []byte(text))
		}); got != want {
			t.Errorf("the store has %q: %t", text, got)
		}
	}
}

func TestAClockThatWasAYearAheadPinsNothing(t *testing.T) {
	const year = 365 * 24 * time.Hour
	ahead := machine{vfs.NewMem(), memstore.New(), 1000}.run(t, year, func(c *cluster) {
		for _, topic := range []string{"deleted", "trimmed", "expired", "kept"} {
			c.kafka.CreateTopic(topic, 1, -1, "local.retention.ms=1")
			c.kafka.WriteKeyed(topic, topic+" record", "second")
		}
	})
	erased := []string{"deleted record", "trimmed record", "expired record"}
	ahead.wantStored(t, true, erased...)
	erase := func(c *cluster) {
		_, err := c.admin.DeleteTopic(c.ctx(), "deleted")
		require.NoError(c.t, err)
		_, err = c.admin.DeleteRecords(c.ctx(), kadm.Offsets{"trimmed": {0: {Topic: "trimmed", At: 1}}})
		require.NoError(c.t, err)
		_, err = c.admin.AlterTopicConfigs(c.ctx(), []kadm.AlterConfig{{Name: "retention.ms", Value: new("3000")}}, "expired")
		require.NoError(c.t, err)
		c.kafka.WriteKeyed("expired", "dates the earlier ones")
		c.kafka.WriteKeyed("kept", "later record")
	}
	takeOver := func(c *cluster) { c.restore(bucketjob.Restore{TakeOver: true}) }
	for name, m := range map[string]machine{
		"the same cluster":          ahead,
		"a restored cluster":        machine{vfs.NewMem(), ahead.store, 1000}.run(t, 0, takeOver),
		"one that writes no points": machine{vfs.NewMem(), ahead.store, -1}.run(t, year+time.Hour, takeOver),
	} {
		t.Run(name, func(t *testing.T) {
			m = m.run(t, time.Hour, erase)
			m.wantStored(t, false, erased...)
			m.wantStored(t, true, "kept record", "later record")
		})
	}
}
