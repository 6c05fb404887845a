package metrics

import (
	"strconv"
	"time"

	"github.com/chronik/chronik/internal/api"
	"github.com/chronik/chronik/internal/audit"
	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/histogram"
	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/quorum"
	"github.com/chronik/chronik/internal/server"
	"github.com/chronik/chronik/internal/share"
	"github.com/chronik/chronik/internal/storage"
)

// scrape holds the values of one scrape. Each source is asked once.
type scrape struct {
	node    model.NodeID
	version string
	now     time.Time
	started time.Time

	cluster  cluster
	quorum   quorum.Status
	server   server.Stats
	requests []requests
	topics   api.Stats
	commits  storage.CommitStats
	disk     disk
	logDirs  []logDirUsage
	process  process
	audit    audit.Stats
	groups   group.Stats
	shares   share.Stats

	elections, recentElections, recentCommits histogram.Snapshot

	unclean int64 // elections

	// Rates of the quorum cover the time since these counts.
	quorumBefore   quorum.Counts
	quorumBeforeAt time.Time

	committed, aborted histogram.Snapshot // transactions

	replicas    replicas
	replication replication
}

// requests has the counts of one API.
type requests struct {
	api.RequestStats
	recent histogram.Snapshot
}

type disk struct {
	total, free float64 // bytes
	known       bool
	fenced      bool
}

// logDirUsage is of the file system that a log directory is on, in bytes.
type logDirUsage struct {
	path        string
	total, free float64
	full        float64 // 1: producers are refused
	kept        float64 // of deleted topics
}

type replication struct {
	shrunk, expanded, refused, received, sent int64
	receivedThrottled, sentThrottled, waiting int64
}

// gather asks every source once.
func (m *Metrics) gather(now time.Time) *scrape {
	m.mu.Lock()
	defer m.mu.Unlock()
	from := &m.sources
	s := &scrape{
		node: from.Node, version: from.Version, now: now, started: m.started,
		cluster: clusterOf(from.Image(), from.Node, from.Incarnation), quorum: from.Quorum(), server: from.Server(),
		topics: from.Requests(), commits: from.Commits(), process: thisProcess(), groups: from.Groups(), shares: from.Shares(),
		elections: from.Elections.took.Snapshot(), unclean: from.Elections.unclean.Load(),
		committed: from.Transactions.committed.Snapshot(), aborted: from.Transactions.aborted.Snapshot(),
	}
	for _, r := range s.topics.Requests {
		if m.mu.requests[r.Name] == nil {
			m.mu.requests[r.Name] = new(recent)
		}
		s.requests = append(s.requests, requests{r, m.mu.requests[r.Name].of(r.Took, now)})
	}
	s.recentCommits = m.mu.commits.of(s.commits.Took, now)
	s.recentElections = m.mu.elections.of(s.elections, now)
	s.quorumBefore, s.quorumBeforeAt = m.mu.quorum.before(s.quorum.Counts, now)
	s.disk.fenced = from.Disk.Err() != nil
	if u, err := from.Disk.Usage(); err == nil {
		s.disk.known, s.disk.total, s.disk.free = true, float64(u.TotalBytes), float64(u.FreeBytes)
	}
	for _, dir := range from.LogDirs {
		if u, err := dir.Usage(); err == nil {
			s.logDirs = append(s.logDirs, logDirUsage{dir.Path, float64(u.TotalBytes), float64(u.FreeBytes), number(dir.Full() != nil), float64(dir.Kept())})
		}
	}
	if from.Audit != nil {
		s.audit = from.Audit.Stats()
	}
	r := from.Replication
	s.replication = replication{
		r.shrunk.Load(), r.expanded.Load(), r.refused.Load(), r.received.Load(), r.sent.Load(),
		r.receivedThrottled.Load(), r.sentThrottled.Load(), r.waiting.Load(),
	}
	s.replicas.each = make([]replica, 0, m.mu.replicas)
	s.replicas.followers = make([]Follower, 0, m.mu.followers)
	s.replicas.look(from.Partitions, from.Node)
	m.mu.replicas, m.mu.followers = len(s.replicas.each), len(s.replicas.followers)
	return s
}

// replicas has the replicas on this node.
type replicas struct {
	each      []replica
	followers []Follower // of all replicas, in the order of each

	leading, offline, underReplicated, underMinInsync, atMinInsync int

	transactions int       // open
	late         int       // partitions
	oldestSince  time.Time // of them; zero without any
}

// replica is the copy of a Partition that a scrape keeps: Followers is valid only while it is yielded.
type replica struct {
	Partition // without Followers
	number    string
	leading   bool
	followers int // how many entries of replicas.followers belong to it
}

func (r *replicas) look(all Partitions, node model.NodeID) {
	for p := range all {
		kept := replica{Partition: *p, number: strconv.Itoa(int(p.Partition)), leading: p.Leader == node, followers: len(p.Followers)}
		kept.Followers = nil
		r.each = append(r.each, kept)
		r.followers = append(r.followers, p.Followers...)
		if p.Offline != nil {
			r.offline++
		}
		if !kept.leading {
			continue
		}
		r.leading++
		r.transactions += p.Transactions
		r.late += int(number(p.Late))
		if p.Transactions > 0 && (r.oldestSince.IsZero() || p.OldestSince.Before(r.oldestSince)) {
			r.oldestSince = p.OldestSince
		}
		if p.UnderReplicated() {
			r.underReplicated++
		}
		if kept.underMinInsync() {
			r.underMinInsync++
		}
		if kept.atMinInsync() {
			r.atMinInsync++
		}
	}
}

func (r *replica) underMinInsync() bool { return len(r.ISR) < r.MinInsync }
func (r *replica) atMinInsync() bool    { return len(r.ISR) == r.MinInsync }
