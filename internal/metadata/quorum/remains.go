package quorum

import (
	"errors"
	"fmt"
	iofs "io/fs"
	"log/slog"
	"path/filepath"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// segmentBytesMax limits the segment that is read into memory. One append may carry a segment far beyond its usual size.
const segmentBytesMax = 1 << 30

// Remains is what can be read of a node's metadata. The last entries may never have been committed.
type Remains struct {
	// Image and Members are as of the last entry that follows a whole snapshot without a gap. They are empty without such a snapshot.
	Image   *meta.Image
	Members Members
	// Term is the newest term that the node is known to have heard of.
	Term uint64
	// Applied is the index of the last entry of Image that the node is known to have applied, or 0.
	Applied uint64
	// Damage says why the node cannot start with this metadata, or is nil.
	Damage error
}

// Examine reads the metadata of a cluster's member whose quorum is not open. It changes only what every start does: it clears up
// after a crash. Damage is not an error.
func Examine(o Options) (*Remains, error) {
	st, _, damage := openStore(storeOptions{fs: o.FS, disk: o.Disk, dir: o.Dir, clean: o.CleanShutdown, member: true, logger: o.Logger})
	if damage == nil {
		damage = st.log.log.Close()
	}
	if damage != nil && !isDamage(damage) {
		return nil, damage
	}
	r, err := readRemains(o.FS, o.Dir, o.Node)
	if err != nil {
		return nil, err
	}
	if damage == nil && st.lastIndex() < r.Image.Index {
		damage = fmt.Errorf("its log ends at %d, and has had entry %d", st.lastIndex(), r.Image.Index)
	}
	r.Damage = damage
	return r, nil
}

// ReadImage returns the metadata in a data directory as Remains.Image has it, and changes nothing.
func ReadImage(fs vfs.FS, dataDir string, node model.NodeID) (*meta.Image, error) {
	r, err := readRemains(fs, dataDir, node)
	if err != nil {
		return nil, err
	}
	return r.Image, nil
}

// readRemains reads the files themselves, and so needs nothing that package storage would refuse.
func readRemains(fs vfs.FS, dataDir string, node model.NodeID) (*Remains, error) {
	dir := logDir(dataDir)
	files, err := fs.ReadDir(dir) // by name, and so by index
	if err != nil && !errors.Is(err, iofs.ErrNotExist) {
		return nil, fmt.Errorf("list %s: %w", dir, err)
	}
	r := salvage{base: readSpare(fs, dataDir)}
	for _, file := range files {
		if index, ok := snapshotIndex(file.Name); !ok || r.base != nil && index < r.base.index {
			continue
		}
		snap, err := readSnapshot(fs, filepath.Join(dir, file.Name))
		if err == nil {
			r.base = snap
		} else if !isDamage(err) {
			return nil, err
		}
	}
	if r.base == nil || r.base.index == 0 {
		return &Remains{Image: new(meta.Image)}, nil
	}
	for _, file := range files {
		if first, suffix, _ := storage.ParseSegmentName(file.Name); suffix == ".log" && !r.superseded {
			batches, err := vfs.ReadFile(fs, filepath.Join(dir, file.Name), segmentBytesMax)
			if err != nil {
				return nil, fmt.Errorf("read the metadata log: %w", err)
			}
			r.add(uint64(first), batches)
		}
	}
	state, err := readState(fs, dir)
	if err != nil && !isDamage(err) {
		return nil, err
	}
	m, err := r.replay(node)
	if err != nil {
		return nil, fmt.Errorf("replay the metadata log: %w", err)
	}
	applied := min(readApplied(fs, dir).index, r.last())
	return &Remains{Image: m.Image(), Members: m.Members(), Term: max(r.base.term, state.GetTerm()), Applied: applied}, nil
}

// salvage is a snapshot with the entries that continue it.
type salvage struct {
	base    *snapshot
	entries []*raftpb.Entry
	// superseded is set if the log is one that the snapshot was about to replace (store.Install).
	superseded bool
}

func (r *salvage) last() uint64 { return r.base.index + uint64(len(r.entries)) }

// add takes the entries of a segment that begins at index, up to the first that cannot be read. No checksum covers an entry's index
// and term, so the index has to fit its position, and the term is not kept.
func (r *salvage) add(index uint64, batches []byte) {
	for ; !r.superseded; index++ {
		b, rest, err := record.Split(batches)
		if err != nil {
			return
		}
		e, err := entryOf(b)
		switch {
		case err != nil || e.GetIndex() != index:
			return
		case index == r.base.index:
			r.superseded = e.GetTerm() != r.base.term
		case index == r.last()+1:
			e.Term = new(r.base.term)
			r.entries = append(r.entries, e)
		}
		batches = rest
	}
}

// replay returns a machine that has applied all entries.
func (r *salvage) replay(node model.NodeID) (*Machine, error) {
	image, err := meta.DecodeSnapshot(r.base.data)
	if err != nil {
		return nil, err
	}
	memory := raft.NewMemoryStorage()
	err = errors.Join(memory.ApplySnapshot(r.base.raft()), memory.Append(r.entries), memory.SetHardState(hardState(r.base.term, 0, r.last())))
	if err != nil {
		return nil, err
	}
	m, err := NewMachine(MachineOptions{Node: node, Storage: memory, Image: image, Logger: slog.New(slog.DiscardHandler)})
	for err == nil {
		var rd *Ready
		rd, err = m.Ready()
		if rd == nil {
			break
		}
		_, err = m.Advance(rd)
	}
	return m, err
}
