package inspect

import (
	"bytes"
	"errors"
	"iter"
	"math"
	"path/filepath"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/journal"
)

// This file reads a data directory's journal. Only a clean shutdown leaves all acknowledged records in the segments.

// readJournal passes a data directory's journal to use, which may be called again if it fails. It reports a journal that is missing or invalid.
func readJournal(dataDir string, use func(*journal.Contents) error) []Finding {
	if dataDir == "" || !isChronikDir(dataDir) || exists(filepath.Join(dataDir, cleanFile)) {
		return nil
	}
	const triesMax = 10
	var err error
	for range triesMax { // a running node may be writing or retiring a file, which does not fail twice in the same way
		before := err
		var contents *journal.Contents
		if contents, err = readOnlyDisk(dataDir).ReadJournal(); err == nil {
			err = use(contents)
		}
		if err == nil || before != nil && before.Error() == err.Error() {
			break
		}
		<-time.After(writeTime)
	}
	dir := filepath.Join(dataDir, journal.Dir)
	if errors.Is(err, journal.ErrDamaged) {
		return []Finding{{Damage, dir, wholeFile, err.Error() + "; the segments may lack the newest records", remedyJournal}}
	}
	return unreadable(dir, err)
}

// AddJournal gives the segments the batches that the node's journal has for them. It reports a journal that cannot be read.
func (t *Target) AddJournal() []Finding {
	var dataDir string
	segments := make(map[string]*Segment) // by their paths in dataDir
	for _, l := range t.Logs {
		dir, err := filepath.Abs(l.dir)
		if err == nil && !isChronikDir(filepath.Dir(dir)) { // it may be a link to a log in a data directory
			dir, err = filepath.EvalSymlinks(dir)
		}
		if err != nil {
			return unreadable(l.dir, err)
		}
		dataDir = filepath.Dir(dir)
		for i, s := range l.Segments {
			segments[filepath.Join(filepath.Base(dir), filepath.Base(s.Path))] = &l.Segments[i]
		}
	}
	return readJournal(dataDir, func(contents *journal.Contents) error {
		return contents.Writes(func(w journal.Write) error {
			if s := segments[segmentFile(w.Log, w.Segment, logSuffix)]; s != nil {
				s.addJournaled(w)
			}
			return nil
		})
	})
}

// addJournaled adds a write's batches, except for those that an earlier try has added.
func (s *Segment) addJournaled(w journal.Write) {
	position := w.Position
	for b, rest, err := record.Split(bytes.Clone(w.Batches)); err == nil; b, rest, err = record.Split(rest) {
		if n := len(s.journaled); n == 0 || s.journaled[n-1].Position < position {
			s.journaled = append(s.journaled, Piece{Position: position, Size: int64(len(b)), Batch: b})
		}
		position += int64(len(b))
	}
}

// mergeJournaled adds to a file's pieces the batches that only the journal has. They stand in for corrupt bytes that they cover, such as
// those that a power loss has torn.
func mergeJournaled(file iter.Seq2[Piece, error], journaled []Piece) iter.Seq2[Piece, error] {
	return func(yield func(Piece, error) bool) {
		left, next := journaled, model.Offset(0) // the offsets below next are done
		yieldBefore := func(end int64) bool {
			for ; len(left) > 0 && left[0].Position < end; left = left[1:] {
				if left[0].Batch.BaseOffset() >= next && !yield(left[0], nil) {
					return false
				}
			}
			return true
		}
		for p, err := range file {
			if err != nil {
				yield(p, err)
				return
			}
			if !yieldBefore(p.Position) || (p.Batch != nil || !covers(left, p)) && !yield(p, nil) {
				return
			}
			if p.Batch != nil {
				next = p.Batch.NextOffset()
			}
		}
		yieldBefore(math.MaxInt64)
	}
}

// covers reports whether the first of some batches take all the room of a piece.
func covers(batches []Piece, p Piece) bool {
	at := p.Position
	for i := 0; i < len(batches) && batches[i].Position == at && at < p.Position+p.Size; i++ {
		at += batches[i].Size
	}
	return at >= p.Position+p.Size
}
