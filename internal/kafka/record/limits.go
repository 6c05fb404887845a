package record

import "github.com/chronik/chronik/internal/kafka/model"

// DecompressedBytesMaxDefault is the limit for a decompressed batch if Limits has none. It is
// Kafka's default for a whole request, so every batch that could be sent uncompressed can be sent
// compressed.
const DecompressedBytesMaxDefault = 100 << 20

// Limits limits the cost of reading a batch.
type Limits struct {
	// DecompressedBytesMax is how many bytes the records may decompress to; 0 is
	// DecompressedBytesMaxDefault. Memory in use stays far below it: records are read as a
	// stream, and only the largest one is in memory as a whole (in Reader).
	DecompressedBytesMax int
	// HeldBytesMax limits how much of a compressed batch is in memory in one piece: a record, a codec's window or block, or
	// the result of Recompress. 0 means no limit.
	HeldBytesMax int64
	// SkipHeaders has a Reader check headers without listing them. A list takes up to twenty times
	// their bytes, so one that would exceed DecompressedBytesMax is ErrTooLarge.
	SkipHeaders bool
}

func (l Limits) decompressedBytesMax() int64 {
	if l.DecompressedBytesMax <= 0 {
		return DecompressedBytesMaxDefault
	}
	return int64(l.DecompressedBytesMax)
}

// Rules has the rules for a client's batch.
type Rules struct {
	Limits
	// RequireKeys refuses null keys (a compacted topic).
	RequireKeys bool
	// RequireHeld refuses a record that a Reader with the same limits could not hold (a compacted topic).
	RequireHeld bool
	// ByCoordinator accepts what only a coordinator may write: control batches, and batches with a
	// producer and no sequence number.
	ByCoordinator bool
	// AllowLogAppendTime accepts a batch whose header says that a broker has given the time.
	// Clients that copy a log byte by byte send such batches. The time has to be there, and
	// within the limits.
	AllowLogAppendTime bool
	// CheckTimestamps requires every timestamp except NoTimestamp to be in [EarliestTimestamp,
	// LatestTimestamp], both inclusive.
	CheckTimestamps                    bool
	EarliestTimestamp, LatestTimestamp model.Timestamp
}

// Summary is the result of checking the records.
type Summary struct {
	// MaxTimestamp is the greatest timestamp of the records. The header may say otherwise;
	// SetCreateTime corrects it.
	MaxTimestamp model.Timestamp
	// MaxTimestampOffsetDelta is the first record that has it.
	MaxTimestampOffsetDelta int32
	// RecordBytes is the size of the records, decompressed.
	RecordBytes int64
}
