package storage

import (
	"log/slog"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/log/segment"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// Options says which log to open, and where.
type Options struct {
	FS             vfs.FS
	Disk           *Disk  // group commit and offset files of the data directory
	Dir            string // the partition's directory; created if there is none
	TopicPartition model.TopicPartition
	Config         Config
	Logger         *slog.Logger
	// CleanShutdown says that the directory was closed properly. Then nothing is torn, and
	// recovery only reads where the log ends.
	CleanShutdown bool
	// KeepDamaged opens the log although sealed segments are missing or damaged; see Log.Damage.
	KeepDamaged bool
	// Start is where the log begins if it has to be created.
	Start model.Offset
	// Durable is called when the durable end offset (exclusive) has grown. It is called on one of the disk's goroutines
	// with no lock held, and must neither block nor call Close or Delete. Keep the maximum: two calls may overlap, or
	// arrive out of order.
	Durable func(end model.Offset)
	// Reported, if not nil, follows each call of Durable, after Durable was called for all logs that have become durable
	// together. So one message can acknowledge them all. It must not block.
	Reported func()
	// Progress, if not nil, is called about once a second during a recovery that takes longer
	// than a second or two.
	Progress func(RecoveryProgress)
}

// RecoveryProgress says how far a recovery has come.
type RecoveryProgress struct {
	BytesChecked, BytesTotal int64
}

// Recovered says what Open has found and repaired.
type Recovered struct {
	Clean            bool          // nothing had to be checked
	SegmentsChecked  int           // segments at or above the recovery point
	BatchesChecked   int64         // batches whose CRC was verified
	BytesChecked     int64         //
	BytesCut         int64         // torn end that was cut off; a end of zeros is not counted
	SegmentsCut      int           // whole segments after a torn one that were dropped
	IndexesRebuilt   int           // index files that were missing or did not fit
	LeftoversRemoved int           // files of interrupted deletes, cleanings and swaps
	ProducersLoaded  int           // producers known after replay
	Took             time.Duration //
}

// Append has the arguments for appending as a leader. Nearly all of them concern the batch's producer.
type Append = producers.Append

// Appended says where the batches of an append are.
type Appended struct {
	BaseOffset    model.Offset    // of the first record
	EndOffset     model.Offset    // exclusive: wait for this to be durable
	LogAppendTime model.Timestamp // NoTimestamp if the producer's timestamps were kept
	StartOffset   model.Offset    // the log start offset
	// Duplicate: the batch was in the log already, or it is a late marker, and nothing was written.
	// The offsets are those of the first time.
	Duplicate bool
}

// Read has the arguments for reading.
type Read struct {
	From        model.Offset
	To          model.Offset // exclusive; batches that reach beyond it are left out
	MaxBytes    int
	MinOneBatch bool // return the first batch even if it alone exceeds MaxBytes
	Committed   bool // list the aborted transactions too
	// Verify checks the CRCs and leader epochs of the batches. The result then ends before damage, unless it would be empty.
	Verify bool
	// Sequential is set if the caller will continue to the log's end, as consumers do. What it reads from the disk need
	// not stay in the page cache.
	Sequential bool
	// BelowStart allows a From below the start, as long as its segment is not removed.
	BelowStart bool
	// Urgent reads from the disk without pacing.
	Urgent bool
	// Reader paces what is read from the disk. If it is nil, pauses are brief.
	Reader *ColdReader
	Buffer []byte // used if its capacity suffices; may be nil
	// Grow returns buf with room for n more bytes; it may reuse its memory. If Grow is nil, the
	// collector frees what is allocated.
	Grow func(buf []byte, n int) []byte
}

// ReadResult is the result of a read.
type ReadResult struct {
	// Batches has whole batches. The first one has or follows From, and may begin before it. Its
	// memory is Read.Buffer if that sufficed, or from Read.Grow.
	Batches []byte
	// NextOffset is where to go on: after the last batch, or From if there is none.
	NextOffset model.Offset
	// Cold is set if some of it came from the disk and not from memory; see PaceSending.
	Cold bool
	// Aborted lists the aborted transactions that have records in Batches, if Read.Committed is set.
	Aborted []Aborted
}

// EpochEnd answers OffsetForLeaderEpoch.
type EpochEnd struct {
	Epoch     model.LeaderEpoch // the greatest epoch at most the asked one; NoLeaderEpoch where unknown
	EndOffset model.Offset      // where that epoch ends (exclusive); NoOffset where unknown
}

// TimestampOffset is a record that was found by its timestamp.
type TimestampOffset = segment.TimestampOffset

// Aborted is an aborted transaction that has records in the batches of a read.
type Aborted = segment.Aborted

// Retained says what RemoveBelowStart has removed.
type Retained struct {
	Segments    int
	Bytes       int64
	StartOffset model.Offset // the log's start afterwards
}

// CleanOptions limits one pass of the cleaner.
type CleanOptions struct {
	Now       time.Time
	EndOffset model.Offset // nothing at or above is cleaned: the high watermark or last stable offset
	MapBytes  int          // memory for the offset map; 0: 4 MiB (log.cleaner.dedupe.buffer.size)
	// Copying is set if followers are catching up, and Copied is the offset that the slowest has reached. No
	// tombstone or marker is removed while that would force this follower to start over (tombstones.go).
	Copying bool
	Copied  model.Offset
	// The pass yields to commits until Due. Growth is by how many bytes per second the logs grow that the caller has to compact.
	Due    time.Time
	Growth float64
}

// Cleaned says what one pass of the cleaner has done.
type Cleaned struct {
	SegmentsRead, SegmentsWritten int
	BytesRead, BytesWritten       int64
	RecordsRead, RecordsKept      int64
	DirtyStart                    model.Offset // everything below has been cleaned
}

// Cleanable says how much of the log waits for the cleaner.
type Cleanable struct {
	DirtyBytes, TotalBytes int64
	Ratio                  float64
	MustClean              bool // max.compaction.lag.ms has passed for the oldest record that was not compacted
}
