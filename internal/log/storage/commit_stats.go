package storage

import (
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/platform/histogram"
)

// commitSize counts the appends that one commit makes durable.
type commitSize struct {
	appends int64
	bytes   int64
	since   time.Time // when the first of them began to wait; zero if none waits for the commit
}

// commitHistograms has the histograms of a disk's group commits. Syncs for closing, truncating and recovery points are not
// counted.
type commitHistograms struct {
	took, appends, bytes           *histogram.Histogram
	delays                         *delayCounter
	journalBytes, journalOverflows *atomic.Int64
	writeBufferBytes               *atomic.Int64
	lastOverflow                   *atomic.Int64 // Unix nanoseconds
}

func newCommits() commitHistograms {
	return commitHistograms{
		took:    histogram.New(histogram.Durations()),
		appends: histogram.New(histogram.Powers(1, 4096)),
		bytes:   histogram.New(histogram.Powers(256, 64<<20)),
		delays:  new(delayCounter),

		journalBytes: new(atomic.Int64), journalOverflows: new(atomic.Int64), lastOverflow: new(atomic.Int64),
		writeBufferBytes: new(atomic.Int64),
	}
}

// observe counts a commit, unless no append has waited for it.
func (c *commitHistograms) observe(g commitSize, took time.Duration) {
	if g.appends == 0 {
		return
	}
	c.took.Observe(int64(took))
	c.appends.Observe(g.appends)
	c.bytes.Observe(g.bytes)
	c.delays.observe(g.since)
}

// CommitStats has statistics of the group commits since NewDisk, with one value for each commit
// of the journal or of a log.
type CommitStats struct {
	Took histogram.Snapshot // nanoseconds
	// Appends is how many appends a commit made durable, and Bytes is their size.
	Appends histogram.Snapshot
	Bytes   histogram.Snapshot
	Delays  CommitDelays
	// Journaling is set if the journal is in use. JournalBytes is how much was written to it, and JournalOverflows how many appends
	// have found no room there.
	Journaling                     bool
	JournalBytes, JournalOverflows int64
	// LastOverflow is the time of the latest overflow, if there was one.
	LastOverflow time.Time
	// WriteBufferBytes is how much memory the write buffers of the logs have now.
	WriteBufferBytes int64
}

// CommitStats returns a snapshot of the statistics. It may be called at any time.
func (d *Disk) CommitStats() CommitStats {
	return CommitStats{
		Took: d.commits.took.Snapshot(), Appends: d.commits.appends.Snapshot(), Bytes: d.commits.bytes.Snapshot(),
		Delays: d.commits.delays.snapshot(), Journaling: d.journal.enabled.Load(),
		JournalBytes: d.commits.journalBytes.Load(), JournalOverflows: d.commits.journalOverflows.Load(),
		LastOverflow: time.Unix(0, d.commits.lastOverflow.Load()), WriteBufferBytes: d.commits.writeBufferBytes.Load(),
	}
}
