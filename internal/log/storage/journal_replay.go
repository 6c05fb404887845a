package storage

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/journal"
	"github.com/chronik/chronik/internal/platform/vfs"
)

const (
	// replayBytesMax is how much a replay gathers in memory, so that a segment gets few large writes.
	replayBytesMax = 32 << 20
	// extentKeptBytesMax is the size up to which a segment's buffer is used again.
	extentKeptBytesMax = 32 << 10
)

// ReplayJournal writes what a crash has left in the journal to the segments, syncs them, and removes the journal. It must be
// called before any log is opened, and before any partition's directory is made or renamed.
//
// disks are the node's log directories, in which it looks for partitions that were moved (moved_by_hand.go). Their replays may run at the
// same time.
//
// Bytes are written even if the file seems to have them: after a failed sync the page cache may have what the disk has not.
//
// Nothing is taken from a damaged or incomplete journal, since it may have lost a cancellation. Logs may then lack durable records, as
// they may if it is missing. lost has to record that durably; afterwards the journal is set aside. An old copy of a journal that was
// retired is removed unread.
//
// Crash points: until the journal is retired, the next start replays it again.
func (d *Disk) ReplayJournal(lost func() error, disks ...*Disk) error {
	began := time.Now()
	contents, err := d.ReadJournal()
	if errors.Is(err, journal.ErrDamaged) {
		return d.setJournalAside(err, lost)
	}
	if err != nil {
		return fmt.Errorf("read the journal of %s: %w", d.dir, err)
	}
	r := journalReplay{disk: d, disks: disks, homes: make(map[string]logHome), ends: make(map[string]model.Offset)}
	if err := r.run(contents); err != nil {
		return fmt.Errorf("replay the journal of %s, which has acknowledged records and must not be removed; "+
			"free some space or mend the file, and start again: %w", d.dir, err)
	}
	if err := d.recordReplayed(r.ends); err != nil {
		return fmt.Errorf("record what the journal of %s had: %w", d.dir, err)
	}
	if err := d.discardJournal(deletedDirSuffix); err != nil {
		return fmt.Errorf("remove the replayed journal of %s: %w", d.dir, err)
	}
	if r.written.Load() > 0 {
		d.logger.Info("Replayed the journal after an unclean shutdown", "dir", d.dir, "segments", len(r.extents), "bytes", r.written.Load(),
			"took", time.Since(began).Round(time.Millisecond))
	}
	return nil
}

// ReadJournal reads the journal, and compares it with its control file and the mark of a clean shutdown. It returns journal.ErrDamaged if
// ReplayJournal would set the journal aside. It changes nothing.
func (d *Disk) ReadJournal() (*journal.Contents, error) {
	contents, err := journal.Read(d.fs, d.dir)
	if err != nil {
		return nil, err
	}
	if err := contents.CheckComplete(); err != nil && !d.replayedByRelease04(contents) && (!d.cleanShutdown || !contents.Empty()) {
		return nil, err
	}
	if d.cleanShutdown {
		return contents, contents.CheckCurrent()
	}
	return contents, nil
}

// replayedByRelease04 reports whether that release has run since this one. It removes the manifests, but so does a copy without *.tmp
// files. So after a crash, which leaves records in the journal alone, only a journal that it has written counts.
func (d *Disk) replayedByRelease04(contents *journal.Contents) bool {
	return d.lacksManifests() && (d.cleanShutdown || contents.IsOfRelease04())
}

// lacksManifests reports whether most logs have no manifest.
func (d *Disk) lacksManifests() bool {
	entries, _ := d.fs.ReadDir(d.dir) // in doubt it has not
	lacking := 0                      // less those that have one
	for _, e := range entries {
		if _, ok := ParsePartitionDir(e.Name); !ok {
			continue
		}
		if _, err := d.fs.Stat(filepath.Join(d.dir, e.Name, ManifestFile)); isNotExist(err) {
			lacking++
		} else {
			lacking--
		}
	}
	return lacking > 0
}

// discardJournal retires the journal, and durably renames it, both files at once. With deletedDirSuffix Run removes it: that takes
// a while.
//
// It syncs even if there is nothing to rename. A process that was killed may have removed or renamed files without syncing that,
// and they must not come back when the logs have changed.
func (d *Disk) discardJournal(suffix string) error {
	if err := d.journal.writer.RetireEarlier(); err != nil {
		return err
	}
	dir := filepath.Join(d.dir, journal.Dir)
	files, err := d.fs.ReadDir(dir)
	switch {
	case isNotExist(err):
		return d.fs.SyncDir(d.dir)
	case err != nil:
		return err
	case len(files) == 0:
		return d.fs.SyncDir(dir)
	}
	if err := d.fs.Rename(dir, fmt.Sprintf("%s.%s%s", dir, model.NewUUID(), suffix)); err != nil {
		return err
	}
	return d.fs.SyncDir(d.dir)
}

func (d *Disk) setJournalAside(damage error, lost func() error) error {
	d.logger.Error("The journal is damaged and is set aside. The last records of partitions may be "+
		"missing on this node; its replicas count again when they have caught up with their leaders. Check the disk", "err", damage)
	if err := lost(); err != nil {
		return err
	}
	if err := d.discardJournal(damagedDirSuffix); err != nil {
		return fmt.Errorf("set the damaged journal aside: %w", err)
	}
	return nil
}

// journalReplay is the state of ReplayJournal.
type journalReplay struct {
	disk      *Disk
	disks     []*Disk
	entries   []vfs.Info         // of the disk's directory, before the replay removes deleted logs for their space
	homes     map[string]logHome // of the logs that have lacked a segment
	syncsEach bool               // no sync of the file system follows
	extents   map[segmentName]*extent
	ends      map[string]model.Offset // how far each log is shown to be durable
	gathered  atomic.Int64            // the bytes that the extents have
	written   atomic.Int64            // the bytes that have gone to segments
}

type segmentName struct {
	log  string
	base model.Offset
}

// extent is adjacent writes to one segment that were not made yet.
type extent struct {
	logHome
	path     string // "" if the writes are not needed
	position int64
	data     []byte
}

// logHome is the directory that gets a log's writes.
type logHome struct {
	disk *Disk
	dir  string // "" for a log that was deleted
	// aside is set if the log is missing, and dir was made for its records. They are stored there without gaps.
	aside bool
}

func (r *journalReplay) run(contents *journal.Contents) (err error) {
	if r.entries, err = r.disk.fs.ReadDir(r.disk.dir); err != nil {
		return err
	}
	if volume, unavailable := r.disk.fs.Volume(r.disk.dir); unavailable == nil {
		defer func() { err = errors.Join(err, volume.Close()) }()
		if err := r.replay(contents); err != nil || r.written.Load() == 0 {
			return err
		}
		r.disk.syncedAtStart = r.disk.syncThrough(volume)
		if r.disk.syncedAtStart {
			return nil
		}
	}
	r.syncsEach = true
	return r.replay(contents)
}

// replay makes all writes of the journal. It may be repeated.
func (r *journalReplay) replay(contents *journal.Contents) error {
	r.extents = make(map[segmentName]*extent)
	r.written.Store(0)
	if err := contents.Writes(r.add); err != nil {
		return err
	}
	return r.writeAll()
}

// add gathers a write.
func (r *journalReplay) add(w journal.Write) error {
	name := segmentName{w.Log, w.Segment}
	e := r.extents[name]
	if e == nil {
		var err error
		if e, err = r.newExtent(name); err != nil {
			return err
		}
		r.extents[name] = e
	}
	if !e.aside && w.Position != e.position+int64(len(e.data)) { // appends in between have bypassed the journal
		if err := r.write(e); err != nil {
			return err
		}
		e.position = w.Position
	}
	e.data = append(e.data, w.Batches...)
	for b, rest, err := record.Split(w.Batches); err == nil && !w.Tentative; b, rest, err = record.Split(rest) {
		r.ends[w.Log] = b.NextOffset()
	}
	if r.gathered.Add(int64(len(w.Batches))) < replayBytesMax {
		return nil
	}
	return r.writeAll()
}

// newExtent finds the file that a segment's writes belong in. It makes none in a log: retention may have removed the segment, and if
// somebody else has, recovery reports that.
func (r *journalReplay) newExtent(name segmentName) (e *extent, err error) {
	tp, ok := ParsePartitionDir(name.log)
	if !ok || filepath.Base(name.log) != name.log {
		return nil, fmt.Errorf("%q is no partition", name.log)
	}
	fs := r.disk.fs
	e = &extent{disk: r.disk, dir: filepath.Join(r.disk.dir, name.log)}
	if e.findFile(name.base) {
		return e, nil
	}
	if e.logHome, ok = r.homes[name.log]; !ok {
		if e.logHome, err = r.findHome(tp); err != nil {
			return nil, err
		}
		r.homes[name.log] = e.logHome
	}
	if e.aside {
		if err := errors.Join(vfs.WriteFile(fs, segmentPath(e.dir, name.base)+logSuffix, nil), fs.SyncDir(e.dir)); err != nil {
			return nil, err
		}
	}
	if e.dir != "" {
		e.findFile(name.base)
	}
	return e, nil
}

// findFile sets path, unless dir lacks the segment.
func (e *extent) findFile(base model.Offset) bool {
	path := segmentPath(e.dir, base) + logSuffix
	if _, err := e.disk.fs.Stat(path); !isNotExist(err) { // write reports any other error
		e.path = path
	}
	return e.path != ""
}

// findHome looks for a log that lacks a segment of the journal: here, on the other disks, and among the deleted ones. Only the last is
// proof of a deletion. A log that is nowhere may be on a disk that the node does not see, so its records are set aside.
func (r *journalReplay) findHome(tp model.TopicPartition) (logHome, error) {
	d := r.disk
	if d.HasSegments(tp) {
		return logHome{disk: d, dir: filepath.Join(d.dir, tp.String())}, nil
	}
	switch to, err := d.findMoved(tp, r.disks); {
	case err != nil:
		return logHome{}, err
	case to != nil:
		return logHome{disk: to, dir: filepath.Join(to.dir, tp.String())}, nil
	}
	if slices.ContainsFunc(r.entries, func(e vfs.Info) bool { return isUniqueName(e.Name, tp, deletedDirSuffix) }) {
		return logHome{}, nil // the crash came between the two steps of Disk.Delete
	}
	a := d.NewAside(tp, AsideUnreplayed)
	d.logger.Error("The journal has records of a partition whose directory is missing; they are set aside", "tp", tp.String(), "dir", a.Path)
	return logHome{disk: d, dir: a.Path, aside: true}, errors.Join(d.fs.MkdirAll(a.Path), d.fs.SyncDir(d.dir))
}

func (r *journalReplay) writeAll() error {
	group := r.disk.syncGroup(syncsAtOnce)
	for _, e := range slices.SortedFunc(maps.Values(r.extents), func(a, b *extent) int { return cmp.Compare(a.path, b.path) }) {
		group.Go(func() error { return r.write(e) })
	}
	return group.Wait()
}

// write empties an extent into its segment, if it has one.
func (r *journalReplay) write(e *extent) (err error) {
	data, position := e.data, e.position
	if len(data) == 0 {
		return nil
	}
	e.data, e.position = data[:0], position+int64(len(data))
	if cap(data) > extentKeptBytesMax {
		e.data = nil
	}
	r.gathered.Add(-int64(len(data)))
	if e.path == "" {
		return nil
	}
	d := e.disk
	f, err := d.fs.OpenReadWrite(e.path)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	if err := d.writeUrgently(f, data, position); err != nil {
		return err
	}
	r.written.Add(int64(len(data)))
	if !r.syncsEach && d == r.disk && !e.aside {
		return nil
	}
	return f.SyncData()
}
