package monthtest

import (
	"log/slog"
	"maps"
	"strings"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/node/broker"
	"github.com/chronik/chronik/internal/node/metrics"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/inprocess"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

// node is a machine, which runs one process after another.
type node struct {
	disk    *vfs.Mem
	process atomic.Pointer[inprocess.Process] // nil while the node is down
	metrics *metrics.Metrics
}

// settingsOf returns all that differs from the defaults.
func settingsOf(id int) map[string]any {
	return map[string]any{
		// Kafka's defaults. A heartbeat every 400 ms would add five minutes of CPU time.
		"broker.heartbeat.interval.ms": 2000, "broker.session.timeout.ms": 9000,
		// One member of a group stays for the whole month. Its session keeps the default of 45 s.
		"group.consumer.heartbeat.interval.ms": 30_000, "group.consumer.max.heartbeat.interval.ms": 30_000,
		// The background check rests 20 times as long as a pass takes. At the default rate it reads these small logs every minute.
		"log.scrub.bytes.per.second": 32 << 10,
		// The cleaner looks at every log after each pause, which is 15 s by default.
		"log.cleaner.backoff.ms": 120_000,
		// Delegation tokens need a secret, and a listener with logins.
		"delegation.token.secret.key": strings.Repeat("secret", 8), "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256",
		"listeners": "PLAINTEXT://" + inprocess.ClientAddress(id) + ",SASL_PLAINTEXT://" + inprocess.LoginAddress(id),
		"listener.name.sasl_plaintext.plain.sasl.jaas.config": `org.apache.kafka.common.security.plain.PlainLoginModule required user_owner="secret";`,
		// These are the defaults, which inprocess.Configure lowers.
		"offsets.topic.num.partitions": 50, "log.dir.reserve.bytes": -1,
		"log.dir": virtual.Dir,
	}
}

// settleTime is how long the cluster gets after a node has come or gone, before clients go on.
const settleTime = time.Minute

// start starts nodes on the disks that they have had.
func (m *month) start(ids ...int) {
	for _, id := range ids {
		n, settings := &m.nodes[id-1], settingsOf(id)
		maps.Copy(settings, m.settings)
		config, err := inprocess.Configure(id, []int{1, 2, 3}, settings)
		require.NoError(m.t, err)
		if n.disk == nil {
			n.disk = vfs.NewMem()
		}
		p, err := inprocess.NewProcess(m.network, broker.Options{
			Config: config, FS: n.disk, Logger: slog.New(nodeLog{m, id}),
			Cores: 2, // so that the number of replication streams is the same on every machine
		})
		require.NoError(m.t, err)
		n.process.Store(p)
		go p.Run(func(err error) {
			if err != nil && !p.Killed() {
				m.report("a node has failed", err)
			}
		})
	}
	time.Sleep(settleTime)
	for _, id := range ids {
		n := &m.nodes[id-1]
		if !n.process.Load().Serving() {
			m.t.Fatalf("node %d does not serve %v after its start", id, settleTime)
		}
		var err error
		n.metrics, err = n.process.Load().Broker.NewMetrics()
		require.NoError(m.t, err)
	}
}

// ending is how a process ends.
type ending int

const (
	stopped ending = iota
	killed
	powerLost
)

// end ends the processes of nodes, all at the same time.
func (m *month) end(how ending, ids ...int) {
	ended := map[*node]*inprocess.Process{}
	for _, id := range ids {
		n := &m.nodes[id-1]
		switch p := n.process.Swap(nil); {
		case p == nil:
		case how == stopped:
			p.Stop()
			ended[n] = p
		default:
			p.Kill(how == powerLost)
			ended[n] = p
		}
	}
	for n, p := range ended {
		<-p.Ended()
		n.metrics = nil
		if how == powerLost {
			n.disk = n.disk.Crash()
		}
	}
	time.Sleep(settleTime)
}

func (m *month) restart(how ending, ids ...int) {
	m.end(how, ids...)
	m.start(ids...)
}

// up yields the nodes that run, with their ids.
func (m *month) up(yield func(int, *node) bool) {
	for i := range m.nodes {
		if n := &m.nodes[i]; n.process.Load() != nil && !yield(i+1, n) {
			return
		}
	}
}

func (m *month) controller() int {
	quorum, err := m.operator.Quorum(m.t.Context())
	require.NoError(m.t, err)
	return int(quorum.LeaderID)
}
