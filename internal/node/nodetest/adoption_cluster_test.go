package nodetest_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/kraft"
	"github.com/chronik/chronik/internal/node/adopt/inventory"
	"github.com/chronik/chronik/internal/node/adopt/txnrecovery"
	"github.com/chronik/chronik/internal/node/broker"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/inprocess"
	"github.com/chronik/chronik/internal/testkit/require"
)

const (
	adoptedClusterID = "4L6g3nShT-eMCtK--X86sw"
	adoptedDataDir   = "/data"
	// kafkaEpoch is the last leader epoch of all partitions. It has no records.
	kafkaEpoch      = 4
	kafkaProducerID = 1000
	// committedEnd is the end of the committed records in Kafka. Their transaction has no marker.
	committedEnd = 3
)

type adoptedNodes = []model.NodeID

// adoptedCluster is real nodes in virtual time, on directories as chronik-server adopt leaves them.
type adoptedCluster struct {
	t       *testing.T
	network *inprocess.Network
	kafka   *kraft.Cluster
	nodes   map[model.NodeID]*adoptedNode
	running sync.WaitGroup

	mu  sync.Mutex
	log bytes.Buffer
}

type adoptedNode struct {
	settings map[string]any
	fs       *vfs.Mem
	process  *inprocess.Process
	err      error // of the last process, once that has ended
}

func adoptedClusterPort(id model.NodeID) string { return fmt.Sprint("127.0.0.1:", 26200+id) }

func votersOf(ids ...model.NodeID) string {
	var items []string
	for _, id := range ids {
		items = append(items, fmt.Sprint(id, "@", adoptedClusterPort(id)))
	}
	return strings.Join(items, ",")
}

// withAdoptedCluster runs a test on a stopped Kafka with these brokers. Topic t has a partition on all of them, and one on each
// alone. In the first, broker 2 is behind, and broker 3 has a record that was never committed.
func withAdoptedCluster(t *testing.T, brokers, voters adoptedNodes, test func(*adoptedCluster)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		c := &adoptedCluster{t: t, network: inprocess.NewNetwork(time.Millisecond), nodes: make(map[model.NodeID]*adoptedNode)}
		inSync := slices.DeleteFunc(slices.Clone(brokers), func(id model.NodeID) bool { return id == 2 || id == 3 })
		topic := kraft.Topic{ID: model.UUID{1}, Name: "t", Partitions: []kraft.Partition{{Replicas: brokers, ELR: inSync, LeaderEpoch: kafkaEpoch}}}
		for _, id := range brokers {
			topic.Partitions = append(topic.Partitions, kraft.Partition{Replicas: adoptedNodes{id}, ISR: adoptedNodes{id}, LeaderEpoch: kafkaEpoch})
		}
		states := kraft.Topic{ID: model.UUID{2}, Name: transaction.StateTopic, Partitions: []kraft.Partition{{Replicas: brokers, ISR: brokers}}}
		c.kafka = &kraft.Cluster{Topics: []kraft.Topic{states, topic}}
		for _, id := range brokers {
			c.nodes[id] = &adoptedNode{settings: map[string]any{
				"log.dirs": adoptedDataDir, "controller.quorum.voters": votersOf(voters...), "controller.listener.names": "CONTROLLER",
				"listeners":           fmt.Sprintf("PLAINTEXT://%s,CONTROLLER://%s", inprocess.ClientAddress(int(id)), adoptedClusterPort(id)),
				"min.insync.replicas": 2, "log.retention.ms": -1,
			}}
			c.adopt(id, adoptedClusterID)
		}
		defer func() {
			c.kill(brokers...)
			c.running.Wait()
			<-time.After(time.Minute) // for probes that are under way
			if t.Failed() {
				t.Log(c.log.String())
			}
		}()
		test(c)
	})
}

// Write implements io.Writer for the nodes' logs.
func (c *adoptedCluster) Write(line []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.log.Write(line)
}

// adopt gives a node a new disk with its replicas.
func (c *adoptedCluster) adopt(id model.NodeID, cluster string) {
	fs := vfs.NewMem()
	c.nodes[id].fs = fs
	inv := &inventory.Inventory{Node: id, ClusterID: cluster, Metadata: c.kafka}
	linked := make(map[model.TopicPartition]*storage.KafkaLog)
	add := func(topic string, topicID byte, number model.Partition, records int) *inventory.Replica {
		name := model.TopicPartition{Topic: topic, Partition: number}
		dir := filepath.Join("/kafka", name.String())
		require.NoError(c.t, fs.MkdirAll(dir))
		require.NoError(c.t, vfs.WriteFile(fs, filepath.Join(dir, "00000000000000000000.log"), transactional(records)))
		log, err := storage.InspectKafkaLog(fs, dir, 0, 0)
		require.NoError(c.t, err)
		require.NoError(c.t, log.Link(dir, filepath.Join(adoptedDataDir, name.String()), model.UUID{topicID}))
		open, err := txnrecovery.ReadOpen(fs, dir, log.Producers())
		require.NoError(c.t, err)
		linked[name] = log
		inv.Replicas = append(inv.Replicas, inventory.Replica{
			Name: name, Topic: model.UUID{topicID}, End: log.End, LastEpoch: log.LastEpoch, Open: open,
		})
		return &inv.Replicas[len(inv.Replicas)-1]
	}
	add("t", 1, 0, committedEnd+map[model.NodeID]int{2: -1, 3: 1}[id])
	add("t", 1, model.Partition(id), committedEnd)
	add("deleted", 3, 0, 1)
	add(transaction.StateTopic, 2, 0, 0).States.IDs = []txnrecovery.History{{
		ID: "tx", Transactions: []txnrecovery.Transaction{{Producer: kafkaProducerID, State: transaction.CompleteCommit, First: true}},
	}}
	require.NoError(c.t, storage.WriteKafkaOffsetFiles(fs, adoptedDataDir, linked))
	require.NoError(c.t, inventory.Write(fs, adoptedDataDir, inv))
	identity := fmt.Appendf(nil, "version=1\nsoftware=chronik\nnode.id=%d\ndirectory.id=%s\n", id, model.NewUUID())
	require.NoError(c.t, vfs.WriteFile(fs, filepath.Join(adoptedDataDir, "meta.properties"), identity))
	require.NoError(c.t, vfs.WriteFile(fs, filepath.Join(adoptedDataDir, ".kafka_cleanshutdown"), nil))
	volume, err := fs.Volume(adoptedDataDir)
	require.NoError(c.t, err)
	require.NoError(c.t, volume.Sync())
}

// transactional returns a log with an open transaction of so many records.
func transactional(records int) (log []byte) {
	for i := range records {
		b := record.NewBuilder(record.BuildOptions{
			BaseOffset: model.Offset(i), LeaderEpoch: kafkaEpoch - 1, Transactional: true,
			Producer: &record.Producer{ID: kafkaProducerID, BaseSequence: model.Sequence(i)},
		})
		b.Append(model.TimestampOf(time.Now()), nil, []byte("x"))
		log = append(log, b.Build()...)
	}
	return log
}

func (c *adoptedCluster) set(name string, value any) {
	for _, n := range c.nodes {
		n.settings[name] = value
	}
}

func (c *adoptedCluster) start(ids ...model.NodeID) {
	for _, id := range ids {
		c.startUntil(id, 0)
	}
}

// startUntil starts a node whose machine loses power just before it changes its disk for the nth time; 0 is never.
func (c *adoptedCluster) startUntil(id model.NodeID, nth int64) {
	n := c.nodes[id]
	config, err := inprocess.Configure(int(id), nil, n.settings)
	require.NoError(c.t, err)
	var p *inprocess.Process
	var changes atomic.Int64
	fs := vfs.NewFaulty(n.fs, func(op vfs.Op) error {
		if op.Kind.Changes() && changes.Add(1) == nth {
			p.Kill(false)
			return io.ErrClosedPipe
		}
		return nil
	})
	p, err = inprocess.NewProcess(c.network, broker.Options{Config: config, FS: fs, Logger: slog.New(slog.NewTextHandler(c, nil)).With("on", id)})
	require.NoError(c.t, err)
	n.process = p
	c.running.Go(func() { p.Run(func(err error) { n.err = err }) })
}

// kill ends processes, and drops what they have not synced.
func (c *adoptedCluster) kill(ids ...model.NodeID) {
	for _, id := range ids {
		if n := c.nodes[id]; n.process != nil {
			n.process.Kill(false)
			<-n.process.Ended()
			n.fs, n.process = n.fs.Crash(), nil
		}
	}
}

func (c *adoptedCluster) await(what string, done func() bool) {
	c.t.Helper()
	for deadline := time.Now().Add(2 * time.Minute); !done(); <-time.After(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			for id, n := range c.nodes {
				if n.process != nil && !n.process.Running() {
					<-n.process.Ended()
					c.t.Logf("node %d has stopped: %v", id, n.err)
				}
			}
			c.t.Fatalf("waited in vain for %s", what)
		}
	}
}

func (c *adoptedCluster) awaitLog(text string) {
	c.t.Helper()
	c.await("the log line "+text, func() bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		return bytes.Contains(c.log.Bytes(), []byte(text))
	})
}

func (c *adoptedCluster) awaitFailure(id model.NodeID, text string) {
	c.t.Helper()
	n := c.nodes[id]
	c.await(fmt.Sprint("node ", id, " to stop"), func() bool { return !n.process.Running() })
	if n.err == nil || !strings.Contains(n.err.Error(), text) {
		c.t.Fatalf("node %d has stopped with %v, want %q", id, n.err, text)
	}
}

func (c *adoptedCluster) has(id model.NodeID, name inventory.Name) bool {
	_, err := c.nodes[id].fs.Stat(name.Path(adoptedDataDir))
	return err == nil
}

// ask sends a request in a version without tagged fields.
func (c *adoptedCluster) ask(id model.NodeID, version int16, request kmsg.Request) kmsg.Response {
	conn, err := c.network.Attach(inprocess.ClientMachine).Dial(c.t.Context(), inprocess.ClientAddress(int(id)))
	require.NoError(c.t, err)
	defer conn.Close()
	request.SetVersion(version)
	_, err = conn.Write(kmsg.NewRequestFormatter().AppendRequest(nil, request, 1))
	require.NoError(c.t, err)
	var header [8]byte
	_, err = io.ReadFull(conn, header[:])
	require.NoError(c.t, err)
	body := make([]byte, binary.BigEndian.Uint32(header[:])-4)
	_, err = io.ReadFull(conn, body)
	require.NoError(c.t, err)
	response := request.ResponseKind()
	require.NoError(c.t, response.ReadFrom(body))
	return response
}

// serves reports whether a node leads a partition of t and has its committed records, with their marker. It fails the test
// at a response that would make a consumer at Kafka's end reset its position.
func (c *adoptedCluster) serves(id model.NodeID, partition int32) bool {
	c.t.Helper()
	if p := c.nodes[id].process; p == nil || !p.Serving() {
		return false
	}
	epochs := kmsg.NewPtrOffsetForLeaderEpochRequest()
	epochs.Topics = []kmsg.OffsetForLeaderEpochRequestTopic{{Topic: "t", Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{
		{Partition: partition, CurrentLeaderEpoch: -1, LeaderEpoch: kafkaEpoch},
	}}}
	end := c.ask(id, 3, epochs).(*kmsg.OffsetForLeaderEpochResponse).Topics[0].Partitions[0]
	fetch := kmsg.NewPtrFetchRequest()
	fetch.IsolationLevel, fetch.MaxBytes = 1, 1<<20
	fetch.Topics = []kmsg.FetchRequestTopic{{Topic: "t", Partitions: []kmsg.FetchRequestTopicPartition{
		{Partition: partition, CurrentLeaderEpoch: -1, FetchOffset: committedEnd, PartitionMaxBytes: 1 << 20},
	}}}
	got := c.ask(id, 11, fetch).(*kmsg.FetchResponse).Topics[0].Partitions[0]
	retriable := []int16{0, 5, 6} // LEADER_NOT_AVAILABLE, NOT_LEADER_OR_FOLLOWER
	if !slices.Contains(retriable, end.ErrorCode) || !slices.Contains(retriable, got.ErrorCode) ||
		end.ErrorCode == 0 && end.EndOffset != committedEnd || len(got.AbortedTransactions) > 0 {
		c.t.Fatalf("node %d answers for partition %d with %+v and %+v", id, partition, end, got)
	}
	return end.ErrorCode == 0 && got.ErrorCode == 0 && got.HighWatermark == committedEnd+1 && got.LastStableOffset == committedEnd+1
}

// awaitServing waits until these nodes serve their partitions, and are in sync with the same log for the common one.
func (c *adoptedCluster) awaitServing(ids ...model.NodeID) {
	c.t.Helper()
	c.await(fmt.Sprint("the partitions of the nodes ", ids), func() bool {
		common := slices.ContainsFunc(ids, func(id model.NodeID) bool { return c.serves(id, 0) })
		return common && !slices.ContainsFunc(ids, func(id model.NodeID) bool { return !c.serves(id, int32(id)) })
	})
	c.awaitInSync(ids...)
}

func (c *adoptedCluster) awaitInSync(ids ...model.NodeID) {
	c.t.Helper()
	c.await(fmt.Sprint("node ", ids[0]), c.nodes[ids[0]].process.Serving)
	first := c.nodes[ids[0]].process.Broker
	c.await(fmt.Sprint("the ISR ", ids), func() bool {
		p := first.Image().Topics.ByName("t").Partitions[0]
		return slices.Equal(p.ISR, ids) && len(p.Lost) == 0
	})
	logs := make(map[string]bool)
	for _, id := range ids {
		logs[string(c.logOf(id, "t-0"))] = true
	}
	if len(logs) != 1 || first.Image().ClusterID != adoptedClusterID {
		c.t.Fatalf("cluster %s has the replicas %q", first.Image().ClusterID, slices.Collect(maps.Keys(logs)))
	}
}

// logOf returns the batches in a partition's directory.
func (c *adoptedCluster) logOf(id model.NodeID, partition string) (log []byte) {
	fs, dir := c.nodes[id].fs, filepath.Join(adoptedDataDir, partition)
	entries, _ := fs.ReadDir(dir) // none if it is missing
	for _, e := range entries {
		if strings.HasSuffix(e.Name, ".log") {
			data, err := vfs.ReadFile(fs, filepath.Join(dir, e.Name), 1<<30)
			require.NoError(c.t, err)
			for b, rest, err := record.Split(data); err == nil; b, rest, err = record.Split(rest) {
				log = append(log, b...)
			}
		}
	}
	return log
}
