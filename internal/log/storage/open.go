package storage

import (
	"errors"
	"fmt"
	iofs "io/fs"
	"math"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/durability"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/log/segment"
)

// Open opens or creates a log, and recovers it if it was not closed properly: see recovery.
// Nobody else may use its directory.
func Open(o Options) (*Log, Recovered, error) { return open(o, false) }

// open is Open, or with accepting set the first step of AcceptSegments.
func open(o Options, accepting bool) (*Log, Recovered, error) {
	l := &Log{
		fs: o.FS, disk: o.Disk, dir: o.Dir, name: filepath.Base(o.Dir), tp: o.TopicPartition, logger: o.Logger,
		durable: o.Durable, reported: o.Reported,
	}
	l.activeEnd.log, l.saved.log, l.compactor.log = l, l, l
	l.compactor.running.scheduler = &l.disk.scheduler
	l.compactor.changed.saved = model.NoOffset
	if l.reported == nil {
		l.reported = func() {}
	}
	if l.durable == nil {
		l.durable = func(model.Offset) {}
	}
	if l.logger == nil {
		l.logger = o.Disk.logger
	}
	l.SetConfig(o.Config)
	l.write.producers = producers.NewTable()
	if err := o.Disk.Err(); err != nil {
		return nil, Recovered{}, fmt.Errorf("open %s: %w", l.tp, err)
	}
	buf := checkBuffers.Get().(*[segment.ScanBufferBytes]byte)
	defer checkBuffers.Put(buf)
	r := recovery{
		log: l, progress: o.Progress, started: time.Now(), buf: buf[:], accepting: accepting, keepsDamaged: o.KeepDamaged,
		replayFrom: cleanShutdownPoint,
	}
	if err := r.run(o.CleanShutdown, o.Start); err != nil {
		l.abandon()
		return nil, r.found, fmt.Errorf("open %s: %w", l.tp, err)
	}
	l.active().file.NoReadAhead()                 // recovery has used read-ahead; see cold_reads.go
	if l.config().Preallocate && !r.found.Clean { // releases what the last process has reserved
		if err := l.activeEnd.trim(l.active()); err != nil {
			l.abandon()
			return nil, r.found, r.failed("trim "+l.active().logPath, err)
		}
	}
	l.countSmallSegmentsLocked() // nobody else knows the log yet
	l.startChecking()
	if err := o.Disk.register(l); err != nil {
		l.abandon()
		return nil, r.found, err
	}
	if r.mended {
		l.saved.incomplete = true
		if err := l.saved.advanceRecoveryPoint(); err != nil {
			l.markClosed(false)
			return nil, r.found, fmt.Errorf("open %s: %w", l.tp, err)
		}
	}
	l.countProducers()
	if l.saved.incomplete {
		l.saved.queueAdvance()
	}
	l.saved.addUnchecked(r.found.BytesChecked) // otherwise the next crash would have all of it checked again
	r.found.Took = time.Since(r.started)
	r.report()
	l.activeEnd.keepOrCloseFile()
	l.listIfDamaged()
	return l, r.found, nil
}

// checkBuffers are shared by the logs that are opened at the same time.
var checkBuffers = sync.Pool{New: func() any { return new([segment.ScanBufferBytes]byte) }}

// abandon closes the files of a log that could not be opened.
func (l *Log) abandon() {
	l.disk.smallSegments.Add(-l.smallSegments.Swap(0))
	for _, h := range l.sealedDirty {
		h.release()
	}
	for _, s := range l.segments {
		if s.file != nil {
			s.file.release()
			s.file = nil
		}
	}
}

// run examines the directory and makes a log from it.
func (r *recovery) run(clean bool, startIfNew model.Offset) (err error) {
	l, e := r.log, &r.expected
	if *e, err = l.disk.expectation(l.tp, l.dir); err != nil {
		return err
	}
	found, err := listAndFinishSwaps(l.fs, l.dir, e)
	if err != nil {
		return r.failed("clear up "+l.dir, err)
	}
	if err := r.checkSegments(found); err != nil { // first, since the indexes of a missing segment tell what it had
		return err
	}
	if err := found.clear(l.fs, l.dir); err != nil {
		return r.failed("clear up "+l.dir, err)
	}
	r.found.LeftoversRemoved = found.removed
	for _, file := range found.torn {
		l.registerTorn(filepath.Join(l.dir, file.Name), file.ModTime)
	}
	r.onDisk = max(e.Recovery, e.durable)
	if r.accepting {
		r.forgetExpectation()
	}
	l.write.snapshots, r.snapshots = found.snapshots, slices.Clone(found.snapshots)
	r.point = e.Recovery
	if len(found.segments) == 0 {
		return r.create(max(e.Start, startIfNew))
	}
	r.cleanShutdown = clean && e.isAsClosed(found)
	if err := r.loadFiles(found); err != nil {
		return err
	}
	if err := r.load(); err != nil {
		return err
	}
	l.compactor.cleanedTo = e.Cleaned
	if err := l.compactor.loadMark(found, r.cleanShutdown); err != nil {
		return err
	}
	// A release before 0.4 may have compacted the log, and does not record what it removes.
	l.compactor.removal.raise(l.compactor.cleanedTo)
	if err := l.compactor.forgetFrom(l.end); err != nil {
		return err
	}
	if err := r.takeManifest(); err != nil {
		return err
	}
	if _, ok := found.sizes[lostFile]; ok {
		l.loadLost()
	}
	if l.start > l.end { // DeleteRecords up to an end that was lost: no record here counts
		return l.startOver(l.start, producers.NewTable())
	}
	return nil
}

// loadFiles makes the segments of a listing, and examines the derived files.
func (r *recovery) loadFiles(found *dirListing) error {
	l := r.log
	for _, base := range found.segments {
		s := newSegment(l.dir, base)
		l.disk.handles.forget(s.logPath) // a late read may have cached the file of an earlier log in this directory
		s.size.Store(found.sizes[baseName(base)+logSuffix])
		s.created, s.unread, s.linked = found.written[base], true, found.linked[base]
		s.noteFromDisk(s.size.Load())
		s.aborted.count.Store(found.sizes[baseName(base)+txnSuffix] / segment.TxnEntrySize)
		l.segments = append(l.segments, s)
	}
	r.noteFaulty()
	l.start = max(r.expected.Start, found.segments[0])
	if err := r.loadEpochs(); err != nil {
		return err
	}
	if err := r.loadTombstoneRemoval(found); err != nil {
		return err
	}
	if err := r.checkSnapshots(); err != nil {
		return err
	}
	if err := r.mendFirstSnapshot(); err != nil {
		return r.failed("restore the first producer snapshot of "+l.tp.String(), err)
	}
	faults, err := r.checkIndexes(found)
	if err != nil {
		return err
	}
	r.cleanShutdown = r.cleanShutdown && len(faults) == 0
	for i, s := range l.segments {
		if s.damage.Load() != nil {
			continue
		}
		if err := r.loadIndexes(i, found, faults[s]); err != nil && !r.keepUnindexed(i, err) {
			return err
		}
	}
	return nil
}

// create initializes an empty log.
func (r *recovery) create(start model.Offset) error {
	l := r.log
	r.found.Clean = true
	if !r.expected.hasFile && r.point > 0 {
		if err := r.checkNoneWasDurable(); err != nil {
			return err
		}
	}
	if err := r.removeSuperseded(); err != nil {
		return err
	}
	s, err := l.activeEnd.createSegment(start)
	if err != nil {
		return r.failed("create segment", err)
	}
	l.segments = []*logSegment{s}
	l.start, l.end, l.saved.recoveryPoint, l.offsets = start, start, start, durability.At(start)
	l.dirDirty = true // durable with the first records
	if err := l.dropAllSnapshots(); err != nil {
		return err
	}
	return r.beginManifest(emptyManifest(start, start))
}

// loadEpochs reads the leader epochs. Without a manifest and without their file, all batches are read to find them.
func (r *recovery) loadEpochs() error {
	l := r.log
	path := l.path(epochsFile)
	data, err := readFile(l.fs, path)
	if err == nil {
		r.epochs, err = parseEpochs(path, data)
	}
	switch m := r.expected.manifest; {
	case m != nil && (err == nil || isNotExist(err) || isCorrupt(err)):
		r.takeRecordedEpochs(m, err)
	case err == nil:
	case errors.Is(err, iofs.ErrNotExist):
		r.fromStart = true
	case isCorrupt(err):
		l.logger.Warn("leader-epoch-checkpoint is corrupt; the epochs are rebuilt from the records", "tp", l.tp.String(), "err", err)
		r.fromStart = true
	default:
		return err
	}
	return nil
}

// failed fences the directory after recovery has failed to write something.
func (r *recovery) failed(operation string, err error) error {
	if isCorrupt(err) || errors.Is(err, ErrFenced) {
		return err
	}
	return r.log.disk.fail(operation, err)
}

// cleanShutdownPoint stands for the recovery point of a log that was shut down cleanly: everything is below it.
const cleanShutdownPoint = model.Offset(math.MaxInt64)
