package modeltest

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/tools/cli"
	"github.com/chronik/chronik/internal/tools/cli/backup"
	"github.com/chronik/chronik/internal/tools/cli/backup/archive"
)

// backupTimeout is when the operator cancels a backup.
const backupTimeout = 10 * time.Second

// backupRun is a backup that runs concurrently with later operations. If it succeeds it must be correct. It may fail only
// among faults or moves, and is then repeated.
type backupRun struct {
	dir archive.Dir
	// ends has the committed end offsets at the backup's start, for the partitions without transactions, which could
	// hold records back.
	ends map[*partition]int64
	// queued has the partitions in which the share group has accepted a record before.
	queued map[*partition]bool
	// calm is set if it has begun without faults. An object store may have some that the model does not count.
	calm bool

	done     chan struct{}
	manifest archive.Manifest // once done is closed
	err      error
}

// backup starts a backup of all topics after the previous one has ended. checkBackup counts its effect.
func (w *world) backup(arguments) bool {
	w.checkBackup()
	n := w.anyNode()
	if n == nil || len(w.partitions()) == 0 {
		return false
	}
	s := &backupRun{dir: archive.Dir(filepath.Join(w.t.TempDir(), "backup")), ends: map[*partition]int64{}, done: make(chan struct{})}
	s.calm, s.queued = w.calm && w.store == nil, map[*partition]bool{}
	for _, p := range w.partitions() {
		s.queued[p] = w.share.partitions[p] != nil && len(w.share.partitions[p].accepted) > 0
		if !slices.ContainsFunc(p.batches, func(b *batch) bool { return b.txn != nil }) {
			s.ends[p] = p.end
		}
	}
	cluster, err := client.New(w.operatorOptions(n))
	if err != nil {
		w.fail(kindBackup, "no client for a backup: %v", err)
	}
	w.pendingBackup = s
	w.processes.Go(func() {
		defer close(s.done)
		defer cluster.Close()
		ctx, cancel := context.WithTimeout(context.Background(), backupTimeout)
		defer cancel()
		s.manifest, s.err = backup.Save(ctx, &cli.Env{Out: io.Discard, Err: io.Discard}, cluster, s.dir, backup.Options{Wait: retryTimeout})
		w.tracef("    backup: %+v, %v", s.manifest.Topics, s.err)
	})
	return false
}

// repeatBackup repeats a backup that has failed. The cluster must be stable, so it has to succeed.
func (w *world) repeatBackup() {
	if !w.backupFailed {
		return
	}
	w.backup(nil)
	if s := w.pendingBackup; s != nil {
		w.checkBackup()
		if s.err != nil {
			w.report(kindBackup, "a backup fails again after all faults are repaired: %v", s.err)
		}
		w.count(backupRepeated)
	}
	w.backupFailed = false
}

// forgetBackup is called before a topic is deleted. It checks a finished backup while its topic names still mean the
// same topics. A running backup is dropped, since the model could not tell which topics its names mean.
func (w *world) forgetBackup() {
	if w.pendingBackup != nil && closed(w.pendingBackup.done) {
		w.checkBackup()
	}
	w.pendingBackup = nil
}

// saved is a partition's content in a backup.
type saved struct {
	archive.Partition
	entries map[*entry]bool
}

// checkBackup waits for the last backup, and compares it with the model.
func (w *world) checkBackup() {
	s := w.pendingBackup
	if s == nil {
		return
	}
	w.pendingBackup = nil
	<-s.done
	if s.err != nil {
		if s.calm && w.calm {
			w.report(kindBackup, "a backup fails without a fault: %v", s.err)
		}
		w.backupFailed = true
		return
	}
	w.result.Effective["backup"]++
	all, transactions := map[*partition]saved{}, map[*transaction]bool{}
	for i, t := range s.manifest.Topics {
		for _, p := range w.partitions() {
			if p.topic.name == t.Name && int(p.number) < len(t.Partitions) {
				all[p] = w.readSaved(s, i, p, transactions)
			}
		}
	}
	for p, got := range all {
		if got.EndOffset < s.ends[p] {
			w.report(kindBackup, "the backup of %s ends at %d, and all below %d was committed before it", p, got.EndOffset, s.ends[p])
		}
		for _, e := range p.entries() {
			t := e.batch.txn
			due := transactions[t] || t == nil && e.offset < got.EndOffset
			if due && e.committed() && e.offset >= got.StartOffset && !got.entries[e] && !p.compactable(e, got.EndOffset) {
				w.report(t.kindOr(kindBackup), "the backup of %s from %d to %d lacks %s", p, got.StartOffset, got.EndOffset, e)
			}
		}
	}
	for _, c := range w.commits {
		got, has := all[c.partition]
		covers := func(saved archive.Commit) bool {
			return saved.Group == c.group.name && saved.Offset >= *cmp.Or(c.restoredAs, &c.offset)
		}
		if has && transactions[c.txn] && c.offset > c.partition.topic.deletedAt && !slices.ContainsFunc(got.Commits, covers) {
			w.report(kindBackup, "the backup has a transaction without its offset %s of %s for %s", c, c.group.name, c.partition)
		}
	}
}

// readSaved reads a partition from a backup, and adds the transactions that occur in it to transactions.
func (w *world) readSaved(s *backupRun, topic int, p *partition, transactions map[*transaction]bool) saved {
	source := fmt.Sprint("the backup of ", p)
	got := saved{s.manifest.Topics[topic].Partitions[p.number], map[*entry]bool{}}
	err := s.dir.Read(topic, int(p.number), got.Content, func(r record.Record) error {
		e := w.identify(source, p, r)
		w.learnVisible(source, e)
		got.entries[e] = true
		if e.batch.txn != nil {
			transactions[e.batch.txn] = true
		}
		return nil
	})
	if err != nil {
		w.fail(kindBackup, "%s cannot be read: %v", source, err)
	}
	for _, start := range got.Queues {
		for _, e := range p.entries() { // a fetch without an answer may have used up a record's deliveries
			skippable := !got.entries[e] || p.cleanable(e) // the queue's leader may have compacted earlier than the backup's
			if q := w.share.partitions[p]; !skippable && e.offset < start.Offset && (q == nil || !q.delivered[e] && q.unanswered == 0) {
				w.report(kindBackup, "%s lets the share group start at %d, which skips %s", source, start.Offset, e)
			}
		}
	}
	_, unread := s.manifest.Unsaved.Unknown[loss.KindQueue]
	if s.queued[p] && !unread && len(got.Queues) == 0 {
		w.report(kindBackup, "%s lacks the share group's start offset", source)
	}
	for _, commit := range got.Commits {
		c := w.commits[commit.Offset]
		switch {
		case w.wasLoweredTo(p, commit):
		case c == nil || c.group.name != commit.Group || c.txn != nil && (c.txn.outcome == open || c.txn.outcome == aborted):
			w.report(kindBackup, "%s has offset %d of %s, which was not committed: %v", source, commit.Offset, commit.Group, c)
		case c.txn != nil:
			c.txn.outcome, transactions[c.txn] = committed, true
		}
	}
	return got
}

// wasLoweredTo reports whether a restore may have lowered a group's offset to the saved one.
func (w *world) wasLoweredTo(p *partition, saved archive.Commit) bool {
	for _, c := range w.commits {
		if c.partition == p && c.group.name == saved.Group && c.restoredAs != nil && *c.restoredAs == saved.Offset {
			return true
		}
	}
	return false
}
