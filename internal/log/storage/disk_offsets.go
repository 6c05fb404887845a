package storage

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// offsetFiles has a record of each log in a log directory. Four files are derived from the records: the ledger, and Kafka's files of
// recovery points, log start offsets and cleaner offsets. Open logs update theirs whenever a file is written; the others stay as they
// were read.
type offsetFiles struct {
	// write is held while the files are written, so that an older state cannot
	// overwrite a newer one.
	write sync.Mutex
	mu    sync.Mutex // guards the rest; taken after write and before Log.mu

	loaded  bool
	open    map[model.TopicPartition]*Log
	opened  atomic.Int64 // number of open logs, for callers without mu
	records map[model.TopicPartition]*logRecord

	// deleted has the deleted partitions whose points may still be in the files, each with a sequence number. The
	// files are not rewritten for every deletion, since there may be thousands at once.
	deleted   map[model.TopicPartition]uint64
	deletions uint64

	// startsRaised counts the changes of log start offsets, and startsSaved how many of them advanceLogs has saved.
	startsRaised, startsSaved atomic.Int64

	// inOrder makes a Disk sync one file after the other, for tests that need a fixed order.
	inOrder bool
}

// logRecord is what the files of a log directory say about one log. Its two parts may differ, since a crash can come between two files,
// and a directory of Kafka or of release 0.4 has only Kafka's.
type logRecord struct {
	ledger ledgerEntry
	kafka  savedPoints
	listed bool // the file of recovery points names the log, even if its point is 0
}

// kafkaFile is one of Kafka's offset files, with the field of savedPoints that it has.
type kafkaFile struct {
	name  string
	point func(*savedPoints) *model.Offset
}

func recoveryPointFile() kafkaFile {
	return kafkaFile{RecoveryPointFile, func(p *savedPoints) *model.Offset { return &p.Recovery }}
}

func logStartFile() kafkaFile {
	return kafkaFile{LogStartFile, func(p *savedPoints) *model.Offset { return &p.Start }}
}

func cleanerFile() kafkaFile {
	return kafkaFile{CleanerFile, func(p *savedPoints) *model.Offset { return &p.Cleaned }}
}

// formatLocked returns the content of the file.
func (f kafkaFile) formatLocked(p *offsetFiles) []byte {
	offsets := make(map[model.TopicPartition]model.Offset)
	for tp, r := range p.records {
		if point := *f.point(&r.kafka); point > 0 || r.listed && f.name == RecoveryPointFile {
			offsets[tp] = point
		}
	}
	return formatOffsetFile(offsets)
}

// record returns what the files say about a log that is not open, and reads them first if that was not done.
func (d *Disk) record(tp model.TopicPartition) (logRecord, error) {
	p := &d.points
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.loaded {
		if err := d.loadRecordsLocked(); err != nil {
			return logRecord{}, err
		}
	}
	if r := p.records[tp]; r != nil {
		return *r, nil
	}
	return logRecord{}, nil
}

// records returns a copy of all records, while no log is open.
func (d *Disk) records() (map[model.TopicPartition]logRecord, error) {
	_, err := d.record(model.TopicPartition{})
	d.points.mu.Lock()
	defer d.points.mu.Unlock()
	all := make(map[model.TopicPartition]logRecord, len(d.points.records))
	for tp, r := range d.points.records {
		all[tp] = *r
	}
	return all, err
}

// loadRecordsLocked reads the four files. Broken ones do not prevent a start: without a recovery point everything is checked, and
// without a start the first segment's base is used.
func (d *Disk) loadRecordsLocked() error {
	p := &d.points
	for _, f := range []kafkaFile{recoveryPointFile(), logStartFile(), cleanerFile()} {
		offsets, err := d.readPoints(f.name)
		if err != nil {
			return err
		}
		for tp, offset := range offsets {
			r := p.recordLocked(tp)
			*f.point(&r.kafka), r.listed = offset, r.listed || f.name == RecoveryPointFile
		}
	}
	entries, err := d.loadLedger()
	for tp, entry := range entries {
		p.recordLocked(tp).ledger = entry
	}
	p.loaded = err == nil
	return err
}

// recordLocked returns a log's record, which it adds if there is none.
func (p *offsetFiles) recordLocked(tp model.TopicPartition) *logRecord {
	r := p.records[tp]
	if r == nil {
		r = new(logRecord)
		p.records[tp] = r
	}
	return r
}

func (d *Disk) readPoints(name string) (map[model.TopicPartition]model.Offset, error) {
	points, err := ReadOffsetFile(d.fs, d.dir, name)
	if isCorrupt(err) {
		d.logger.Warn("offset file is corrupt and will be rewritten", "dir", d.dir, "file", name, "err", err)
		return make(map[model.TopicPartition]model.Offset), nil
	}
	return points, err
}

// register adds an open log.
func (d *Disk) register(l *Log) error {
	p := &d.points
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.open[l.tp] != nil {
		return fmt.Errorf("open %s: it is open already", l.tp)
	}
	p.open[l.tp] = l
	p.opened.Store(int64(len(p.open)))
	return nil
}

// unregister removes a closed log. Its points stay as they are now, or are removed with it.
func (d *Disk) unregister(l *Log, deleted bool) {
	p := &d.points
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.open, l.tp)
	p.opened.Store(int64(len(p.open)))
	if deleted {
		p.dropLocked(l.tp)
		return
	}
	l.saved.update(p.recordLocked(l.tp))
}

// dropLocked removes a partition's points from memory. The files still have them.
func (p *offsetFiles) dropLocked(tp model.TopicPartition) {
	delete(p.records, tp)
	p.deletions++
	p.deleted[tp] = p.deletions
}

// adopt durably saves the points of a log that has been moved here from another directory.
func (d *Disk) adopt(tp model.TopicPartition, saved savedPoints) error {
	if err := d.setPoints(tp, saved); err != nil {
		return err
	}
	return d.writeAll()
}

// setPoints replaces the points of a log that is not open, in memory.
func (d *Disk) setPoints(tp model.TopicPartition, saved savedPoints) error {
	if _, err := d.record(tp); err != nil {
		return fmt.Errorf("adopt %s: %w", tp, err)
	}
	p := &d.points
	p.mu.Lock()
	p.dropLocked(tp)
	delete(p.deleted, tp)
	p.records[tp] = &logRecord{kafka: saved, listed: true}
	p.mu.Unlock()
	return nil
}

// Forget durably removes the points of a partition that is not open. Call it before the directory
// of a new partition is made. Otherwise the points of a deleted partition of the same name would
// apply to the new one after a crash: records below its recovery point would be missing, which
// counts as damage. For a new name it costs nothing.
func (d *Disk) Forget(tp model.TopicPartition) error {
	if inFiles, err := d.dropRecord(tp); !inFiles {
		return err
	}
	return d.writeAll()
}

// ForgetSoon is Forget without the wait for the disk: Run writes the files. It is for a partition that is made on another disk, and
// must not depend on this one.
func (d *Disk) ForgetSoon(tp model.TopicPartition) error {
	inFiles, err := d.dropRecord(tp)
	if inFiles {
		signal(d.forgotten)
	}
	return err
}

// dropRecord removes the points of a partition that is not open from memory, and reports whether the files may still have any.
func (d *Disk) dropRecord(tp model.TopicPartition) (inFiles bool, _ error) {
	r, err := d.record(tp)
	if err != nil {
		return false, fmt.Errorf("forget %s: %w", tp, err)
	}
	p := &d.points
	p.mu.Lock()
	defer p.mu.Unlock()
	if r.kafka != (savedPoints{}) || r.ledger != (ledgerEntry{}) {
		p.dropLocked(tp)
	}
	_, inFiles = p.deleted[tp]
	return inFiles, nil
}

// writeAll writes the four files. Afterwards they have nothing about partitions that were
// deleted before it began.
func (d *Disk) writeAll() error {
	p := &d.points
	p.mu.Lock()
	before := p.deletions
	p.mu.Unlock()
	if err := d.writePoints(recoveryPointFile()); err != nil {
		return err
	}
	if err := d.writeStarts(); err != nil {
		return err
	}
	if err := d.writePoints(cleanerFile()); err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	maps.DeleteFunc(p.deleted, func(_ model.TopicPartition, n uint64) bool { return n <= before })
	return nil
}

// openLogs returns the open logs, in no particular order.
func (d *Disk) openLogs() []*Log {
	d.points.mu.Lock()
	defer d.points.mu.Unlock()
	return slices.Collect(maps.Values(d.points.open))
}

// AdvanceRecoveryPoints moves the recovery points of all open logs to what is durable now,
// removes the journal's files, and writes the directory's recovery-point, log-start and cleaner files. Call it
// after the logs were closed: what it records need not be checked after a crash.
// Meanwhile Run does the same for logs that need it (serveRecoveryPoints).
func (d *Disk) AdvanceRecoveryPoints() error {
	for _, l := range d.openLogs() {
		if err := l.saved.advanceRecoveryPoint(); err != nil {
			return err
		}
	}
	if err := d.emptyJournal(); err != nil {
		return err
	}
	return d.writeAll()
}

// lowerRecoveryPoint durably lowers a partition's recovery point. It also works while the log is still being opened,
// and so is not registered.
//
// It lowers the recovery points of all small logs too, which are as quick to check as to open. A node that rejoins
// truncates thousands of logs one after the other, and this way the file is written only for the first.
func (d *Disk) lowerRecoveryPoint(tp model.TopicPartition, to model.Offset) error {
	f, lowered := recoveryPointFile(), make(map[*Log]model.Offset)
	d.lowerPoint(f, tp, to)
	return d.writeOffsetFile(f.name, func(p *offsetFiles) []byte {
		for tp, l := range p.open {
			if start, small := l.saved.isQuickToCheck(); small && start < p.records[tp].kafka.Recovery {
				p.records[tp].kafka.Recovery, lowered[l] = start, start
			}
		}
		return f.formatLocked(p)
	}, func() {
		for l, start := range lowered {
			l.mu.Lock()
			l.saved.recoveryPoint = min(l.saved.recoveryPoint, start)
			l.mu.Unlock()
		}
	})
}

// lowerCleaned durably lowers the offset up to which a partition counts as compacted. It also works while the log is
// still being opened.
func (d *Disk) lowerCleaned(tp model.TopicPartition, to model.Offset) error {
	d.lowerPoint(cleanerFile(), tp, to)
	return d.writePoints(cleanerFile())
}

func (d *Disk) lowerPoint(f kafkaFile, tp model.TopicPartition, to model.Offset) {
	d.points.mu.Lock()
	defer d.points.mu.Unlock()
	point := f.point(&d.points.recordLocked(tp).kafka)
	*point = min(*point, to)
}

// writeStarts makes the logs' starts durable: in the ledger, and in Kafka's file.
func (d *Disk) writeStarts() error {
	if err := d.writeLedger(); err != nil {
		return err
	}
	return d.writePoints(logStartFile())
}

func (d *Disk) writePoints(f kafkaFile) error {
	return d.writeOffsetFile(f.name, f.formatLocked, nil)
}

// writeOffsetFile updates the records of the open logs, and writes one of the files. written, if not nil, is called when that is
// durable, and before any of them is written again.
func (d *Disk) writeOffsetFile(name string, content func(*offsetFiles) []byte, written func()) error {
	p := &d.points
	p.write.Lock()
	defer p.write.Unlock()
	p.mu.Lock()
	if !p.loaded { // no log was ever opened: the files are still right
		p.mu.Unlock()
		return nil
	}
	for tp, l := range p.open {
		l.saved.update(p.recordLocked(tp))
	}
	data := content(p)
	p.mu.Unlock()
	if err := d.WriteFile(name, data); err != nil {
		return err
	}
	if written != nil {
		written()
	}
	return nil
}

// WriteFile durably replaces a small file of the directory. If that fails, the directory is
// fenced.
func (d *Disk) WriteFile(name string, data []byte) error {
	if err := d.Err(); err != nil {
		return err
	}
	if err := vfs.WriteFileAtomically(d.fs, filepath.Join(d.dir, name), data); err != nil {
		return d.fail("write "+name, err)
	}
	return nil
}
