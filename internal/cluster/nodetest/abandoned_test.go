package nodetest_test

import (
	"context"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/node/broker"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/inprocess"
	"github.com/chronik/chronik/internal/testkit/require"
)

// sendCreate asks for a topic on a new connection, and returns when the node has done what it can.
func sendCreate(t *testing.T, clients *inprocess.Host, topic string) net.Conn {
	conn, err := clients.Dial(context.Background(), inprocess.ClientAddress(1))
	require.NoError(t, err)
	_, err = conn.Write(new(kmsg.RequestFormatter).AppendRequest(nil, &kmsg.CreateTopicsRequest{
		Version: 4, TimeoutMillis: 60_000, Topics: []kmsg.CreateTopicsRequestTopic{{Topic: topic, NumPartitions: 1, ReplicationFactor: 1}},
	}, 1))
	require.NoError(t, err)
	synctest.Wait()
	return conn
}

// A client that has given up goes on elsewhere, and its old request would undo what it does there.
func TestAnAbandonedChangeIsNotMadeWhenTheDiskRecovers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var hangs atomic.Bool
		recovered := make(chan struct{})
		fs := vfs.NewFaulty(vfs.NewMem(), func(op vfs.Op) error {
			if hangs.Load() && op.Kind == vfs.OpSyncData && strings.Contains(op.Name, storage.MetadataLogDir) {
				<-recovered
			}
			return nil
		})
		config, err := inprocess.Configure(1, []int{1}, map[string]any{"log.dir": "/data"})
		require.NoError(t, err)
		network := inprocess.NewNetwork(0)
		node, err := inprocess.NewProcess(network, broker.Options{Config: config, FS: fs, Logger: slog.New(slog.DiscardHandler)})
		require.NoError(t, err)
		go node.Run(func(error) {})
		clients := network.Attach(inprocess.ClientMachine)
		defer func() {
			clients.Detach(false)
			node.Stop()
			<-node.Ended()
		}()
		<-node.Broker.Ready()

		hangs.Store(true)
		sendCreate(t, clients, "being-written")
		sendCreate(t, clients, "awaited")
		abandoned := sendCreate(t, clients, "abandoned")
		time.Sleep(2 * time.Second)
		require.NoError(t, abandoned.Close())
		require.NoError(t, sendCreate(t, clients, "closed-at-once").Close()) // as a client that closes only its sending side
		synctest.Wait()
		close(recovered)
		time.Sleep(time.Second)

		for topic, want := range map[string]bool{"being-written": true, "awaited": true, "abandoned": false, "closed-at-once": true} {
			if exists := node.Broker.Image().Topics.ByName(topic) != nil; exists != want {
				t.Errorf("%s exists: %t", topic, exists)
			}
		}
	})
}
