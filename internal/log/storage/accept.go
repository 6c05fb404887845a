package storage

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/chronik/chronik/internal/kafka/model"
)

// AcceptSegments makes the .log files that a closed log has now the accepted truth, and returns its offsets [start, end). It is
// for an operator's decision to give up records, after ReplayJournal.
//
// What the log was expected to have is forgotten. All segments are read, and indexes, leader epochs and producers are rebuilt from
// them. Offsets may be missing anywhere. An empty last segment makes the log end at its base, so that lost offsets are not used
// again. No batch is removed: an invalid one is a *CorruptError.
//
// Crash points: the log is as it was, apart from derived files, or it is accepted. The call can be repeated.
func (d *Disk) AcceptSegments(tp model.TopicPartition) (start, end model.Offset, err error) {
	l, _, err := open(Options{FS: d.fs, Disk: d, Dir: filepath.Join(d.dir, tp.String()), TopicPartition: tp}, true)
	if err != nil {
		return 0, 0, fmt.Errorf("accept the segments: %w", err)
	}
	start, end = l.StartOffset(), l.EndOffset()
	defer d.CloseReadFiles()
	return start, end, errors.Join(l.Close(), d.writeAll())
}

// forgetExpectation has recovery read all segments, and expect nothing of them.
func (r *recovery) forgetExpectation() {
	e := &r.expected
	*e = expectation{Start: e.Start, hasFile: true, revision: e.revision}
}
