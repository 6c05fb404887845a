package storage

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

// journalWorld drives three logs on two disks with journals. Before file operations it checks what a power loss would leave.
type journalWorld struct {
	t       *testing.T
	rng     *rand.Rand
	mem     *vfs.Mem
	disks   []*Disk
	logs    [3]*journaledLog
	files   int // how many the logs may keep open
	appends int
	step    string
	seen    map[string]int // situations, counted over all seeds
}

// journaledLog is a log, and what it should have. Each batch has one record.
type journaledLog struct {
	log     *Log
	tp      model.TopicPartition
	records []string     // "offset=value", from offset 0 on
	durable model.Offset // as reported
}

var journalDirs = []string{testDir, otherDir}

func journalConfig() Config {
	c := smallSegments()
	c.SegmentBytes = 4 << 10
	return c
}

func (w *journalWorld) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatalf("%s: %v", w.step, err)
	}
}

// recoverLogs does what a node does at its start.
func (w *journalWorld) recoverLogs(fs vfs.FS, durable func(*journaledLog) func(model.Offset)) (disks []*Disk, logs [3]*Log) {
	files := limitedTo(w.files)
	for _, dir := range journalDirs {
		w.must(vfs.MkdirAllSynced(fs, dir))
		d := NewDisk(DiskOptions{FS: fs, Dir: dir, Logger: quiet(), WriteFiles: files})
		d.points.inOrder = true
		w.must(d.ReplayJournal(func() error { return errors.New("a crash has damaged the journal") }))
		d.EnableJournal()
		disks = append(disks, d)
	}
	for i, l := range w.logs {
		var found []*Disk
		for _, d := range disks {
			if _, err := fs.Stat(d.dir + "/" + l.tp.String()); err == nil {
				found = append(found, d)
			}
		}
		at := disks[0]
		for _, d := range found {
			took, err := TookOver(fs, d.dir+"/"+l.tp.String())
			w.must(err)
			if took || len(found) == 1 {
				at = d
			}
		}
		if len(found) == 0 {
			w.must(at.Forget(l.tp))
		}
		logs[i] = w.open(at, l.tp, durable(l))
	}
	return disks, logs
}

func (w *journalWorld) open(d *Disk, tp model.TopicPartition, durable func(model.Offset)) *Log {
	l, _, err := Open(Options{
		FS: d.fs, Disk: d, Dir: d.dir + "/" + tp.String(), TopicPartition: tp, Config: journalConfig(), Durable: durable,
	})
	w.must(err)
	return l
}

func (l *journaledLog) noteDurable() func(model.Offset) {
	return func(end model.Offset) { l.durable = max(l.durable, end) }
}

// check checks that a log has all that was durable, and nothing but what it should have.
func (w *journalWorld) check(l *journaledLog, found *Log, when string) {
	got, start := (&fixture{t: w.t, log: found}).all(), int(found.StartOffset())
	end := start + len(got)
	if end < int(l.durable) || end > len(l.records) || !slices.Equal(got, l.records[start:end]) {
		w.t.Fatalf("%s, %s: %s has %.25q from %d, want %.25q, durable to %d", w.step, when, l.tp, got, start, l.records, l.durable)
	}
}

func (w *journalWorld) powerLoss() *vfs.Mem {
	losses := []float64{0, 0.3, 1}
	return w.mem.CrashClone(w.rng, vfs.CrashOptions{NameLoss: losses[w.rng.IntN(3)], DataLoss: losses[w.rng.IntN(3)]})
}

func (w *journalWorld) checkAfterPowerLoss(when string) {
	_, logs := w.recoverLogs(w.powerLoss(), func(*journaledLog) func(model.Offset) { return nil })
	for i, l := range w.logs {
		w.check(l, logs[i], "power loss "+when)
	}
}

// checkAfterKill is checkAfterPowerLoss for the end of the process, which takes the write buffers with it.
func (w *journalWorld) checkAfterKill() {
	_, logs := w.recoverLogs(w.mem.Clone(), func(*journaledLog) func(model.Offset) { return nil })
	for i, l := range w.logs {
		w.check(l, logs[i], "killed")
	}
}

// checkAfterFailedSync starts again without a reboot after a file's sync has failed. All that this start accepts has to survive a power loss.
func (w *journalWorld) checkAfterFailedSync(path string) {
	unreported := func(*journaledLog) func(model.Offset) { return nil }
	mem := afterFailedSync(w.mem, path, w.rng.IntN(4) == 0)
	_, started := w.recoverLogs(mem, unreported)
	_, rebooted := w.recoverLogs(mem.Crash(), unreported)
	for i, l := range w.logs {
		w.check(l, started[i], "failed sync of "+path)
		w.check(&journaledLog{tp: l.tp, records: l.records, durable: started[i].EndOffset()}, rebooted[i], "power loss after a failed sync of "+path)
	}
}

// start starts from a file system, with power losses to the side from the replay on.
func (w *journalWorld) start(mem *vfs.Mem) {
	w.mem = mem
	fs := vfs.NewFaulty(mem, func(op vfs.Op) error {
		if op.Kind == vfs.OpWrite && strings.HasSuffix(op.Name, logSuffix) && w.disks == nil {
			w.seen["a replay wrote"]++
		}
		if op.Kind.Changes() && w.rng.IntN(12) == 0 {
			w.checkAfterPowerLoss(fmt.Sprint("before ", op.Kind, " ", op.Name))
		}
		if isFileSync(op) && w.rng.IntN(6) == 0 {
			w.checkAfterFailedSync(op.Name)
		}
		return nil
	})
	w.disks = nil
	disks, logs := w.recoverLogs(fs, (*journaledLog).noteDurable)
	w.disks = disks
	for i, l := range w.logs {
		w.check(l, logs[i], "started")
		l.log, l.durable = logs[i], logs[i].DurableEnd()
		l.records = l.records[:l.log.EndOffset()]
	}
}

func (w *journalWorld) append(l *journaledLog) {
	w.appends++
	value := fmt.Sprint(w.appends, strings.Repeat("x", w.rng.IntN(600)))
	l.records = append(l.records, fmt.Sprintf("%d=%s-0", len(l.records), value))
	_, err := l.log.Append(values(1, value), Append{Now: testNow})
	w.must(err)
}

func (w *journalWorld) appendBypassing(l *journaledLog) {
	l.log.disk.journal.enabled.Store(false)
	w.append(l)
	l.log.disk.journal.enabled.Store(true)
}

func (w *journalWorld) commitJournal(l *journaledLog) {
	report(l.log.disk.commitJournal(nil))
	if l.durable > l.log.SyncedEnd() {
		w.seen["durable in the journal alone"]++
	}
	if f := l.log.active().file; f != nil && f.writeBuffer.written < f.writeBuffer.end && l.durable == l.log.EndOffset() {
		w.seen["durable, and not written to the segment"]++
	}
}

func (w *journalWorld) commitLogs(l *journaledLog) {
	l.log.disk.commit.drain((*Log).commit)
	l.log.disk.report.drain(l.log.disk.reportQueued)
}

// leaving counts an operation that has to cancel writes, if the log has some.
func (w *journalWorld) leaving(l *journaledLog) {
	if l.log.disk.journal.hasWrites(l.log) {
		w.seen[w.step+" with writes in the journal"]++
	}
}

func (w *journalWorld) truncate(l *journaledLog) {
	start := l.log.StartOffset()
	to := start + model.Offset(w.rng.Int64N(int64(l.log.EndOffset()-start)+1))
	w.leaving(l)
	l.durable = min(l.durable, to)
	w.must(l.log.TruncateTo(to))
	l.records = l.records[:to]
}

func (w *journalWorld) startOver(l *journaledLog) {
	w.leaving(l)
	l.durable = 0
	w.must(l.log.TruncateFullyAndStartAt(0))
	l.records = nil
}

func (w *journalWorld) recreate(l *journaledLog, d *Disk) {
	l.records = nil
	w.must(d.Forget(l.tp))
	l.log = w.open(d, l.tp, l.noteDurable())
}

func (w *journalWorld) delete(l *journaledLog) {
	w.leaving(l)
	l.durable = 0
	w.must(l.log.disk.Delete(l.log))
	w.recreate(l, l.log.disk)
}

// softDelete soft-deletes a log, and then undeletes it or makes another of its name.
func (w *journalWorld) softDelete(l *journaledLog) {
	w.leaving(l)
	d, durable := l.log.disk, l.durable
	l.durable = 0 // recoverLogs does not look for it under its other name
	deleted, err := d.SoftDelete(map[model.TopicPartition]model.TopicID{l.tp: model.NewUUID()})
	w.must(err)
	if w.rng.IntN(2) == 0 {
		w.must(d.Purge(deleted))
		w.recreate(l, d)
		return
	}
	w.must(d.Undelete(map[model.TopicPartition]SoftDeletedLog{l.tp: deleted[0]}))
	l.durable = durable
	l.log = w.open(d, l.tp, l.noteDurable())
}

func (w *journalWorld) move(l *journaledLog) {
	w.leaving(l)
	future, err := w.disks[1-slices.Index(w.disks, l.log.disk)].NewFuture(l.tp, model.UUID{1})
	w.must(err)
	m, err := l.log.StartMove(future, noPace)
	w.must(err)
	_, err = m.Copy(context.Background())
	w.must(err)
	defer m.HoldCleaner()()
	w.must(m.Finish(l.noteDurable(), func(next *Log) { l.log = next }))
	w.must(m.Retire())
	if points, err := ReadOffsetFile(w.mem.Crash(), m.log.disk.dir, RecoveryPointFile); err != nil || points[l.tp] > 0 {
		w.t.Fatalf("after a move the old directory still expects %v: %v", points, err)
	}
	if w.rng.IntN(2) == 0 { // so that the writes to the old directory would be wrong if it moves back
		w.truncate(l)
		w.append(l)
	}
}

func (w *journalWorld) retain(l *journaledLog) {
	w.must(l.log.AdvanceStart(max(l.log.StartOffset(), l.durable/2)))
	_, err := l.log.RemoveBelowStart()
	w.must(err)
}

func (w *journalWorld) stop(*journaledLog) {
	for _, l := range w.logs {
		w.must(l.log.Close())
		l.durable = l.log.EndOffset()
	}
	for _, d := range w.disks {
		w.must(d.AdvanceRecoveryPoints())
	}
	stopped := w.mem.Crash()
	for _, dir := range journalDirs {
		if files, _ := stopped.ReadDir(dir + "/.journal"); len(files) > 0 {
			w.t.Fatalf("a clean stop has left %v", files)
		}
	}
	w.start(stopped)
}

func (w *journalWorld) run(steps int) {
	actions := []struct {
		name   string
		weight int
		do     func(*journaledLog)
	}{
		{"append", 40, w.append}, {"bypass", 5, w.appendBypassing}, {"journal", 20, w.commitJournal}, {"commit", 12, w.commitLogs},
		{"recycle", 2, func(l *journaledLog) { w.must(l.log.disk.rotateJournal(true, nil)) }},
		{"sweep", 2, func(l *journaledLog) { w.must(l.log.disk.writeBuffers.sweep(context.Background(), 0)) }},
		{"remove", 1, func(l *journaledLog) { w.must(l.log.disk.rotateJournal(false, nil)) }},
		{"recovery point", 2, func(l *journaledLog) {
			w.must(l.log.disk.advanceLogs(context.Background(), []*Log{l.log}, l.log.disk.scheduler.spread(nil, 0)))
		}},
		{"truncate", 3, w.truncate}, {"start over", 1, w.startOver}, {"delete", 1, w.delete}, {"soft delete", 2, w.softDelete},
		{"move", 4, w.move}, {"retain", 1, w.retain}, {"stop", 1, w.stop},
		{"kill", 1, func(*journaledLog) { w.start(w.mem.Clone()) }}, {"power loss", 1, func(*journaledLog) { w.start(w.powerLoss()) }},
	}
	var weighted []int
	for i, a := range actions {
		weighted = append(weighted, slices.Repeat([]int{i}, a.weight)...)
	}
	for range steps {
		a := actions[weighted[w.rng.IntN(len(weighted))]]
		w.step = a.name
		a.do(w.logs[w.rng.IntN(len(w.logs))])
		switch w.rng.IntN(9) {
		case 0, 1, 2:
			w.checkAfterPowerLoss("afterwards")
		case 3:
			w.checkAfterKill()
		}
		for _, d := range w.disks {
			d.RemoveDeleted()
		}
	}
}

// Goal: with the journal, a power loss before any file operation takes nothing that was durable, and brings nothing back that
// was truncated or deleted. Method: random operations on several logs, which are compared after each crash with what the test
// remembers.
func TestTheJournalLosesNothingAndBringsNothingBack(t *testing.T) {
	require.NotShort(t)
	seen, seeds := make(map[string]int), uint64(25)
	if require.Long() {
		seeds = 1000
	}
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := &journalWorld{t: t, rng: rand.New(rand.NewPCG(seed, 2)), seen: seen, files: []int{100, 1, 100, 2}[seed%4]}
			for i := range w.logs {
				w.logs[i] = &journaledLog{tp: model.TopicPartition{Topic: "t", Partition: model.Partition(i)}}
			}
			w.start(vfs.NewMem())
			w.run(200)
			for _, d := range w.disks {
				require.NoError(t, d.Err())
			}
		})
	}
	const situations = 8 // five operations that cancel writes, and three others
	if len(seen) < situations {
		t.Errorf("only these situations came up: %v", seen)
	}
}
