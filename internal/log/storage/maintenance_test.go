package storage

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// maintenanceOperations returns the operations that work on sealed segments and offset files.
func maintenanceOperations(b *fixture) map[string]func() error {
	return map[string]func() error{
		"recovery point": b.log.saved.advanceRecoveryPoint,
		"retention": func() error {
			kept, err := b.log.Retain(testNow, b.log.SyncedEnd())
			if err == nil && kept.Segments == 0 {
				err = fmt.Errorf("nothing was removed: %+v", kept)
			}
			return err
		},
		"deletion of records": func() error { return b.log.AdvanceStart(b.log.SyncedEnd() - 5) },
		"compaction": func() error {
			done, err := b.log.Compactor().Clean(CleanOptions{Now: testNow.Time(), EndOffset: b.log.SyncedEnd()})
			if err == nil && done.SegmentsWritten == 0 {
				err = fmt.Errorf("nothing was compacted: %+v", done)
			}
			return err
		},
	}
}

// filled returns a fixture with several segments of synced records.
func filled(t *testing.T, fs vfs.FS) *fixture {
	c := smallSegments()
	c.Compact, c.RetentionBytes = true, 4<<10
	b := newFixture(t, fs, c)
	for range 60 {
		b.append(3)
	}
	b.sync()
	return b
}

// Goal: syncs of sealed segments and offset files hold up neither appends nor their
// acknowledgements. Method: at each such sync, append, and commit too unless the operation is a
// commit. A lock that the operation itself holds would make the test wait for itself, so the
// locks are tried first.
func TestNoAppendWaitsForAMaintenanceSync(t *testing.T) {
	for name := range maintenanceOperations(&fixture{log: &Log{}}) {
		t.Run(name, func(t *testing.T) {
			var b *fixture
			syncs := 0
			busy := false
			fs := vfs.NewFaulty(vfs.NewMem(), func(op vfs.Op) error {
				if !busy || op.Kind != vfs.OpSync && op.Kind != vfs.OpSyncData && op.Kind != vfs.OpSyncDir {
					return nil
				}
				busy = false
				defer func() { busy = true }()
				syncs++
				if !b.log.write.TryLock() {
					t.Fatalf("nobody can append during %s of %s", op.Kind, op.Name)
				}
				b.log.write.Unlock()
				b.append(2)
				if b.log.syncing.TryLock() {
					b.log.syncing.Unlock()
					b.sync()
				} else if !strings.HasSuffix(op.Name, logSuffix) && filepath.Base(op.Name) != testPartition.String() {
					t.Fatalf("nothing can be acknowledged during %s of %s", op.Kind, op.Name)
				}
				return nil
			})
			b = filled(t, fs)
			do := maintenanceOperations(b)[name]
			b.append(2)
			busy = true
			b.must(do())
			busy = false
			if syncs == 0 {
				t.Error("nothing was synced")
			}
			want := b.all()
			b.sync()
			same(t, b.reopen(false).all(), want)
		})
	}
}

// An append is acknowledged while the fsync of a sealed segment's index hangs.
func TestAnAppendIsAcknowledgedWhileAClosedSegmentHangs(t *testing.T) {
	hangs, goOn := make(chan string), make(chan struct{})
	b := filled(t, vfs.NewFaulty(vfs.NewMem(), func(op vfs.Op) error {
		if op.Kind == vfs.OpSync && strings.HasSuffix(op.Name, baseName(0)+indexSuffix) {
			hangs <- op.Name
			<-goOn
		}
		return nil
	}))
	ctx, stop := context.WithTimeout(t.Context(), time.Minute)
	defer stop()
	ran, done := make(chan error, 1), make(chan error, 1)
	go func() { ran <- b.disk.Run(ctx) }()
	go func() { done <- b.log.saved.advanceRecoveryPoint() }()
	t.Log("hangs:", <-hangs)
	a := b.append(1)
	b.must(b.log.Flush(ctx))
	if got := b.log.SyncedEnd(); got != a.EndOffset {
		t.Errorf("durable up to %d, appended up to %d", got, a.EndOffset)
	}
	close(goOn)
	b.must(<-done)
	stop()
	b.must(<-ran)
}

// A follower's log start is saved with the next recovery point, and nobody waits for it before. On a
// leader it is saved when AdvanceStart returns, also one from its time as a follower.
func TestAFollowersStartIsSavedLater(t *testing.T) {
	changes := 0
	m := vfs.NewMem()
	b := newFixture(t, vfs.NewFaulty(m, func(op vfs.Op) error {
		if op.Kind.Changes() {
			changes++
		}
		return nil
	}), smallSegments())
	saved := func() model.Offset {
		t.Helper()
		after := newFixture(t, m.Crash(), smallSegments())
		return after.log.StartOffset()
	}
	for base := range model.Offset(20) {
		batch := record.Batch(values(1, "v"))
		batch.SetBaseOffset(base)
		_, err := b.log.AppendFollower(batch)
		b.must(err)
	}
	b.sync()
	for step, save := range []func() error{
		func() error { return b.disk.advanceWaiting(t.Context(), 0) },
		func() error {
			b.must(b.log.StartEpoch(1))
			return b.log.AdvanceStart(b.log.StartOffset())
		},
	} {
		before, start := changes, model.Offset(5*(step+1))
		b.must(b.log.FollowStart(start))
		if got := b.log.StartOffset(); got != start || changes != before {
			t.Errorf("the start is %d, want %d; %d changes of files", got, start, changes-before)
		}
		b.must(save())
		if got := saved(); got != start {
			t.Errorf("after a crash the start is %d, want %d", got, start)
		}
	}
}
