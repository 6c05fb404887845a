package quorum

import (
	"errors"
	"fmt"
	iofs "io/fs"
	"path/filepath"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/vfs"
)

const (
	// termGap is more terms than can have passed in metadata that is lost.
	termGap = 1_000_000

	// These end the names of a log's directory that is being written, one that was damaged, and one from before a recovery.
	stagedSuffix   = ".new"
	damagedSuffix  = "-damaged"
	replacedSuffix = "-replaced"
)

// Replacement makes a node the only voter, with an image in place of the metadata that it has.
type Replacement struct {
	Learners []model.NodeID
	// Image has a greater index than any that the node and the learners know, and Term is the greatest term that they know.
	Image *meta.Image
	Term  uint64
}

// Write carries the replacement out on a node whose quorum is not open, and returns where the old metadata is kept, or "" if there
// was none. A crash leaves the old metadata or the new.
func (r Replacement) Write(o Options) (aside string, err error) {
	aside, err = swapLog(&o, r.snapshot(o.Node), replacedSuffix)
	if err != nil {
		return "", fmt.Errorf("replace the metadata in %s: %w", logDir(o.Dir), err)
	}
	return aside, nil
}

func (r Replacement) snapshot(voter model.NodeID) *snapshot {
	return &snapshot{index: r.Image.Index, term: r.Term + termGap, conf: confOf(voter, r.Learners), data: meta.EncodeSnapshot(r.Image)}
}

func confOf(voter model.NodeID, learners []model.NodeID) *raftpb.ConfState {
	conf := &raftpb.ConfState{Voters: []uint64{raftID(voter)}}
	for _, learner := range learners {
		conf.Learners = append(conf.Learners, raftID(learner))
	}
	return conf
}

// swapLog sets the log's directory aside, and puts one with only a snapshot in its place. It returns where the old one is, or ""
// if it was missing. The rename of the old one decides: after a crash, finishSwap undoes what came before it, or does the rest.
func swapLog(o *Options, snap *snapshot, suffix string) (aside string, err error) {
	fs, dir := o.FS, logDir(o.Dir)
	staged, aside := dir+stagedSuffix, fmt.Sprintf("%s.%s%s", dir, model.NewUUID(), suffix)
	for _, step := range []func() error{
		func() error { return fs.RemoveAll(staged) },
		func() error { return makePrivateDir(fs, staged) },
		func() error { return writeState(fs, staged, hardState(snap.term, 0, snap.index)) },
		func() error { return writeSnapshot(fs, staged, snap) },
		func() error {
			err := fs.Rename(dir, aside)
			if errors.Is(err, iofs.ErrNotExist) {
				aside, err = "", nil
			}
			return err
		},
		func() error { return fs.SyncDir(o.Dir) },
		func() error { return finishSwap(fs, o.Disk, o.Dir) },
	} {
		if err := step(); err != nil {
			return "", err
		}
	}
	return aside, nil
}

// finishSwap makes a staged directory the log's, if it is complete and the log has none. Otherwise it removes it.
func finishSwap(fs vfs.FS, disk *storage.Disk, dataDir string) error {
	dir := logDir(dataDir)
	staged := dir + stagedSuffix
	snapshots, err := listSnapshots(fs, staged)
	if errors.Is(err, iofs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	switch _, err := fs.Stat(dir); {
	case err == nil || len(snapshots) == 0:
		return errors.Join(fs.RemoveAll(staged), fs.SyncDir(dataDir))
	case !errors.Is(err, iofs.ErrNotExist):
		return err
	}
	if err := disk.Forget(logPartition()); err != nil {
		return err
	}
	return errors.Join(fs.Rename(staged, dir), fs.SyncDir(dataDir))
}

// makePrivateDir durably makes a directory for metadata, which has secrets.
func makePrivateDir(fs vfs.FS, dir string) error {
	if err := fs.MkdirAll(dir); err != nil {
		return err
	}
	_ = vfs.MakePrivate(fs, dir) // openStore warns of a file system without permissions
	return fs.SyncDir(filepath.Dir(dir))
}
