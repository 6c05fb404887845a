package metrics

import (
	"bufio"
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/coordinator/share"
	httpmemory "github.com/chronik/chronik/internal/gateway/memory"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/metadata/quorum"
	"github.com/chronik/chronik/internal/node/api"
	"github.com/chronik/chronik/internal/node/audit"
	"github.com/chronik/chronik/internal/node/httpapi"
	"github.com/chronik/chronik/internal/node/server"
	"github.com/chronik/chronik/internal/node/telemetry"
	"github.com/chronik/chronik/internal/platform/host"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// Sources are the components that a scrape reads: each once, one after the other. All are required unless marked.
type Sources struct {
	Node        model.NodeID
	Incarnation model.Incarnation
	Version     string // of the program

	// Image returns the newest metadata that this node has applied, or nil if there is none yet.
	Image        func() *meta.Image
	Quorum       func() quorum.Status
	Server       func() server.Stats
	Requests     func() api.Stats
	Commits      func() storage.CommitStats
	Groups       func() group.Stats
	Shares       func() share.Stats
	Partitions   Partitions
	Disk         Disk
	LogDirs      []LogDir // may be none
	Elections    *Elections
	Replication  *Replication
	Transactions *Transactions
	Audit        *audit.Log                // may be nil
	HTTP         *httpapi.Server           // may be nil
	HTTPMemory   *httpmemory.Budget        // may be nil
	Budget       *coordinator.Budget       // may be nil
	Producers    *producers.Budget         // may be nil
	Certificates func() []host.Certificate // may be nil
	// UnappliedSettings returns an item for each part of the node that cannot apply its dynamic settings. It may be nil.
	UnappliedSettings func() []string
	// Store is nil on a node without an object store.
	Store func() *Store
	// Mirrors may be nil.
	Mirrors func() Mirrors
	// Registry may be nil.
	Registry func() Registry
	// Clients returns the metrics that clients have pushed. It may be nil.
	Clients func(now time.Time) telemetry.Stats
	// CommitStall returns for how long a disk has been in a commit without finishing one. It may be nil.
	CommitStall func() time.Duration
	// LogFiles may be nil.
	LogFiles        *storage.WriteFiles
	UserReplicasMax int32 // max.replicas.per.user
	// Alarms returns the faults of the node's storage. It may be nil.
	Alarms func() []nodeinfo.Alarm
}

// Disk is the data directory.
type Disk struct {
	Usage func() (vfs.Usage, error)
	// Err returns why this directory or a log directory is fenced, or nil.
	Err func() error
}

// LogDir is one of the directories that hold partitions.
type LogDir struct {
	Path  string
	Usage func() (vfs.Usage, error)
	// Full returns why producers are refused for lack of space, or nil.
	Full func() error
	// SoftDeletedBytes returns the bytes of soft-deleted topics.
	SoftDeletedBytes func() int64
	Background       func() storage.BackgroundStats
	// Scrubbed returns the counts of the background check. It may be nil.
	Scrubbed func() storage.ScrubStats
	// KafkaFiles reports whether an adoption still keeps Kafka's files.
	KafkaFiles func() bool
}

func (s *Sources) complete() bool {
	return s.Image != nil && s.Quorum != nil && s.Server != nil && s.Requests != nil && s.Commits != nil && s.Groups != nil &&
		s.Shares != nil && s.Partitions != nil && s.Disk.Usage != nil && s.Disk.Err != nil &&
		s.Elections != nil && s.Replication != nil && s.Transactions != nil
}

// Metrics writes what Prometheus scrapes. Its methods may be called concurrently.
type Metrics struct {
	sources  Sources
	started  time.Time
	families [namingsEnd]func() []family // each made at its first scrape
	scraped  atomic.Int64                // when the last scrape began; Unix nanoseconds

	mu struct {
		sync.Mutex
		requests  map[string]*recent // by the API's name
		commits   recent
		elections recent
		quorum    earlierCounts[quorum.Counts]
		replicas  int // number of replicas at the last scrape, to allocate as many at once
		followers int // of those replicas
	}
}

// New returns the metrics of a node. It starts nothing.
func New(s Sources) (*Metrics, error) {
	if !s.complete() {
		return nil, errors.New("metrics: a source is missing")
	}
	m := &Metrics{sources: s, started: time.Now()}
	for n := range namingsEnd {
		m.families[n] = sync.OnceValue(n.families)
	}
	m.mu.quorum.olderAt = m.started
	m.mu.requests = make(map[string]*recent)
	return m, nil
}

// Scraped returns when Write was last called; 1970 if it never was.
func (m *Metrics) Scraped() time.Time { return time.Unix(0, m.scraped.Load()) }

// ContentType is the content type of what Write writes.
const ContentType = "text/plain; version=0.0.4; charset=utf-8"

// writeBytes is the size of the buffer for writing.
const writeBytes = 64 << 10

// Write writes the metrics of a dialect in Prometheus's text format. An error is one of w.
func (m *Metrics) Write(w io.Writer, d Dialect) error {
	now := time.Now()
	m.scraped.Store(now.UnixNano())
	s := m.gather(now)
	if d.WithoutClients {
		s.clients.Pushers = nil
	}
	buffered := bufio.NewWriterSize(w, writeBytes)
	out := &output{w: buffered}
	all := m.families[d.naming]()
	for i := range all {
		if !d.withoutExporter || !all[i].ofExporter() {
			out.write(&all[i], s)
		}
	}
	return buffered.Flush()
}
