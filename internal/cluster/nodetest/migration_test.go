package nodetest_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/log/datadir"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/metadata/quorum"
	"github.com/chronik/chronik/internal/node/broker"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/logtest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

// writeOldData makes the data directory of a stopped node whose metadata has an old version. The node is registered, and so is
// node 9, which is gone for good.
func writeOldData(t *testing.T, fs vfs.FS, dir string, v meta.Version, node model.NodeID, voters ...model.NodeID) {
	t.Helper()
	const cluster = "MkU3OEVBNTcwNTJENDM2Qg"
	logger := slog.New(slog.DiscardHandler)
	dirs, err := datadir.Open(datadir.Options{FS: fs, Data: dir, Node: node, Logger: logger, Clustered: len(voters) > 1, ClusterID: cluster})
	require.NoError(t, err)
	require.NoError(t, dirs.Joined(cluster))
	records := []meta.Record{&meta.VersionRecord{Version: v}, &meta.ClusterRecord{ID: cluster}}
	for _, id := range append(voters, 9) {
		records = append(records, &meta.RegisterBrokerRecord{
			ID: id, Epoch: 1, Fenced: true, Endpoints: []meta.Endpoint{{Listener: "PLAINTEXT", Host: "gone", Port: 9092, Protocol: "PLAINTEXT"}}})
	}
	image, err := new(meta.Image).After(records, quorum.BeginningIndex)
	require.NoError(t, err)
	disk := storage.NewDisk(storage.DiskOptions{FS: fs, Dir: dir, Logger: logger})
	q, err := quorum.New(quorum.Options{Node: node, Join: true, FS: fs, Dir: dir, Disk: disk, Transport: noTransport{}})
	require.NoError(t, err)
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = disk.Run(ctx) })
	running.Go(func() { _ = q.Run(ctx) })
	require.NoError(t, q.Begin(ctx, voters, image))
	stop()
	running.Wait()
	require.NoError(t, q.Close())
	require.NoError(t, dirs.Close())
}

type noTransport struct{}

func (noTransport) Send([]*quorum.Message) {}

func requireStoredVersion(t *testing.T, dir string, want meta.Version) {
	t.Helper()
	image, err := quorum.ReadImage(vfs.OS(), dir, 1)
	require.NoError(t, err)
	if image.Version != want {
		t.Fatalf("the stored version is %s, want %s", image.Version, want)
	}
}

func TestAMajorityMigratesOldMetadataAndTheRestFollows(t *testing.T) {
	t.Parallel()
	for v := meta.Oldest; v < meta.Required; v++ {
		virtual.Run(t, fmt.Sprint(v.Level()), func(t *testing.T) {
			c := virtual.NewCluster(t, brokertest.StrictLogger(t), nil)
			for i := range c.Nodes {
				c.Nodes[i] = &virtual.Node{Disk: vfs.NewMem()}
				writeOldData(t, c.Nodes[i].Disk, virtual.Dir, v, model.NodeID(i+1), 1, 2, 3)
			}
			last := int(v)%3 + 1
			c.Start(last%3+1, (last+1)%3+1)
			c.Start(last)
			for i, n := range c.Nodes {
				if got := n.Image().Version; got != meta.Required {
					t.Errorf("node %d serves under %s", i+1, got)
				}
			}
			c.Client().CreateTopicOn("t", [][]int32{{1, 2, 3}})
			c.Client().Write("t", testclient.Numbers(3)...)
			c.Client(kgo.ConsumeTopics("t")).ReadSorted(3)
		})
	}
}

func TestAMigrationLocksNobodyOut(t *testing.T) {
	t.Parallel()
	const authorizer = "authorizer.class.name=" + settings.StandardAuthorizer
	contents := func(dir string) map[string]string {
		files := make(map[string]string)
		for _, path := range append(virtual.Glob(vfs.OS(), filepath.Join(dir, "*")), virtual.Glob(vfs.OS(), filepath.Join(dir, "*", "*"))...) {
			b, _ := vfs.ReadFile(vfs.OS(), path, 1<<20) // a directory counts as empty
			files[path] = string(b)
		}
		return files
	}
	dir := t.TempDir()
	writeOldData(t, vfs.OS(), dir, meta.Version2, 1, 1)
	before := contents(dir)
	err := brokertest.LaunchWith(t, dir, broker.Options{Logger: brokertest.Logger(t)}, authorizer).Ended()
	if err == nil || !strings.Contains(err.Error(), "Start the nodes with allow.everyone.if.no.acl.found=true") {
		t.Errorf("the start ends with %v", err)
	}
	if len(before) == 0 || !maps.Equal(before, contents(dir)) {
		t.Error("the refused start has changed the data directory")
	}
	b := brokertest.Start(t, dir, authorizer, "allow.everyone.if.no.acl.found=true")
	b.Client().CreateTopic("t", 1, 1)
	b.Stop()
	brokertest.Start(t, dir, authorizer)

	dir = t.TempDir() // the release of this version has enforced ACLs already
	writeOldData(t, vfs.OS(), dir, meta.Version3, 1, 1)
	brokertest.Start(t, dir, authorizer).Stop()
	requireStoredVersion(t, dir, meta.Required)
}

// Release 0.5 ignores process.roles. After a migration, it could no longer take over from nodes that refuse their role.
func TestABrokerWithTheRoleOfAControllerMigratesNothing(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	writeOldData(t, vfs.OS(), dir, meta.Version5, 1, 1)
	address := "127.0.0.1:" + brokertest.FreePort(t)
	voter := []string{"raft.addr=" + address, "controller.quorum.voters=1@" + address, "cluster.ssl.required=false"}
	err := brokertest.LaunchWith(t, dir, broker.Options{Logger: brokertest.Logger(t)}, append(voter, "process.roles=controller")...).Ended()
	if err == nil || !strings.Contains(err.Error(), "write process.roles=broker,controller") {
		t.Errorf("the start ends with %v", err)
	}
	requireStoredVersion(t, dir, meta.Version5)
	brokertest.Start(t, dir, append(voter, "process.roles=broker,controller")...).Stop()
	requireStoredVersion(t, dir, meta.Required)
}

// listenAsRelease05 answers handshakes as that release answers those of this one. The channel receives after each.
func listenAsRelease05(t *testing.T, port string) <-chan struct{} {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:"+port)
	require.NoError(t, err)
	t.Cleanup(func() { l.Close() })
	answered := make(chan struct{}, 1)
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			conn.SetDeadline(time.Now().Add(time.Minute))
			var head [16]byte
			if _, err := io.ReadFull(conn, head[:]); err == nil {
				io.CopyN(io.Discard, conn, int64(binary.BigEndian.Uint32(head[12:])))
				conn.Write([]byte("chronik\x01\x00\x05\x02\x00\x00\x00\x02no"))
				select {
				case answered <- struct{}{}:
				default:
				}
			}
			conn.Close()
		}
	}()
	return answered
}

// The only voter needs nobody else to migrate, so nothing but the old broker's answer holds it back.
func TestANodeStopsBeforeItMigratesUnderAnOldNode(t *testing.T) {
	t.Parallel()
	for _, voters := range [][]model.NodeID{{1}, {1, 2, 3}} {
		layout := brokertest.NewLayout(t)
		writeOldData(t, vfs.OS(), layout.Dirs[0], meta.Version5, 1, voters...)
		listenAsRelease05(t, layout.Raft[1])
		err := brokertest.LaunchWith(t, layout.Dirs[0], broker.Options{Logger: brokertest.Logger(t)},
			"node.id=1", "raft.addr=127.0.0.1:"+layout.Raft[0], "peers="+layout.Peers(1)).Ended()
		if err == nil || strings.Count(err.Error(), "node 2 runs chronik 0.5") != 1 || !strings.Contains(err.Error(), "stop all nodes") {
			t.Errorf("with the voters %v, the start ends with %v", voters, err)
		}
		requireStoredVersion(t, layout.Dirs[0], meta.Version5)
	}
}

func TestAMigratedClusterGoesOnWithoutAnOldNode(t *testing.T) {
	t.Parallel()
	logged := new(logtest.Buffer)
	c := brokertest.StartCluster(t, slog.New(slog.NewTextHandler(logged, nil)), []int{1, 2, 3})
	c.Stop(1, 2, 3)
	answered := listenAsRelease05(t, c.Layout.Raft[2])
	c.Start(1, 2)
	for range 5 {
		<-answered
	}
	c.Stop(1, 2)
	if all := strings.Join(logged.Take(), ""); strings.Count(all, "release=0.5") != 2 || strings.Contains(all, "cannot run beside") {
		t.Errorf("want one warning from each node:\n%s", all)
	}
}
