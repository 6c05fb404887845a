package tiering

import (
	"context"
	"errors"
	"time"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/cluster/tierpolicy"
	"github.com/chronik/chronik/internal/kafka/model"
)

// Reason says why records are not in the object store yet.
type Reason string

// The reasons. Only Copying and Failing make a copy overdue.
const (
	UpToDate Reason = ""
	Filling  Reason = "filling"  // the records do not fill an object, and wait for remote.log.copy.interval.ms
	Delayed  Reason = "delayed"  // by remote.copy.lag.*
	Disabled Reason = "disabled" // copying is switched off
	Copying  Reason = "copying"  // the records are being copied, or wait for an upload slot or the quota
	Failing  Reason = "failing"  // see Backlog.Err
)

// Backlog is the committed part of a partition that is not in its remote log.
type Backlog struct {
	// Records counts offsets, and so includes markers and what compaction has removed.
	Bytes, Records int64
	// Since is roughly when the oldest uncopied record began to wait on this leader, or zero if none waits.
	Since time.Time
	// Overdue is when the pending change of the remote log became due, or zero if none is pending.
	Overdue time.Time
	Reason  Reason
	Err     error // the last error, if Reason is Failing
}

// Stats is what a node has copied since it started.
type Stats struct {
	// Bytes and Objects count committed data objects, and Errors the attempts that have failed.
	Bytes, Objects, Errors int64
	// Repairs counts the times that damage in the store was mended or given up.
	Repairs int64
	// Failing is the number of partitions whose last attempt has failed. If there are any, FailingSince is when the failures
	// began, and LastError says why.
	Failing      int
	FailingSince time.Time
	LastError    error
}

// health is the node-wide copy status.
type health struct {
	stats Stats
	// failedUploads counts consecutive failed uploads, across all partitions.
	failedUploads int64
	reported      bool // the current outage has been logged
}

// progress is the copy status of one partition.
type progress struct {
	waiting, overdue backlogAge // the sources of Backlog.Since and Backlog.Overdue
	failures         int64      // consecutive failed attempts
	err              error
}

// backlogAge estimates the age of a backlog from one sample: the records below end have been waiting since the given time.
type backlogAge struct {
	since time.Time
	end   model.Offset
}

// renew takes a new sample at end, unless records of the current sample are still uncopied. A sample taken at offset
// 200 keeps its time until copied reaches 200.
func (m *backlogAge) renew(copied, end model.Offset) {
	if m.since.IsZero() || copied >= m.end {
		*m = backlogAge{since: time.Now(), end: end}
	}
}

// Stats returns the node's totals. It does not contact the store.
func (c *Copier) Stats() Stats {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.mu.stats
	if s.Failing == 0 {
		s.FailingSince = time.Time{}
		s.LastError = nil
	}
	return s
}

// Backlog describes a partition's uncopied records, without contacting the store. It returns false if this node does
// not lead the partition, or the partition is not tiered.
func (c *Copier) Backlog(p *partition.Partition) (Backlog, bool) {
	l := c.leadershipOf(p)
	if l == nil {
		return Backlog{}, false
	}
	s, log, err := c.policyInputs(l)
	if leadershipEnded(err) {
		return Backlog{}, false
	}
	c.mu.Lock()
	b := Backlog{Since: l.waiting.since, Overdue: l.overdue.since, Err: l.err}
	c.mu.Unlock()
	if err == nil && log.Stable > log.From() {
		b.Bytes = log.WaitingBytes
		b.Records = int64(log.Stable - log.From())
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

// notePlan updates the ages of a partition's backlog after a tiering check.
func (c *Copier) notePlan(l *leadership, log *tierpolicy.Log, plan *tierpolicy.Plan) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if log.Stable <= log.From() {
		l.waiting = backlogAge{}
	} else if l.failures == 0 || l.waiting.since.IsZero() {
		l.waiting.renew(log.From(), log.Stable)
	}
	if plan.Action == tierpolicy.Wait {
		l.overdue = backlogAge{}
		c.clearFailureLocked(l)
	} else if l.failures == 0 || l.overdue.since.IsZero() { // records that expire during an outage are not progress
		l.overdue.renew(log.From(), plan.To)
	}
}

// noteUpload records the result of an upload, and returns the node's number of consecutive failed uploads.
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

// failuresBeforeWarning is the number of consecutive failures of one partition at which a warning is logged. Isolated
// failures are normal. A timeout is logged immediately.
const failuresBeforeWarning = 3

// noteFailure records a failed attempt, and returns the partition's number of consecutive failures.
func (c *Copier) noteFailure(l *leadership, err error) int64 {
	c.options.Logger.Debug("a copy has failed", "partition", l.partition.Name(), "error", err)
	c.mu.Lock()
	stats := &c.mu.stats
	if c.mu.led[l.partition] != l {
		c.mu.Unlock()
		return failuresBeforeWarning
	}
	first := stats.Failing == 0 && !c.mu.reported
	if first {
		stats.FailingSince = time.Now()
	}
	l.failures++
	if l.failures == 1 {
		stats.Failing++
	}
	l.err = err
	stats.LastError = err
	stats.Errors++
	failures := l.failures
	since := stats.FailingSince
	serious := failures >= failuresBeforeWarning || errors.Is(err, context.DeadlineExceeded)
	report := serious && !c.mu.reported
	c.mu.reported = c.mu.reported || report
	c.mu.Unlock()
	if report {
		c.logFailure(l.partition, since, err)
	} else if first { // health reports it at once, and refers to the log
		c.options.Logger.Info("A copy to the object store has failed, and is retried", "partition", l.partition.Name(), "error", err)
	}
	return failures
}

func (c *Copier) logFailure(failed *partition.Partition, since time.Time, err error) {
	var partitions, bytes int64
	for _, l := range c.leaderships() {
		if b, _ := c.Backlog(l.partition); !b.Overdue.IsZero() {
			partitions++
			bytes += b.Bytes
		}
	}
	c.options.Logger.Warn("Copying to the object store fails and is retried; records stay on disk until they are copied or expire",
		"since", since, "waiting_partitions", partitions, "waiting_bytes", bytes, "partition", failed.Name(), "error", err)
}

// noteCommit records a completed job. A job without uploads is ignored, since it does not show that the store works.
func (c *Copier) noteCommit(j *job) {
	if !j.uploads() {
		return
	}
	c.mu.Lock()
	stats := &c.mu.stats
	stats.Bytes += j.bytes
	stats.Objects += int64(j.objects)
	c.clearFailureLocked(j.leadership)
	since := stats.FailingSince
	recovered := c.mu.reported && stats.Failing == 0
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
	l.failures = 0
	l.err = nil
}
