package storage

import (
	"errors"
	"io"
	"io/fs"

	"github.com/chronik/chronik/internal/log/segment"
)

var (
	// ErrFenced: a write or sync on the log's directory has failed, so nobody
	// knows what is on the disk. Every operation fails with it until the
	// process is started again (KAFKA_STORAGE_ERROR).
	ErrFenced = errors.New("data directory is fenced after a failed write or fsync")
	// ErrClosed: the log has been closed or deleted.
	ErrClosed = errors.New("log is closed")
	// ErrOffsetOutOfRange: below the log's start or beyond its end.
	ErrOffsetOutOfRange = errors.New("offset out of range")
	// ErrOffsetGap: a follower's batches do not continue the log.
	ErrOffsetGap = errors.New("batches do not continue the log")
	// ErrEpochBackwards: a leader epoch older than one the log already holds.
	ErrEpochBackwards = errors.New("leader epoch is older than the log's latest")
	// ErrMessageTooLarge: a batch above max.message.bytes (MESSAGE_TOO_LARGE).
	ErrMessageTooLarge = errors.New("batch is larger than max.message.bytes")
	// ErrRecordListTooLarge: an append that no segment could hold
	// (RECORD_LIST_TOO_LARGE).
	ErrRecordListTooLarge = errors.New("batches are larger than segment.bytes")
	// ErrInvalidBatch: a batch that a client may not send, such as a control
	// batch (INVALID_RECORD).
	ErrInvalidBatch = errors.New("batch is not one that a client may send")
)

// CorruptError reports that bytes on disk are not what was written. Open fails with it, unless Options.KeepDamaged applies:
// acknowledged records are never truncated silently.
type CorruptError = segment.CorruptError

func isCorrupt(err error) bool {
	_, ok := errors.AsType[*CorruptError](err)
	return ok
}

func isTooShort(err error) bool { return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) }

func isNotExist(err error) bool { return errors.Is(err, fs.ErrNotExist) }
