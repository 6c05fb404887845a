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
	if h := r.Partition.refiller.holes.Load(); h != nil && h.From != openEnd {
		return h
	}
	return nil
}

// rememberRefill writes a note without a hole, unless a restart would find the reason for a refill again. An unclean
// election below metadata.version 33 leaves no other trace.
func (f *refiller) rememberRefill(to *placement) error {
	normal := f.p.set.normalEpochs.of(f.p.id())
	if normal == model.NoLeaderEpoch || to.view.Decisions.Unclean > normal || f.holes.Load() != nil {
		return nil
	}
	note := &storage.Holes{From: openEnd}
	f.holes.Store(note)
	return note.Write(f.p.set.options.FS, f.p.path())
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
		p.refiller.holes.Store(&holes)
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
func (f *refiller) forgetHoles(refilled bool) error {
	h := f.holes.Swap(nil)
	if h == nil {
		return nil
	}
	if err := storage.RemoveHoles(f.p.set.options.FS, f.p.path()); err != nil || h.Aside == "" || !refilled {
		return err
	}
	return f.p.set.options.FS.RemoveAll(f.p.pathBeside(h.Aside))
}

func (p *Partition) path() string { return p.dir.Load().dir(p.name) }

func (p *Partition) pathBeside(name string) string {
	return filepath.Join(filepath.Dir(p.path()), name)
}
