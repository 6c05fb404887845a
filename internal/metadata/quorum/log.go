package quorum

import (
	"context"
	"fmt"
	"log/slog"
	"math"
	"path/filepath"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// logDir returns the directory of the metadata log within the data directory. It is named like a partition, and
// kafka-dump-log can read its segments.
func logDir(dataDir string) string { return filepath.Join(dataDir, logPartition().String()) }

func logPartition() model.TopicPartition {
	return model.TopicPartition{Topic: "__cluster_metadata", Partition: 0}
}

// logSegmentBytes is small, so that little of the log remains below a snapshot.
const logSegmentBytes = 4 << 20

// entryLog stores raft's log in a partition log. An entry is a batch with one record: the index is the offset, the
// term the leader epoch, the type the key (one byte), and the data the value (null if empty).
type entryLog struct {
	log *storage.Log
	dir string
}

func openLog(fs vfs.FS, disk *storage.Disk, dataDir string, logger *slog.Logger, clean bool) (entryLog, error) {
	l, found, err := storage.Open(storage.Options{
		FS: fs, Disk: disk, Dir: logDir(dataDir), TopicPartition: logPartition(), Logger: logger, CleanShutdown: clean,
		Config: storage.Config{SegmentBytes: logSegmentBytes},
	})
	if found.BytesCut > 0 {
		logger.Warn("Recovered the metadata log and cut off its torn end", "bytes_cut", found.BytesCut)
	}
	return entryLog{l, logDir(dataDir)}, err
}

// start and end return the log's range of indexes, [start, end).
func (l entryLog) start() uint64 { return uint64(l.log.StartOffset()) }
func (l entryLog) end() uint64   { return uint64(l.log.EndOffset()) }

// append writes entries at the end of the log, and returns once they are durable.
func (l entryLog) append(ctx context.Context, entries []*raftpb.Entry) error {
	var batches []byte
	now := model.TimestampOf(time.Now())
	for _, e := range entries {
		if e.GetTerm() > math.MaxInt32 {
			return fmt.Errorf("append metadata entry %d: term %d is too great for a leader epoch", e.GetIndex(), e.GetTerm())
		}
		b := record.NewBuilder(record.BuildOptions{
			BaseOffset: model.Offset(e.GetIndex()), LeaderEpoch: model.LeaderEpoch(e.GetTerm()),
		})
		b.Append(now, []byte{byte(e.GetType())}, e.GetData())
		batches = append(batches, b.Build()...)
	}
	if _, err := l.log.AppendFollower(batches); err != nil {
		return fmt.Errorf("append to the metadata log: %w", err)
	}
	if err := l.log.Flush(ctx); err != nil {
		return fmt.Errorf("fsync the metadata log: %w", err)
	}
	return nil
}

// truncateTo durably removes the entries from end on.
func (l entryLog) truncateTo(end uint64) error {
	if err := l.log.TruncateTo(model.Offset(end)); err != nil {
		return fmt.Errorf("truncate the metadata log to %d: %w", end, err)
	}
	return nil
}

// startOver drops all entries, and restarts the log at an index.
func (l entryLog) startOver(index uint64) error {
	if err := l.log.TruncateFullyAndStartAt(model.Offset(index)); err != nil {
		return fmt.Errorf("start the metadata log over at %d: %w", index, err)
	}
	return nil
}

// dropBefore removes the entries below an index, by whole segments.
func (l entryLog) dropBefore(index uint64) error {
	if err := l.log.AdvanceStart(model.Offset(index)); err != nil {
		return fmt.Errorf("advance the metadata log to %d: %w", index, err)
	}
	if _, err := l.log.RemoveBelowStart(); err != nil {
		return fmt.Errorf("remove old segments of the metadata log: %w", err)
	}
	return nil
}

// term returns the term of an entry in the log.
func (l entryLog) term(index uint64) (uint64, error) {
	if index >= l.start() && index < l.end() {
		if epoch, ok := l.log.EpochAt(model.Offset(index)); ok {
			return uint64(epoch), nil
		}
	}
	return 0, &CorruptError{Path: l.dir,
		Reason: fmt.Sprintf("the log, which is [%d, %d), does not tell the term of entry %d", l.start(), l.end(), index)}
}

// read returns entries from [lo, hi): about bytesMax bytes of them, and at least one.
func (l entryLog) read(lo, hi uint64, bytesMax int) ([]*raftpb.Entry, error) {
	result, err := l.log.Read(storage.Read{From: model.Offset(lo), To: model.Offset(hi), MaxBytes: bytesMax, MinOneBatch: true})
	if err != nil {
		return nil, fmt.Errorf("read the metadata log at %d: %w", lo, err)
	}
	entries, err := entriesOf(result.Batches)
	if err == nil {
		err = l.checkPositions(entries, lo)
	}
	if err != nil {
		return nil, &CorruptError{Path: l.dir, Reason: fmt.Sprintf("reading from entry %d: %s", lo, err)}
	}
	return entries, nil
}

func entriesOf(batches []byte) ([]*raftpb.Entry, error) {
	var entries []*raftpb.Entry
	for rest := batches; len(rest) > 0; {
		b, after, err := record.Split(rest)
		if err != nil {
			return nil, err
		}
		e, err := entryOf(b)
		if err != nil {
			return nil, fmt.Errorf("batch at %d: %w", b.BaseOffset(), err)
		}
		entries, rest = append(entries, e), after
	}
	return entries, nil
}

func entryOf(b record.Batch) (*raftpb.Entry, error) {
	if err := b.CheckCRC(); err != nil {
		return nil, err
	}
	r, err := b.Records(record.Limits{})
	if err != nil {
		return nil, err
	}
	defer r.Close()
	rec, ok, err := r.Next()
	if err != nil {
		return nil, err
	}
	if !ok || len(rec.Key) != 1 || b.Count() != 1 {
		return nil, fmt.Errorf("%w: not one record with a type", errEntry)
	}
	e := &raftpb.Entry{
		Term: new(uint64(b.LeaderEpoch())), Index: new(uint64(b.BaseOffset())),
		Type: raftpb.EntryType(rec.Key[0]).Enum(),
	}
	if len(rec.Value) > 0 {
		e.Data = append([]byte(nil), rec.Value...)
	}
	return e, nil
}
