package storage

import (
	"errors"
	"fmt"
	"io"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/segment"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// batchID identifies a batch in a segment file. The zero batchID stands for no batch, or for an unknown one.
//
// The manifest has the batchID of each segment's last batch, because name and size do not tell a segment from an old copy of it.
// With ten keys and values of one size, compaction writes 0.log again and again with the same size: first with the offsets
// [90, 100), then with [190, 200). A follower that truncates may also get as many bytes back from the next leader.
type batchID struct {
	Position int64
	End      model.Offset // after its last record
	Epoch    model.LeaderEpoch
	CRC      uint32
}

func batchIDOf(header record.Batch, position int64) batchID {
	return batchID{position, header.NextOffset(), header.LeaderEpoch(), header.CRC()}
}

func (id batchID) known() bool { return id != batchID{} }

// readBatchID takes the bytes at a position of a segment file for a batch's header. It returns the zero batchID if the file ends before.
func readBatchID(fs vfs.FS, s *logSegment, position int64) (batchID, error) {
	f, err := fs.Open(s.logPath)
	if err != nil {
		return batchID{}, err
	}
	f.NoReadAhead()
	file := trackedFile{s, newHandle(f)}
	defer file.h.release()
	header := make(record.Batch, record.HeaderSize)
	switch n, err := file.ReadAt(header, position); {
	case n == len(header):
		return batchIDOf(header, position), nil
	case errors.Is(err, io.EOF):
		return batchID{}, nil
	default:
		return batchID{}, fmt.Errorf("read %s: %w", s.logPath, err)
	}
}

// findLastBatch reads the last batch of a sealed segment if it is unknown, as after an upgrade. It stays unknown if the file is damaged,
// which the background check reports. The caller holds maintenance.
func (l *Log) findLastBatch(s *logSegment) {
	if s.last.known() {
		return
	}
	f, err := l.disk.openSealed(s)
	if err != nil {
		return
	}
	defer f.release()
	var last batchID
	err = f.reader().Headers(s.base+segment.RelativeOffsetMax, func(header record.Batch, at segment.Span) bool {
		last = batchIDOf(header, at.Position)
		return true
	})
	if err == nil {
		s.last = last
	}
}

// checkLastBatch returns a *CorruptError if a segment's file lacks the last batch that the manifest has for it. The caller holds
// maintenance.
func (st *savedState) checkLastBatch(s *logSegment) error {
	want := st.manifest.find(s.base)
	if want == nil || !want.Last.known() || want.State == segmentSwapping {
		return nil
	}
	found, err := readBatchID(st.log.fs, s, want.Last.Position)
	if err != nil || found == want.Last {
		return err
	}
	return &CorruptError{Path: s.logPath, Position: want.Last.Position, Offset: want.Last.End - 1, Reason: "the segment " + lacksLastBatch}
}

const lacksLastBatch = "lacks the last batch that was recorded for it: the file is damaged, or an old copy"
