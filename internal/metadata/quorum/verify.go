package quorum

import (
	"errors"
	"fmt"
	iofs "io/fs"
	"path/filepath"

	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// outdatedFile, in the log's directory, marks a log that is readable, but older than one that this node has had. Only
// other nodes can tell, so the node has to remember it through a restart.
const outdatedFile = "outdated"

// isDamage reports whether an error means that the node's files do not have what it has written.
func isDamage(err error) bool {
	if own, ok := errors.AsType[*CorruptError](err); ok {
		return !own.whole
	}
	_, ok := errors.AsType[*storage.CorruptError](err)
	return ok
}

// checkPresent refuses the directory of a cluster's member if it has no snapshot, or is marked as outdated. It changes
// nothing: opening would begin a new log there.
func checkPresent(fs vfs.FS, dir string) error {
	names, err := listSnapshots(fs, dir)
	switch {
	case errors.Is(err, iofs.ErrNotExist):
		return &CorruptError{Path: dir, Reason: "it is missing"}
	case err != nil:
		return err
	case len(names) == 0:
		return &CorruptError{Path: dir, Reason: "it has no snapshot"}
	}
	if _, err := fs.Stat(filepath.Join(dir, outdatedFile)); !errors.Is(err, iofs.ErrNotExist) {
		if err != nil {
			return err
		}
		return fmt.Errorf("%w: %w", &CorruptError{Path: dir, Reason: "an earlier run has found it outdated"}, ErrForgotten)
	}
	return nil
}

// verify checks that the files of a cluster's member fit each other, as they do after any crash, and that the entries
// after the snapshot are readable. It changes nothing.
func (s *store) verify(snap *snapshot) error {
	last, term := max(snap.index, s.log.end()-min(s.log.end(), 1)), snap.term
	switch {
	case snap.index == 0:
		return &CorruptError{Path: s.dir, Reason: "it is from before this node has joined the cluster"}
	case s.state.GetCommit() > last:
		return &CorruptError{Path: s.dir, Reason: fmt.Sprintf("the log ends at %d, and has had entry %d", last, s.state.GetCommit())}
	}
	for next := max(snap.index+1, s.log.start()); next <= last; {
		entries, err := s.log.read(next, last+1, readBytesMax)
		if err != nil {
			return err
		}
		next += uint64(len(entries))
		term = max(term, entries[len(entries)-1].GetTerm())
	}
	if s.state != nil && s.state.GetTerm() < term { // a term is saved before any entry of it
		return &CorruptError{Path: filepath.Join(s.dir, stateFile),
			Reason: fmt.Sprintf("it has term %d, and the log has term %d", s.state.GetTerm(), term)}
	}
	return nil
}

// checkPositions compares the indexes and terms of entries that were read from lo on with what the log expects. A
// batch's checksum covers neither.
func (l entryLog) checkPositions(entries []*Entry, lo uint64) error {
	if len(entries) == 0 {
		return fmt.Errorf("entry %d is not there", lo)
	}
	for i, e := range entries {
		index := lo + uint64(i)
		if term, err := l.term(index); err != nil || e.GetIndex() != index || e.GetTerm() != term {
			return fmt.Errorf("entry %d of term %d stands in the place of entry %d of term %d", e.GetIndex(), e.GetTerm(), index, term)
		}
	}
	return nil
}
