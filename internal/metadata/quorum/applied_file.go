package quorum

import (
	"encoding/binary"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/platform/vfs"
)

// The file last-applied names the last entry that the node has applied. A log proves that all its entries but the last were committed
// (Machine.stateAtStart). Without this file a node that is started from a snapshot of its disk would let a leader replace that entry,
// although clients have seen it. It is big-endian:
//
//	 0              8              16     20
//	┌──────────────┬──────────────┬───────┐
//	│ index        │ term         │ crc   │
//	└──────────────┴──────────────┴───────┘
//
// Raft does not depend on it. So it is overwritten in place, and ignored if it is missing, torn or names no entry of the log.
const (
	appliedFileName = "last-applied"
	appliedFileSize = 20
	// appliedSyncDelay is how long a write may stay in the page cache. No change of the metadata waits for the fsync.
	appliedSyncDelay = time.Second
)

func encodeApplied(entry logEnd) []byte {
	return appendChecksum(binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, entry.index), entry.term))
}

// readApplied returns the entry that the file names, or zero.
func readApplied(fs vfs.FS, dir string) logEnd {
	b, err := vfs.ReadFile(fs, filepath.Join(dir, appliedFileName), appliedFileSize)
	if err != nil || len(b) != appliedFileSize {
		return logEnd{}
	}
	entry := logEnd{index: binary.BigEndian.Uint64(b), term: binary.BigEndian.Uint64(b[8:])}
	if !slices.Equal(b, encodeApplied(entry)) {
		return logEnd{}
	}
	return entry
}

// appliedFile writes the file. Only the loop uses it.
type appliedFile struct {
	fs      vfs.FS
	dir     string
	written logEnd
	// file is open from a write until its fsync, which is due when syncDue fires.
	file    vfs.File
	syncDue <-chan time.Time
	linked  bool // the file's name is durable
}

// write notes an entry. After an error, as on a full disk, the next call tries again.
func (a *appliedFile) write(entry logEnd) error {
	if entry == a.written {
		return nil
	}
	if a.file == nil {
		file, err := a.fs.OpenReadWrite(filepath.Join(a.dir, appliedFileName))
		if err != nil {
			return err
		}
		a.file, a.syncDue = file, time.After(appliedSyncDelay)
	}
	if _, err := a.file.WriteAt(encodeApplied(entry), 0); err != nil {
		return err
	}
	a.written = entry
	return nil
}

// sync makes the last write durable, and closes the file.
func (a *appliedFile) sync() error {
	defer a.close()
	err := a.file.SyncData()
	if err == nil && !a.linked {
		a.linked, err = true, a.fs.SyncDir(a.dir)
	}
	if err != nil {
		return fmt.Errorf("sync %s: %w", filepath.Join(a.dir, appliedFileName), err)
	}
	return nil
}

func (a *appliedFile) close() {
	if a.file != nil {
		_ = a.file.Close() // nothing depends on the content
	}
	a.file, a.syncDue = nil, nil
}
