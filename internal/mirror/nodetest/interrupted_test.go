package nodetest_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/mirror/fence"
	"github.com/chronik/chronik/internal/mirror/site"
	"github.com/chronik/chronik/internal/node/broker"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
)

// lossyConn drops what is written while lost says so.
type lossyConn struct {
	net.Conn
	lost *atomic.Pointer[func() bool]
}

func (c lossyConn) Write(b []byte) (int, error) {
	if lost := c.lost.Load(); lost != nil && (*lost)() {
		return len(b), nil
	}
	return c.Conn.Write(b)
}

func TestAnInterruptedPromotionCanBeRepeated(t *testing.T) {
	t.Parallel()
	for step, reached := range map[string]func(source, target *brokertest.Broker) bool{
		"noted": func(_, target *brokertest.Broker) bool {
			return len(site.Fences(target.Image().Mirrors.ByName("m"))) > 0
		},
		"fenced": func(source, _ *brokertest.Broker) bool {
			return settingOfTopic(source, "orders", fence.Setting) == fence.Value
		},
		"held": func(_, target *brokertest.Broker) bool {
			return target.Image().Topics.ByName("orders").Mirror.Phase == model.MirrorHeld
		},
	} {
		t.Run(step, func(t *testing.T) {
			t.Parallel()
			var lost atomic.Pointer[func() bool]
			dial := func(ctx context.Context, address string) (net.Conn, error) {
				conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
				return lossyConn{conn, &lost}, err
			}
			const small = "offsets.topic.num.partitions=1"
			source, first := brokertest.Start(t, t.TempDir(), small),
				brokertest.StartWith(t, t.TempDir(), broker.Options{Logger: brokertest.Logger(t), DialSource: dial}, small)
			f := followedOf(t, source, first)
			_, err := f.from.Admin.AlterTopicConfigs(f.ctx, []kadm.AlterConfig{{Name: fence.Setting, Value: new("5000")}}, "orders")
			require.NoError(t, err)
			f.mirror(seldom)
			require.NoError(t, f.write(source, "orders", 5))
			f.commit(f.from.Admin, "g", 0, 4)

			lost.Store(new(func() bool { return reached(source, first) }))
			ctx, cancel := context.WithCancel(f.ctx)
			done := make(chan struct{})
			go func() {
				defer close(done)
				f.mirrors.Promote(ctx, "m", mirrorjob.Promote{Fence: true, IdleMs: 20})
			}()
			require.Until(f.t, "the step is reached", func() bool { return reached(source, first) })
			first.Stop()
			cancel()
			<-done

			f.target = brokertest.Start(t, first.Dir, small)
			f.to.Admin, f.mirrors = f.target.Client().Admin, brokertest.Mirrors(t, f.target.Addr)
			require.Equal(t, slices.ContainsFunc(f.status().Errors, func(e string) bool { return strings.Contains(e, "interrupted") }),
				step == "held")
			r, err := f.promote(mirrorjob.Promote{Fence: true})
			require.NoError(t, err)
			require.Equal(t, r.Fences[0].Previous, "5000")
			require.Equal(t, r.Topics[0].Ends[0], 5)
			require.Equal(t, f.committed("g", 0), 4)
			require.Equal(t, settingOfTopic(f.target, "orders", fence.Setting), "5000")
			require.NoError(t, f.write(f.target, "orders", 1))
		})
	}
}

func TestANewControllerTakesAMirrorOver(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, brokertest.Logger(t), []int{1, 2, 3}, "offsets.topic.num.partitions=3")
	f := followedOf(t, brokertest.Start(t, t.TempDir(), "offsets.topic.num.partitions=1"), c.Nodes[0])
	require.NoError(t, f.write(f.source, "orders", 5))
	groups := []string{"a", "b", "c", "d"} // some have their coordinators on other nodes
	commitAll := func(offset int64) {
		for _, g := range groups {
			f.commit(f.from.Admin, g, 0, offset)
		}
		require.Until(f.t, "the offsets are copied", func() bool {
			return !slices.ContainsFunc(groups, func(g string) bool { return f.committed(g, 0) != offset })
		})
	}
	f.mirror(model.MirrorSpec{ReplicationFactor: 3})
	commitAll(2)

	controller := int(activeControllerOf(t, c.Client()))
	c.Stop(controller)
	f.target = c.Nodes[controller%brokertest.ClusterSize]
	f.to.Admin, f.mirrors = f.target.Client().Admin, brokertest.Mirrors(t, f.target.Addr)
	commitAll(3)
	_, err := f.promote(mirrorjob.Promote{})
	require.NoError(t, err)
	require.NoError(t, f.write(f.target, "orders", 1))
}

func activeControllerOf(t *testing.T, cl *testclient.Client) (leader int32) {
	require.Eventually(t, func() error {
		q, err := client.QuorumAt(brokertest.Context(t), cl)
		if err == nil {
			if leader = q.LeaderID; leader < 0 {
				err = errors.New("there is no controller")
			}
		}
		return err
	})
	return leader
}

// TestPauseOfALargePromotion only logs the time, which depends on the machine.
func TestPauseOfALargePromotion(t *testing.T) {
	if !require.Long() {
		t.Skip("set CHRONIK_LONG=1")
	}
	c := brokertest.StartCluster(t, brokertest.Logger(t), []int{1, 2, 3})
	f := followedOf(t, brokertest.Start(t, t.TempDir()), c.Nodes[0])
	producer := f.source.Client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	var records []*kgo.Record
	for i := range 10 {
		f.from.CreateTopic(fmt.Sprint("large", i), 100, 1)
		for p := range int32(100) {
			records = append(records, &kgo.Record{Topic: fmt.Sprint("large", i), Partition: p})
		}
	}
	producer.Send(records...)
	f.commit(f.from.Admin, "g", 0, 0)
	f.mirror(model.MirrorSpec{ReplicationFactor: 3, IntervalMs: 1000})
	require.Until(f.t, "the offset is copied", func() bool { return f.committed("g", 0) == 0 })
	r, err := f.mirrors.Promote(f.ctx, "m", mirrorjob.Promote{Fence: true})
	require.NoError(t, err)
	t.Logf("writers have paused for %d ms", r.PauseMs)
}
