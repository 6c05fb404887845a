package tiering

import (
	"context"
	"errors"
	"time"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/cluster/tiering/policy"
	"github.com/chronik/chronik/internal/kafka/model"
)

// Reason says why records are not in the object store yet.
type Reason string

// The reasons. Only Copying and Failing make a copy overdue.
const (
	UpToDate Reason = ""
	Filling  Reason = "filling"  // they do not fill an object, and wait for remote.log.copy.interval.ms
	Delayed  Reason = "delayed"  // by remote.copy.lag.*
	Disabled Reason = "disabled" // copying is switched off
	Copying  Reason = "copying"  // they are being copied, or wait for their turn or the quota
	Failing  Reason = "failing"  // see Backlog.Err
)

// Backlog is the committed part of a partition that is not in its remote log.
type Backlog struct {
	// Records counts offsets, and so includes markers and what compaction has removed.
	Bytes, Records int64
	// Since is about since when the oldest of them waits on this leader. Overdue is since when a change of the remote log has
	// been due and not done. Each is zero if there is none.
	Since, Overdue time.Time
	Reason         Reason
	Err            error // the last one, if Failing
}

// Stats is what a node has copied since it started.
type Stats struct {
	// Bytes and Objects count committed data objects, and Errors the attempts that have failed.
	Bytes, Objects, Errors int64
	// Failing is the number of partitions whose last attempt has failed. If there are any, FailingSince is when the failures
	// began, and LastError says why.
	Failing      int
	FailingSince time.Time
	LastError    error
}

// health is the node's part of the status.
type health struct {
	stats Stats
	// failedUploads counts the uploads that have failed since one has succeeded.
	failedUploads int64
	reported      bool // the log says that copying fails
}

// progress is a partition's part of the status.
type progress struct {
	waiting, overdue mark
	failures         int64 // in a row
	err              error
}

// mark is since when the records below an offset have been waiting.
type mark struct {
	since time.Time
	end   model.Offset
}

// renew moves the mark to end once its own records are copied.
func (m *mark) renew(copied, end model.Offset) {
	if m.since.IsZero() || copied >= m.end {
		*m = mark{since: time.Now(), end: end}
	}
}

// Stats returns the node's totals. It asks no store.
func (c *Copier) Stats() Stats {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.mu.stats
	if s.Failing == 0 {
		s.FailingSince, s.LastError = time.Time{}, nil
	}
	return s
}

// Backlog returns what waits in a partition; false unless this node leads it, and it is copied or has a remote log. It asks
// no store.
func (c *Copier) Backlog(p *partition.Partition) (Backlog, bool) {
	l := c.leadershipOf(p)
	if l == nil {
		return Backlog{}, false
	}
	s, log, err := c.state(l)
	if ended(err) {
		return Backlog{}, false
	}
	c.mu.Lock()
	b := Backlog{Since: l.waiting.since, Overdue: l.overdue.since, Err: l.err}
	c.mu.Unlock()
	if err == nil && log.Stable > log.From() {
		b.Bytes, b.Records = log.WaitingBytes, int64(log.Stable-log.From())
	} else {
		b.Since = time.Time{}
	}
	switch {
	case b.Err != nil:
		b.Reason = Failing
	case !b.Overdue.IsZero():
		b.Reason = Copying
	case b.Records == 0:
	case !s.Copy:
		b.Reason = Disabled
	case s.Delayed:
		b.Reason = Delayed
	default:
		b.Reason = Filling
	}
	return b, true
}

func (c *Copier) notePlan(l *leadership, log *policy.Log, plan *policy.Plan) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if log.Stable <= log.From() {
		l.waiting = mark{}
	} else if l.failures == 0 || l.waiting.since.IsZero() {
		l.waiting.renew(log.From(), log.Stable)
	}
	if plan.Action == policy.Wait {
		l.overdue = mark{}
		c.clearFailureLocked(l)
	} else if l.failures == 0 || l.overdue.since.IsZero() { // records that expire during an outage are not progress
		l.overdue.renew(log.From(), plan.To)
	}
}

// noteUpload counts the result of a turn, and returns how many have failed in a row on this node.
func (c *Copier) noteUpload(l *leadership, err error) int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.failedUploads++
	if err == nil {
		c.mu.failedUploads = 0
		c.clearFailureLocked(l)
	}
	return c.mu.failedUploads
}

// failuresReported is after how many failures in a row of one partition the log tells of them. Single ones are normal,
// but not a request that has run into its deadline.
const failuresReported = 3

// noteFailure records a failed attempt, and returns how many there were in a row.
func (c *Copier) noteFailure(l *leadership, err error) int64 {
	c.options.Logger.Debug("a copy has failed", "partition", l.partition.Name(), "error", err)
	c.mu.Lock()
	stats := &c.mu.stats
	if c.mu.led[l.partition] != l {
		c.mu.Unlock()
		return failuresReported
	}
	if stats.Failing == 0 && !c.mu.reported {
		stats.FailingSince = time.Now()
	}
	l.failures++
	if l.failures == 1 {
		stats.Failing++
	}
	l.err, stats.LastError, stats.Errors = err, err, stats.Errors+1
	failures, since := l.failures, stats.FailingSince
	report := !c.mu.reported && (failures >= failuresReported || errors.Is(err, context.DeadlineExceeded))
	c.mu.reported = c.mu.reported || report
	c.mu.Unlock()
	if report {
		c.logFailure(l.partition, since, err)
	}
	return failures
}

func (c *Copier) logFailure(failed *partition.Partition, since time.Time, err error) {
	var partitions, bytes int64
	for _, l := range c.leaderships() {
		if b, _ := c.Backlog(l.partition); !b.Overdue.IsZero() {
			partitions, bytes = partitions+1, bytes+b.Bytes
		}
	}
	c.options.Logger.Warn("Copying to the object store fails and is retried; records stay on disk until they are copied or expire",
		"since", since, "waiting_partitions", partitions, "waiting_bytes", bytes, "partition", failed.Name(), "error", err)
}

// noteCommit records a job that is done. Only one that has used the store shows that copying works.
func (c *Copier) noteCommit(j *job) {
	if !j.uploads() {
		return
	}
	c.mu.Lock()
	stats := &c.mu.stats
	stats.Bytes, stats.Objects = stats.Bytes+j.bytes, stats.Objects+int64(j.objects)
	c.clearFailureLocked(j.leadership)
	since, recovered := stats.FailingSince, c.mu.reported && stats.Failing == 0
	c.mu.reported = c.mu.reported && !recovered
	c.mu.Unlock()
	if recovered {
		c.options.Logger.Info("Copying to the object store works again", "failed_for", time.Since(since).Round(time.Second))
	}
}

func (c *Copier) clearFailureLocked(l *leadership) {
	if l.failures > 0 {
		c.mu.stats.Failing--
	}
	l.failures, l.err = 0, nil
}
