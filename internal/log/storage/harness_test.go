package storage

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"sync"
	"testing"

	"pgregory.net/rapid"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

const testDir = "data"

var testPartition = model.TopicPartition{Topic: "orders", Partition: 0}

func quiet() *slog.Logger { return slog.New(slog.DiscardHandler) }

// checkExpensive is rapid.Check with a fifth of the cases, unless this is a long run or -rapid.checks is given. It
// reports whether all cases were run.
func checkExpensive(t *testing.T, property func(*rapid.T)) (full bool) {
	t.Helper()
	require.NotShort(t)
	checks := flag.Lookup("rapid.checks")
	full = require.Long() || checks.Value.String() != checks.DefValue
	if !full {
		checks.Value.Set("20")
		defer checks.Value.Set(checks.DefValue)
	}
	rapid.Check(t, property)
	return full
}

// tester is what *testing.T and *rapid.T have in common.
type tester interface {
	Helper()
	Fatal(args ...any)
	Fatalf(format string, args ...any)
}

// fixture is a data directory with one log, driven by hand: nothing is synced
// but by sync, so that a test decides what is durable.
type fixture struct {
	t       tester
	fs      vfs.FS
	disk    *Disk
	log     *Log
	found   Recovered
	durable model.Offset // as told to Options.Durable
	noting  sync.Mutex   // orders those calls, which a running disk makes on several goroutines
}

func (b *fixture) noteDurable(end model.Offset) {
	b.noting.Lock()
	defer b.noting.Unlock()
	b.durable = max(b.durable, end)
}

func smallSegments() Config {
	return Config{SegmentBytes: 1 << 10, IndexIntervalBytes: 100, IndexBytes: 1 << 10, RetentionBytes: -1, RetentionAge: -1, Delete: true}
}

func newFixture(t tester, fs vfs.FS, c Config) *fixture {
	t.Helper()
	b, err := openFixture(t, fs, c, false)
	require.NoError(t, err)
	return b
}

func openFixture(t tester, fs vfs.FS, c Config, clean bool) (*fixture, error) {
	t.Helper()
	if err := fs.MkdirAll(testDir); err != nil {
		return nil, err
	}
	if err := fs.SyncDir("."); err != nil {
		return nil, err
	}
	b := &fixture{t: t, fs: fs}
	b.disk = newQuietDisk(fs, testDir)
	b.disk.points.inOrder = true
	err := b.disk.ReplayJournal(func() error { return errors.New("the journal is damaged") })
	if err != nil {
		return nil, err
	}
	b.log, b.found, err = Open(Options{
		FS: fs, Disk: b.disk, Dir: testDir + "/" + testPartition.String(), TopicPartition: testPartition,
		Config: c, Logger: quiet(), CleanShutdown: clean,
		Durable: b.noteDurable,
	})
	if err == nil {
		b.durable = b.log.DurableEnd()
	}
	return b, err
}

// sync commits what waits for it.
func (b *fixture) sync() {
	report(b.disk.commitJournal(nil))
	b.disk.commit.drain((*Log).commit)
	b.disk.report.drain(b.disk.reportQueued)
}

func (b *fixture) must(err error) {
	b.t.Helper()
	require.NoError(b.t, err)
}

// append adds n records of a producer without an id, as a client sends them.
func (b *fixture) append(n int) Appended {
	b.t.Helper()
	return b.mustAppend(values(n, "v"), Append{Now: testNow})
}

func (b *fixture) mustAppend(batch []byte, how Append) Appended {
	b.t.Helper()
	a, err := b.log.Append(batch, how)
	b.must(err)
	return a
}

const testNow = model.Timestamp(1_700_000_000_000)

// values is a batch of n records.
func values(n int, prefix string) []byte {
	bl := record.NewBuilder(record.BuildOptions{})
	for i := range n {
		bl.Append(testNow+model.Timestamp(i), fmt.Appendf(nil, "k%d", i), fmt.Appendf(nil, "%s-%d", prefix, i))
	}
	return bl.Build()
}

// produced is a batch of n records of an idempotent producer.
func produced(id model.ProducerID, epoch model.ProducerEpoch, seq model.Sequence, n int) []byte {
	bl := record.NewBuilder(record.BuildOptions{Producer: &record.Producer{ID: id, Epoch: epoch, BaseSequence: seq}})
	for i := range n {
		bl.Append(testNow, nil, fmt.Appendf(nil, "p%d-%d", id, int(seq)+i))
	}
	return bl.Build()
}

// all reads the log from its start to its end and returns each record as
// "offset=value".
func (b *fixture) all() []string {
	b.t.Helper()
	var out []string
	from := b.log.StartOffset()
	for from < b.log.EndOffset() {
		r, err := b.log.Read(Read{From: from, To: b.log.EndOffset(), MaxBytes: 300, MinOneBatch: true})
		b.must(err)
		if len(r.Batches) == 0 {
			b.t.Fatalf("nothing at %d, log ends at %d", from, b.log.EndOffset())
		}
		out = append(out, recordsFrom(b.t, r.Batches, from)...)
		from = r.NextOffset
	}
	return out
}

// aborted lists the aborted transactions with records in [from, to).
func (b *fixture) aborted(from, to model.Offset) ([]Aborted, error) {
	return readConsistently(b.log, func(v view) ([]Aborted, error) { return b.log.aborted(&v, from, to) })
}

func recordsFrom(t tester, batches []byte, from model.Offset) []string {
	t.Helper()
	var out []string
	for _, b := range splitBatches(t, batches) {
		require.NoError(t, b.CheckCRC())
		require.NoError(t, b.EachRecord(record.Limits{}, func(r record.Record) error {
			if r.Offset >= from && !b.Attributes().Control() {
				out = append(out, fmt.Sprintf("%d=%s", r.Offset, r.Value))
			}
			return nil
		}))
	}
	return out
}

// reopen closes the log in order and opens it again.
func (b *fixture) reopen(clean bool) *fixture {
	b.t.Helper()
	c := *b.log.config()
	b.must(b.log.Close())
	b.must(b.disk.AdvanceRecoveryPoints())
	next, err := openFixture(b.t, b.fs, c, clean)
	b.must(err)
	return next
}

// Retain applies retention as a single node does.
func (l *Log) Retain(now model.Timestamp, highWatermark model.Offset) (Retained, error) {
	l.ExpireProducers(now)
	start, err := l.RetentionStart(now, highWatermark)
	if err == nil {
		err = l.FollowStart(start)
	}
	if err != nil {
		return Retained{}, err
	}
	return l.RemoveBelowStart()
}

// SyncedEnd returns the end (exclusive) of what is synced in the segments.
func (l *Log) SyncedEnd() model.Offset {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.offsets.SyncedEnd()
}

// FirstUnstableOffset returns where the oldest open transaction begins.
func (l *Log) FirstUnstableOffset() (model.Offset, bool) {
	l.write.Lock()
	defer l.write.Unlock()
	return l.write.producers.FirstUnstable()
}

func splitBatches(t tester, data []byte) (batches []record.Batch) {
	t.Helper()
	for len(data) > 0 {
		b, rest, err := record.Split(data)
		require.NoError(t, err)
		batches, data = append(batches, b), rest
	}
	return batches
}

func newQuietDisk(fs vfs.FS, dir string) *Disk {
	return NewDisk(DiskOptions{FS: fs, Dir: dir, Logger: quiet()})
}

// runDisk runs the disk's goroutines. stop ends them and returns the result of Run.
func runDisk(d *Disk) (stop func() error) {
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- d.Run(ctx) }()
	return func() error { cancel(); return <-ended }
}
