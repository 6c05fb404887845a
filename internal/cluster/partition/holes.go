package partition

import (
	"path/filepath"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/storage"
)

// A log that `chronik log repair` has left with holes may have newer records than the store. So its refill copies the
// log aside, truncates it, and appends the store's records and then the rest of the copy. The note in the log's
// directory names the copy before the truncation, and goes before the replica leads. After a crash in between, the
// same copy is used again.

// Holes returns the log's note of holes, or nil.
func (r *Refill) Holes() *storage.Holes {
	if h := r.Partition.holes.Load(); h != nil && h.From != openEnd {
		return h
	}
	return nil
}

// rememberRefill writes a note without a hole, unless a restart would find the reason for a refill again. An unclean
// election below metadata.version 33 leaves no other trace.
func (p *Partition) rememberRefill(to *placement) error {
	normal := p.set.normalEpochs.of(p.id())
	if normal == model.NoLeaderEpoch || to.view.Decisions.Unclean > normal || p.holes.Load() != nil {
		return nil
	}
	note := &storage.Holes{From: openEnd}
	p.holes.Store(note)
	return note.Write(p.set.options.FS, p.path())
}

// SaveRepaired copies a log with holes aside from an offset on, unless that is done.
func (r *Refill) SaveRepaired(from model.Offset) error {
	p := r.Partition
	return r.edit(func(log *storage.Log) error {
		holes := *r.Holes()
		if holes.Aside != "" {
			return nil
		}
		aside, ok, err := log.CopyAside(from, storage.AsideDiverged)
		if !ok {
			return err
		}
		holes.Aside = filepath.Base(aside.Path)
		if err := holes.Write(p.set.options.FS, p.path()); err != nil {
			return err
		}
		p.holes.Store(&holes)
		return nil
	})
}

// ReadRepaired calls take with each batch that SaveRepaired has copied, if any.
func (r *Refill) ReadRepaired(take func(record.Batch) error) error {
	if h := r.Holes(); h != nil && h.Aside != "" {
		return storage.ReadAside(r.Partition.set.options.FS, r.Partition.pathBeside(h.Aside), take)
	}
	return nil
}

// forgetHoles removes the note of holes, if there is one. Its copy goes too if the log has those records again.
func (p *Partition) forgetHoles(refilled bool) error {
	h := p.holes.Swap(nil)
	if h == nil {
		return nil
	}
	if err := storage.RemoveHoles(p.set.options.FS, p.path()); err != nil || h.Aside == "" || !refilled {
		return err
	}
	return p.set.options.FS.RemoveAll(p.pathBeside(h.Aside))
}

func (p *Partition) path() string { return p.dir.Load().dir(p.name) }

func (p *Partition) pathBeside(name string) string {
	return filepath.Join(filepath.Dir(p.path()), name)
}
