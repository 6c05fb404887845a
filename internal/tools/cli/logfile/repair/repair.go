package repair

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/datadir"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// Options say what to repair.
type Options struct {
	FS vfs.FS
	// Dir is the absolute path of the partition's directory, which may be missing.
	Dir    string
	DryRun bool
	// End is the offset that the next record is to get at least. It is NoOffset unless the operator knows it.
	End model.Offset
	// Progress is called with the bytes that were read, and those that are to be read.
	Progress func(done, total int64)
}

// Report is the result of a repair, or what it would be.
type Report struct {
	Partition string `json:"partition"`
	DryRun    bool   `json:"dry_run"`
	// The log has the offsets [Start, End).
	Start   model.Offset `json:"start_offset"`
	End     model.Offset `json:"end_offset"`
	Records int64        `json:"records"`
	Lost    []Range      `json:"lost"`
	// Skipped has the offsets that are left out because the log's end is lost, and was not recorded exactly.
	Skipped *Range `json:"skipped"`
	// Aborted has the transactions that may have been committed, by a marker that is lost.
	Aborted []Doubt `json:"aborted"`
	// Segments names the files that are written anew.
	Segments []string `json:"segments"`
	// Originals is the directory with the files that were replaced, or "".
	Originals string `json:"originals"`
	// JournalPending is set if a dry run has left the journal alone, which may bring back the newest records.
	JournalPending bool `json:"journal_pending"`
}

// Range is a range of offsets. Both ends are inclusive.
type Range struct {
	First model.Offset `json:"first"`
	Last  model.Offset `json:"last"`
}

func (r Range) String() string {
	if r.First == r.Last {
		return fmt.Sprint(int64(r.First))
	}
	return fmt.Sprintf("%d to %d", r.First, r.Last)
}

// Doubt is the records of a producer in a range of offsets.
type Doubt struct {
	Producer model.ProducerID `json:"producer_id"`
	Range
	// Removed is set if the hole had no offset left for a marker, so that the records are taken out of the log.
	Removed bool `json:"removed"`
}

// repair is one call of Run.
type repair struct {
	Options
	tp     model.TopicPartition
	logDir string
	disk   *storage.Disk

	bytesRead, bytesToRead int64
}

// Run repairs a partition, or finishes a repair that was interrupted.
func Run(ctx context.Context, o Options) (_ *Report, err error) {
	r := &repair{Options: o, logDir: filepath.Dir(o.Dir)}
	if err := r.checkPlace(); err != nil {
		return nil, err
	}
	if err := datadir.CheckDotFiles(o.FS, r.logDir); err != nil {
		return nil, err
	}
	lock, err := o.FS.Lock(filepath.Join(r.logDir, datadir.LockFile))
	if errors.Is(err, vfs.ErrLocked) {
		return nil, fmt.Errorf("%s is in use by a node or by another repair: stop that first", r.logDir)
	} else if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	r.disk = newDisk(o.FS, r.logDir)
	report, err := r.resume()
	if report != nil || err != nil {
		return report, err
	}
	return r.begin(ctx)
}

func newDisk(fsys vfs.FS, dir string) *storage.Disk {
	return storage.NewDisk(storage.DiskOptions{FS: fsys, Dir: dir, Logger: slog.New(slog.DiscardHandler)})
}

// checkPlace refuses all but a partition in a log directory of chronik.
func (r *repair) checkPlace() error {
	var ok bool
	r.tp, ok = storage.ParsePartitionDir(filepath.Base(r.Dir))
	switch {
	case filepath.Base(r.Dir) == storage.MetadataLogDir:
		return fmt.Errorf("%s is the metadata log, in which nothing may be left out; the node's start says what to do about it", r.Dir)
	case !ok || r.exists(filepath.Join(r.Dir, datadir.MetaFile)):
		return fmt.Errorf("%s is not the directory of one partition, such as data/orders-0; chronik log verify lists the damaged ones", r.Dir)
	}
	const metaBytesMax = 64 << 10
	for _, name := range []string{datadir.MetaFile, datadir.MetaCopyFile} {
		text, err := vfs.ReadFile(r.FS, filepath.Join(r.logDir, name), metaBytesMax)
		if errors.Is(err, fs.ErrPermission) {
			return fmt.Errorf("%w; run this as the node's user", err)
		}
		if strings.Contains(string(text), "software=chronik") {
			return nil
		}
	}
	return fmt.Errorf("%s is no directory of a chronik node, by its %s: is its disk mounted?", r.logDir, datadir.MetaFile)
}

func (r *repair) exists(path string) bool {
	_, err := r.FS.Stat(path)
	return !errors.Is(err, fs.ErrNotExist)
}

func (r *repair) begin(ctx context.Context) (*Report, error) {
	if err := r.finishCrash(); err != nil {
		return nil, err
	}
	p, err := r.examine(ctx)
	if err != nil {
		return nil, err
	}
	if r.DryRun {
		return &p.report, nil
	}
	if err := r.dropDamagedTopicID(); err != nil {
		return nil, err
	}
	if len(p.report.Segments) > 0 {
		return r.replace(ctx, p)
	}
	if _, _, err := r.disk.AcceptSegments(r.tp); err != nil {
		return nil, err
	}
	return r.lastReport(&p.report)
}

// dropDamagedTopicID removes a partition.metadata that cannot be understood. The node writes a missing one again.
func (r *repair) dropDamagedTopicID() error {
	_, err := storage.ReadTopicID(r.FS, r.Dir)
	damaged, ok := errors.AsType[*storage.CorruptError](err)
	if !ok {
		return nil
	}
	return errors.Join(r.FS.Remove(damaged.Path), r.FS.SyncDir(r.Dir))
}

// finishCrash does what the node's start would do before it reads a segment.
func (r *repair) finishCrash() error {
	files, _ := r.FS.ReadDir(r.Dir) // examine reports the error
	swapping := slices.ContainsFunc(files, func(f vfs.Info) bool { return strings.HasSuffix(f.Name, ".log.swap") })
	if r.DryRun && swapping {
		return fmt.Errorf("a crash has interrupted the compaction of %s, which a dry run cannot finish: start and stop the node first", r.tp)
	}
	if r.DryRun {
		return nil
	}
	err := r.disk.ReplayJournal(func() error {
		return fmt.Errorf("the journal of %s is damaged too, which the node has to record: start and stop it first", r.logDir)
	})
	if err != nil || !swapping {
		return err
	}
	return r.disk.FinishCleaning(r.tp)
}

// countRead reports progress.
func (r *repair) countRead(bytes int64) {
	r.bytesRead += bytes
	r.Progress(r.bytesRead, r.bytesToRead)
}
