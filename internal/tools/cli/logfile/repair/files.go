package repair

import (
	"errors"
	"io"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// patientFS reads zeros in place of the blocks that a disk cannot read, so that only their batches are lost.
type patientFS struct{ vfs.FS }

func (f patientFS) Open(name string) (vfs.File, error) {
	file, err := f.FS.Open(name)
	if err != nil {
		return nil, err
	}
	return &patientFile{File: file}, nil
}

type patientFile struct {
	vfs.File
	// bad has the positions of the blocks that have failed. A disk may take many seconds for each attempt.
	bad []int64
}

func (f *patientFile) ReadAt(p []byte, position int64) (int, error) {
	if len(f.bad) == 0 {
		if n, err := f.File.ReadAt(p, position); !errors.Is(err, syscall.EIO) {
			return n, err
		}
	}
	for done := 0; done < len(p); {
		at := position + int64(done)
		block := at / vfs.BlockBytes * vfs.BlockBytes
		part := p[done:min(len(p), done+int(block+vfs.BlockBytes-at))]
		i, failed := slices.BinarySearch(f.bad, block)
		if !failed {
			n, err := f.File.ReadAt(part, at)
			failed = errors.Is(err, syscall.EIO)
			if failed {
				f.bad = slices.Insert(f.bad, i, block)
			} else if n < len(part) {
				return done + n, errors.Join(err, io.ErrUnexpectedEOF)
			}
		}
		if failed {
			clear(part)
		}
		done += len(part)
	}
	return len(p), nil
}

// snapshots reads the producer snapshots of a log.
type snapshots struct {
	fs      vfs.FS
	dir     string
	offsets []model.Offset // ascending
}

// from returns the first intact snapshot at or above an offset, with the transactions that were open there, or NoOffset.
func (s *snapshots) from(offset model.Offset) (model.Offset, []producers.OpenTxn) {
	first, _ := slices.BinarySearch(s.offsets, offset)
	for _, at := range s.offsets[first:] {
		if open, err := storage.ReadOpenTransactions(s.fs, filepath.Join(s.dir, segmentName(at, ".snapshot"))); err == nil {
			return at, open
		}
	}
	return model.NoOffset, nil
}
