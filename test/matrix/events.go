package matrix

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/test/interop/harness"
)

// event is a column of the matrix.
type event struct {
	name, what string
	// run gets running nodes, a topic for each client, and clients that are idle. It returns with consumers that run.
	run func(*trial)

	replicas     [][]int32 // of each topic's partitions; by default two partitions on all nodes, which nodes 1 and 2 lead
	topic        []string  // the topics' settings
	node         []string  // settings that only chronik's nodes get
	options      []string  // of the clients' programs
	racks        bool      // each node has a rack, and followers serve consumers
	clientRack   bool      // clients that can name a rack name that of node 3
	proxies      bool      // the clients' connections go through the site's network
	nodeProxies  bool      // so do those between nodes
	encrypts     bool      // the clients' proxies change the records of each attempt
	idempotence  bool      // only idempotent producers take part
	bucket       bool      // the topics are tiered
	transactions bool      // producers write transactions; only libraries that can take part
	dedicated    bool      // nodes 1 to 3 are only brokers, and nodes 4 to 6 their controllers
	assigns      bool      // consumers that can assign themselves partitions 0 and 1, instead of joining their group
	onlyChronik  bool      // Kafka has nothing like it
}

// events returns all events.
func events() []event {
	pairs, rolled := [][]int32{{1, 2}, {2, 3}}, "segment.ms=2000"
	return append([]event{
		{name: "rolling-restart", what: "Each node is restarted in turn.", run: rollingRestart},
		{name: "stop-all", what: "All nodes are stopped together and started again, twice.", run: stopAll},
		{name: "kill-all", what: "All nodes are killed and started again.", run: killAll},
		{name: "pause-all", what: "All nodes hang for 12 s.", run: pauseAll},
		{name: "killed-leader", what: "A leader is killed, and returns.", run: killedLeader},
		{name: "move", what: "Replicas and leaders move to other nodes, three times.", run: moves, replicas: pairs},
		{name: "dropped-connections", what: "Responses get lost, and then the connections break. This happens five times.",
			run: droppedConnections, proxies: true},
		{name: "compaction", what: "Compaction empties segments, a replica moves, and a new consumer reads from the start.",
			run: compaction, replicas: pairs, topic: []string{"cleanup.policy=compact", rolled, "min.cleanable.dirty.ratio=0.01"}},
		{name: "retention", what: "Retention deletes the records at a group's committed offsets.", run: retention, topic: []string{rolled}},
		{name: "retention-racks", what: "Like `retention`, but consumers set `client.rack`.",
			run: retention, topic: []string{rolled}, racks: true, clientRack: true},
		{name: "followers", what: "Consumers with `client.rack` start beyond the log's end, and read from a follower that restarts.",
			run: followers, racks: true, clientRack: true},
		{name: "rack-networks", what: "Like `followers`, but the nodes derive a consumer's rack from its address (`client.rack.networks`).",
			run: followers, racks: true, node: []string{"client.rack.networks=127.0.0.0/8=rack-3"}},
		{name: "offline-partition", what: "One partition of the topic is offline, and the others are used.", run: offlinePartition,
			replicas: [][]int32{{1}, {2}, {3}}},
		{name: "cut-off-leader", what: "For a while, a leader reaches its clients but not the other nodes.", run: cutOffLeader,
			proxies: true, nodeProxies: true},
		{name: "no-controller", what: "No node can reach another for 10 s, while consumers start.", run: noController,
			proxies: true, nodeProxies: true},
		{name: "first-batches", what: "Leaders change while a producer's first batches are in flight.", run: firstBatches, proxies: true,
			replicas: [][]int32{{1, 2, 3}, {2, 3, 1}, {1, 3, 2}}},
		{name: "possible-loss", what: "A partition's only replica restarts from an old copy of its data.",
			run: possibleLoss, replicas: [][]int32{{3}, {3}}},
		{name: "restore", what: "The cluster is lost, and restored from its object store. Clients restart.",
			run: restore, bucket: true, onlyChronik: true},
		{name: "promotion", what: "A mirror (a read-only copy of the cluster) becomes writable. Clients restart there.",
			run: promotion, onlyChronik: true},
		{name: "early-at-mirror", what: "Clients use a mirror that is still read-only. Writes fail, and consumers beyond the log's end wait.",
			run: earlyAtMirror},
		{name: "transactions-dropped", what: "Like `dropped-connections`, with transactional producers.",
			run: droppedConnections, proxies: true, transactions: true},
		{name: "transaction-timeout", what: "A transaction times out before its commit.", run: transactionTimeout, transactions: true,
			options: []string{"transaction.timeout.ms=10000"}},
	}, slices.Concat(outageEvents(), coordinatorEvents(), slowReadEvents(), retryEvents())...)
}

// settings returns the event's settings for the nodes.
func (e event) settings(t *trial) []string {
	switch {
	case t.onKafka:
		return nil
	case e.bucket:
		t.NoError(os.MkdirAll(filepath.Join(t.dir, "bucket"), 0o755))
		return []string{"remote.storage.url=" + t.bucketURL(), "log.remote.storage.enable=true", "remote.storage.lag.max.ms=2000"}
	default:
		return e.node
	}
}

func (t *trial) bucketURL() string { return "file://" + filepath.Join(t.dir, "bucket") }

// arguments returns the event's options for a client's program.
func (e event) arguments(c *client) []string {
	if e.assigns && c.Assigns {
		return append([]string{"assign=2"}, e.options...)
	}
	if e.clientRack && c.Racks {
		return append([]string{"rack=rack-3"}, e.options...)
	}
	return e.options
}

func rollingRestart(t *trial) {
	t.begin()
	t.send(load{handover: true})
	for _, id := range t.AllIDs() {
		t.stop(id)
		t.awaitDeposed(id)
		t.start(id)
		t.pass(time.Second)
	}
}

func stopAll(t *trial) {
	t.begin()
	for range 2 {
		t.stop(t.AllIDs()...)
		t.pass(2 * time.Second)
		t.start(t.AllIDs()...)
		t.flow("after a start")
	}
}

func killAll(t *trial) {
	t.begin()
	t.signal((*cluster.Node).Kill, t.AllIDs()...)
	t.pass(2 * time.Second)
	t.start(t.AllIDs()...)
}

func pauseAll(t *trial) {
	t.begin()
	t.signal((*cluster.Node).Pause, t.AllIDs()...)
	t.pass(12 * time.Second) // longer than the nodes' sessions in both systems
	t.signal((*cluster.Node).Resume, t.AllIDs()...)
	t.awaitInSync()
}

func killedLeader(t *trial) {
	t.begin()
	t.move(t.replicas...) // node 1 leads, whatever has happened since the start
	t.signal((*cluster.Node).Kill, 1)
	t.awaitDeposed(1)
	t.flowMeanwhile("without the killed node")
	t.start(1)
}

func moves(t *trial) {
	t.begin()
	t.send(load{handover: true})
	for _, replicas := range [][][]int32{{{3, 2}, {1, 3}}, {{1, 3}, {2, 1}}, {{2, 1}, {3, 2}}} {
		t.move(replicas...)
		t.flow("after a move")
	}
}

func droppedConnections(t *trial) {
	t.begin()
	t.loseResponses()
}

// loseResponses discards what clients are sent for a while, and then breaks their connections, five times.
func (t *trial) loseResponses() {
	var dropped int
	for range 5 {
		t.network.block(func(_, to int) bool { return to == clients })
		t.pass(700 * time.Millisecond)
		dropped += t.network.heal()
		t.pass(2 * time.Second)
	}
	t.note("%d connections were dropped", dropped)
	t.NoError(harness.ErrorUnless(dropped >= len(t.clients), "only %d connections were dropped", dropped))
}

// compaction moves only partition 0, so that consumers meet both a log that was cleaned in place and a copy of one.
func compaction(t *trial) {
	t.send(load{})
	t.flow("at the start")
	t.send(load{overwrite: true})
	for _, replicas := range [][]int32{{2, 1}, {1, 2}, {2, 1}} { // each leader epoch gets segments of its own
		t.move(replicas, t.replicas[1])
		t.pass(4 * time.Second)
	}
	t.drain()
	t.pass(3 * time.Second)
	t.send(load{})
	t.flow("in a new segment") // the cleaner leaves the newest one alone
	t.drain()
	for _, c := range t.clients {
		t.await(func(context.Context) (err error) {
			log := t.readLog(c.id())
			c.locked(func() {
				own := func(s send) bool { return !strings.HasPrefix(s.key, "shared") }
				sent := len(slices.DeleteFunc(slices.Clone(c.sends), own))
				left := len(slices.DeleteFunc(log, func(r record) bool { return own(c.sends[r.value]) }))
				err = harness.ErrorUnless(left <= sent/2 || len(c.faults) > 0, "%s is not compacted", c.id())
			})
			return err
		})
	}
	t.move([]int32{3, 1}, t.replicas[1])
	t.send(load{})
	t.consume()
}

func retention(t *trial) {
	t.commit(func(string, int32) int64 { return 1 })
	t.send(load{expendable: true})
	t.flow("at the start")
	t.configure("retention.ms", "1000")
	t.await(func(context.Context) (err error) {
		t.offsets(t.Admin.ListStartOffsets).Each(func(start kadm.ListedOffset) {
			if start.Offset <= 1 {
				err = fmt.Errorf("retention has not passed offset 1 of %s", start.Topic)
			}
		})
		return err
	})
	t.configure("retention.ms", "-1")
	t.pass(3 * time.Second) // the nodes learn of it, and the last segment that may expire ends
	t.begin()
}

func followers(t *trial) {
	t.commit(func(string, int32) int64 { return 1_000_000 })
	t.send(load{})
	t.flow("at the start")
	t.move(t.replicas...) // node 3 follows
	t.consume()
	t.flow("from an offset beyond the end")
	if !t.onKafka {
		t.pass(2 * time.Second)
		served := t.counted(3, "bytesout_total")
		t.note("the follower has served %v", served)
		var wanted bool
		t.each(func(c *client) { wanted = wanted || c.Racks && len(c.faults) == 0 })
		t.NoError(harness.ErrorUnless(len(served) > 0 || !wanted, "no client has read from the follower"))
	}
	t.stop(3)
	t.pass(2 * time.Second)
	t.start(3)
}

func offlinePartition(t *trial) {
	t.begin()
	t.drain()
	t.send(load{partitions: []int{0, 1}})
	t.stop(3)
	t.awaitPartitions(t.topics(), "only partition 2 is offline", func(p kmsg.MetadataResponseTopicPartition) bool {
		return (p.Leader < 0) == (p.Partition == 2)
	}, 1, 2)
	t.pass(7 * time.Second) // kafka-go refreshes its metadata within 6 s
	t.flowMeanwhile("beside an offline partition")
	t.start(3)
}

// cutOffLeader first makes the leader deaf, so that its followers may have batches which it never acknowledges.
func cutOffLeader(t *trial) {
	t.begin()
	t.move(t.replicas...)
	t.network.block(func(from, to int) bool { return to == 1 && from > 1 })
	t.pass(time.Second)
	t.network.block(func(from, to int) bool { return to == 1 && from > 1 || from == 1 && to > 1 })
	t.awaitDeposed(1)
	t.flowMeanwhile("while the leader is cut off")
	t.network.heal()
	t.awaitInSync()
	t.move(t.replicas...)
}

func noController(t *trial) {
	t.send(load{})
	t.flow("at the start")
	t.network.block(func(from, to int) bool { return from != clients && to != clients && from != to })
	t.pass(4 * time.Second) // the nodes notice
	t.consume()
	t.pass(6 * time.Second)
	t.NoError(harness.ErrorUnless(t.network.heal() > 0, "no connection was cut"))
	t.awaitInSync()
}

// firstBatches loses the first batches for partition 0 on their way to node 1. Clients learn of its new leader through the
// errors of partition 1, and those that allow it send later batches there before they repeat the first. Partition 2 only
// opens the connections to node 1.
func firstBatches(t *trial) {
	t.send(load{partitions: []int{1, 2}})
	t.flow("at the start")
	t.drain()
	t.network.block(func(from, to int) bool { return from == clients && to == 1 })
	t.send(load{partitions: []int{0, 1}})
	t.pass(time.Second)
	t.move([]int32{3, 1, 2}, []int32{3, 2, 1}, t.replicas[2])
	t.pass(4 * time.Second)
	t.NoError(harness.ErrorUnless(t.network.heal() > 0, "no batch was in flight"))
	t.begin()
	if !t.onKafka {
		t.note("the new leader has refused batches of %v", t.counted(3, "failedproducerequests_total"))
	}
}

func possibleLoss(t *trial) {
	data := t.Node(3).DataDir
	t.begin()
	t.drain()
	t.stop(3)
	t.NoError(os.CopyFS(data+".old", os.DirFS(data)))
	t.start(3)
	t.send(load{expendable: true})
	t.flow("after the copy")
	t.pass(2 * time.Second)
	t.drain()
	t.stop(3)
	t.NoError(os.RemoveAll(data))
	t.NoError(os.Rename(data+".old", data))
	t.start(3)
	if !t.onKafka {
		_, err := os.Stat(filepath.Join(data, "possible-loss"))
		t.NoError(err)
	}
}

func restore(t *trial) {
	t.begin()
	t.drain()
	saved := time.Now()
	t.send(load{expendable: true})
	t.await(func(context.Context) error {
		var points []struct{ Time time.Time }
		t.NoError(json.Unmarshal([]byte(t.chronik("cluster", "restore", "--from", t.bucketURL(), "--list", "--format", "json")), &points))
		covers := slices.ContainsFunc(points, func(p struct{ Time time.Time }) bool { return p.Time.After(saved) })
		return harness.ErrorUnless(covers, "no restore point is from after %s", saved)
	})
	t.flow("after the restore point")
	t.killClients()
	t.signal((*cluster.Node).Kill, t.AllIDs()...)
	t.site = t.newSite(t.event.settings(t)...)
	t.chronik("cluster", "restore", "--from", t.bucketURL())
	t.startClients()
	t.begin()
}

// mirror starts a second site, which mirrors the clients' site.
func (t *trial) mirror() (source, standby *site) {
	source, standby = t.site, t.newSite()
	t.site = standby
	t.chronik("mirror", "create", "standby", "--source", strings.Join(source.bootstrap, ","))
	t.chronik("mirror", "status", "standby", "--wait")
	t.site = source
	return source, standby
}

func promotion(t *trial) {
	t.begin()
	_, standby := t.mirror()
	t.flow("while they are mirrored")
	t.drain()
	t.leave()
	t.killClients()
	t.site = standby
	t.chronik("mirror", "promote", "standby")
	t.startClients()
	t.begin()
}

// earlyAtMirror has the nearest situation on Kafka: offsets beyond the end, and a topic that refuses all records for good.
func earlyAtMirror(t *trial) {
	const refusal = "message.timestamp.before.max.ms"
	t.begin()
	standby, ahead := t.site, int64(1000)
	if !t.onKafka {
		var source *site
		source, standby = t.mirror()
		t.site, ahead = standby, 0
		t.chronik("mirror", "pause", "standby")
		t.site = source
		t.flow("while the mirror is paused")
	}
	t.catchUp()
	t.leave()
	t.killClients()
	ends := t.offsets(t.Admin.ListEndOffsets)
	t.site = standby
	t.commit(func(topic string, p int32) int64 { return ends[topic][p].Offset + ahead })
	if t.onKafka {
		t.configure(refusal, "0")
	}
	before := map[*client]map[record]int{}
	t.each(func(c *client) { before[c] = maps.Clone(c.deliveries) })

	t.startClients()
	t.consume()
	t.send(load{forbidden: true})
	t.pass(500 * time.Millisecond)
	t.drain()
	t.await(func(ctx context.Context) error {
		groups, err := t.Admin.DescribeGroups(ctx, t.topics()...)
		t.each(func(c *client) {
			err = errors.Join(err, harness.ErrorUnless(groups[c.id()].State == "Stable" || len(c.faults) > 0, "%s has not joined", c.id()))
		})
		return err
	})
	t.pass(3 * time.Second) // they fetch beyond the end
	if t.onKafka {
		t.configure(refusal, "3600000")
	} else {
		t.chronik("mirror", "resume", "standby")
		t.chronik("mirror", "promote", "standby", "--accept", "group")
	}
	t.send(load{})
	t.flow("after the promotion")
	t.each(func(c *client) {
		for r, times := range before[c] {
			if c.deliveries[r] > times {
				c.add(rewound, fmt.Sprintf("it has delivered %+v again", r))
			}
		}
	})
}

func transactionTimeout(t *trial) {
	t.begin()
	t.each(func(c *client) { c.hang = true })
	t.expect(producerStuck, "open a transaction", func(c *client) bool { return c.hanging })
	t.awaitNoOpenTransaction()
	t.each(func(c *client) { c.hang = false })
}
