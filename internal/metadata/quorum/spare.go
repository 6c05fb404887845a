package quorum

import (
	"context"
	"errors"
	"fmt"
	iofs "io/fs"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/platform/vfs"
)

const (
	// SpareDir is the directory, in the data directory, of a single node's second copy of the metadata. It has one file, in a
	// snapshot's format.
	SpareDir  = "metadata-copy"
	spareFile = "image"

	// spareAtOnceBytesMax is the size up to which the spare is written before a change takes effect. A larger one would slow every
	// change down, and is written spareDelay later, with all changes since.
	spareAtOnceBytesMax = 64 << 10
	spareDelay          = time.Second
	// spareIndexGap is more entries than can have followed the spare.
	spareIndexGap = 10_000_000
)

// ErrNoSpare accompanies damage to a standalone node's metadata that its second copy cannot make up for.
var ErrNoSpare = errors.New("there is no whole copy of it")

// spare keeps a second copy of the metadata while the node is the quorum's only member, and so cannot get one from another
// node (ADR 41).
type spare struct {
	o   *Options
	due chan struct{} // capacity 1: there is a next image

	mu      sync.Mutex // held while writing
	present bool       // the directory may exist
	index   uint64     // of the file; 0 if there is no whole one
	bytes   int        // of its image
	next    *meta.Image
	term    uint64 // of next
}

func sparePath(dataDir string) string { return filepath.Join(dataDir, SpareDir, spareFile) }

// HasSpare reports whether a data directory has a second copy of the metadata, as that of a single node does.
func HasSpare(fs vfs.FS, dataDir string) bool { return readSpare(fs, dataDir) != nil }

// readSpare returns the second copy, or nil if it is missing or cannot be read. It is then simply written again.
func readSpare(fs vfs.FS, dataDir string) *snapshot {
	data, err := vfs.ReadFile(fs, sparePath(dataDir), snapshotBytesMax)
	if err != nil {
		return nil
	}
	snap, _ := decodeSnapshot(data) // nil if it fails
	return snap
}

func newSpare(o *Options) *spare {
	s := &spare{o: o, due: make(chan struct{}, 1), present: true}
	if snap := readSpare(o.FS, o.Dir); snap != nil {
		s.index, s.bytes = snap.index, len(snap.data)
	}
	return s
}

func isSingle(node model.NodeID, image *meta.Image, members Members) bool {
	return slices.Equal(members.Voters, []model.NodeID{node}) && len(members.Learners)+len(members.Leaving) == 0 && image.Brokers.Len() <= 1
}

// keep is called with each image before it is published. It removes the spare once there are other nodes.
func (s *spare) keep(image *meta.Image, members Members, term uint64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case image.ClusterID == "":
		return nil
	case !isSingle(s.o.Node, image, members):
		return s.removeLocked()
	case image.Index == s.index:
		return nil
	}
	s.next, s.term = image, term
	if s.bytes <= spareAtOnceBytesMax {
		return s.flushLocked()
	}
	select {
	case s.due <- struct{}{}:
	default:
	}
	return nil
}

// run writes large images some time after keep has got them.
func (s *spare) run(ctx context.Context) error {
	for {
		select {
		case <-s.due:
		case <-ctx.Done():
			return nil
		}
		if retry.Sleep(ctx, spareDelay) != nil {
			return nil //nolint:nilerr // the end of ctx is no failure
		}
		if err := s.flush(); err != nil {
			return err
		}
	}
}

// flush returns once the last image that keep has got is durable.
func (s *spare) flush() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.flushLocked()
}

func (s *spare) flushLocked() error {
	if s.next == nil {
		return nil
	}
	if s.index == 0 {
		if err := makePrivateDir(s.o.FS, filepath.Join(s.o.Dir, SpareDir)); err != nil {
			return fmt.Errorf("make the directory of %s: %w", sparePath(s.o.Dir), err)
		}
	}
	snap := &snapshot{index: s.next.Index, term: s.term, conf: confOf(s.o.Node, nil), data: meta.EncodeSnapshot(s.next)}
	s.present, s.index, s.bytes, s.next = true, snap.index, len(snap.data), nil
	return s.o.Disk.WriteFile(filepath.Join(SpareDir, spareFile), encodeSnapshot(snap))
}

func (s *spare) removeLocked() error {
	if !s.present {
		return nil
	}
	s.present, s.index, s.bytes, s.next = false, 0, 0, nil
	dir := filepath.Join(s.o.Dir, SpareDir)
	if _, err := s.o.FS.Stat(dir); errors.Is(err, iofs.ErrNotExist) {
		return nil
	}
	if err := errors.Join(s.o.FS.RemoveAll(dir), s.o.FS.SyncDir(s.o.Dir)); err != nil {
		return fmt.Errorf("remove %s: %w", dir, err)
	}
	return nil
}

// openOrRebuild is open, and rebuilds a store from the spare if it is damaged or behind that.
//
// The spare may lack the last changes that were in effect, so the node goes on as after a recovery, with epochs and ids that cannot
// have been used.
func (q *Quorum) openOrRebuild(voters []model.NodeID) error {
	o := &q.o
	damage := q.open(voters, o.CleanShutdown)
	if q.spare == nil || q.spare.index == 0 || damage != nil && !isDamage(damage) {
		return damage
	}
	if damage == nil {
		last := q.store.lastIndex()
		if last >= q.spare.index {
			return nil
		}
		damage = &CorruptError{Path: q.store.dir, Reason: fmt.Sprintf("the log ends at %d, and has had entry %d", last, q.spare.index)}
		if err := q.Close(); err != nil {
			return err
		}
	}
	remains, err := readRemains(o.FS, o.Dir, o.Node)
	if err != nil {
		return err
	}
	// Release 0.4 leaves the spare behind when other nodes join, and they have the metadata then.
	image := remains.Image
	if image.ClusterID != o.ClusterID || !isSingle(o.Node, image, remains.Members) || o.Repair != nil && image.Version < meta.Version5 {
		return damage
	}
	survivor := controller.Survivor{}
	if self := image.Brokers.ByID(o.Node); self != nil {
		survivor.Directory = self.Directory
	}
	recovery := controller.Recovery{Survivors: map[model.NodeID]controller.Survivor{o.Node: survivor}, Index: image.Index + spareIndexGap}
	next, _, err := recovery.Apply(image)
	if err != nil {
		return err
	}
	aside, err := swapLog(o, Replacement{Image: next, Term: remains.Term}.snapshot(o.Node), damagedSuffix)
	if err != nil {
		return fmt.Errorf("rebuild it from its copy: %w", err)
	}
	q.logger.Warn("The metadata was damaged, and is rebuilt from its copy. Check the disk", "damage", damage,
		"topics", image.Topics.Len(), "set_aside", aside)
	return q.open(nil, false)
}
