package comparison

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/tools/bench/result"
)

// Shape is one kind of load. Records are produced with acks=all, to topics with a replica on
// each node, by a client with its defaults.
type Shape struct {
	Name         string
	Short        string // its name for Choose
	Reads        bool   // it consumes, from the start, what the shape before it produced to the topic
	Topic        string
	Partitions   int // 0 if the topic exists
	RecordBytes  int
	TopicConfig  []string // name=value
	JSON         bool     // values are JSON-like text instead of random bytes
	Compression  string   // empty for none
	RoundRobin   bool     // each record goes to the next partition, instead of 64 KiB to each
	CountBatches bool
	// Callers is the number of synchronous senders, which share Producers clients, or one. 0 means asynchronous sending at full speed.
	Callers int
	// Transactions is the number of records per transaction, or 0 for no transactions. Each of Producers runs one
	// transaction after the other.
	Transactions int
	Producers    int
	// InFlight is the number of records that each of Producers has in flight, without transactions.
	InFlight int
	// Rate is the number of records a second on a fixed schedule, or 0 for no limit.
	Rate float64
	// Records, if not 0, ends the load after so many.
	Records int64
	// Bytes, if not 0, ends it once the measured time has had so many, so that a fast disk does not fill up.
	Bytes int64
	// Keys, if not 0, is the number of different random keys. Each of Producers then sends asynchronously, with a linger of Linger.
	Keys int
	// Java replaces the producers with those of Kafka's Java client.
	Java bool
	// Consumers each read the whole topic at its tail, and measure the end-to-end latency. With transactions they use read_committed.
	Consumers int
	// Backlog is the number of records that are on disk before, for a consumer to read. The measured time ends when it has all.
	Backlog int64
	// Cleaned shapes fail unless both retention and compaction have removed records.
	Cleaned bool
	// Probed shapes have Nodes.ProbeDisk run beside them.
	Probed bool
	// Primed shapes first run for the length of their warm-up, and wait for all those records. The first write to a partition
	// is slow, and thousands of them take longer than a warm-up.
	Primed bool
	// DiskWrites, if not 0, is how many writes a second the disk allows each node.
	DiskWrites int

	WarmUp time.Duration
	Length time.Duration // the maximum measured time
	Verify bool          // everything that was acknowledged is read back
	// CommandConfig is the path of the clients' properties file, if the nodes need one.
	CommandConfig string
	// Groups are the flags for the chronik-bench groups load that Short names. They define such a shape completely. Its
	// WarmUp and Length only estimate its duration.
	Groups string

	lines       []line
	base        string // Short of an earlier shape that lines compare this one with, or whose records it reads
	main        bool   // it is also measured with otherDurability
	variant     string // that setting, if this is that form of it
	groupsRound string // is appended to Groups in the rounds of a warm-up
	scenario    string
	position    int // in the scenario
	// probe, if not nil, measures the nodes instead of a load.
	probe func(*turn, context.Context) (Loaded, error)
}

// with returns the shape with more lines, which get its name.
func (s Shape) with(lines ...line) Shape {
	for _, l := range lines {
		l.what = s.Name + ": " + l.what
		s.lines = append(slices.Clip(s.lines), l)
	}
	return s
}

// title returns the shape's name for messages.
func (s *Shape) title() string {
	if s.variant != "" {
		return s.Name + ", " + s.variant
	}
	return s.Name
}

// readWarmUpShare divides the measured time to give a consumer's warm-up, which must be short because consuming is fast.
const readWarmUpShare = 20

// setSizes sets the durations that the shape has left open.
func (s *Shape) setSizes(z Sizes) {
	s.WarmUp, s.Length, s.Verify = cmp.Or(s.WarmUp, z.WarmUp), cmp.Or(s.Length, z.Length), !s.Reads
	if s.Reads {
		s.WarmUp = min(z.WarmUp, z.Length/readWarmUpShare)
	}
}

// minDuration returns a lower bound for the shape's duration. A consumer may finish early.
func (s *Shape) minDuration() time.Duration {
	if s.Reads || s.Backlog > 0 {
		return s.WarmUp
	}
	return s.WarmUp + s.Length
}

// A fixed rate is sustained if producers and consumers are at most this far behind it: the longer of a time in seconds, and a share
// of the measured time.
const (
	behindSecondsMax = 0.3
	behindShareMax   = 0.01
)

// Sustained reports whether a run kept up with the shape's fixed rate, if it has one, and no record failed. Otherwise its latency
// only describes the client's queue. The count of records shows a backlog that grows in the measured time, and the producers' median
// latency one that the warm-up has left.
func (s Shape) Sustained(r result.Result) bool {
	if s.Rate == 0 {
		return true
	}
	behind := max(behindSecondsMax, behindShareMax*r.Seconds)
	due := s.Rate * (r.Seconds - behind)
	copies := []int{1, s.Consumers} // by side
	for i, side := range r.Sides {
		if side.Failures() > 0 || float64(side.Records) < due*float64(copies[i]) || i == 0 && side.Latency.P50 > 1000*behind {
			return false
		}
	}
	return true
}
