package quorum

import (
	"errors"
	"fmt"
	iofs "io/fs"
	"path/filepath"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// ExistingLog describes the metadata log that earlier runs have left in a data directory.
type ExistingLog struct {
	// Voters lists the voters of the newest snapshot. It is empty if the node is waiting to be added to a cluster, or
	// has no log.
	Voters []model.NodeID
	// Promised is set if the node may have voted or acknowledged entries. Otherwise no other node relies on its log:
	// any entry would have come with a leader's term, which is later than the first.
	Promised bool
	// Era is that of the newest snapshot.
	Era Era
}

// InspectLog inspects the metadata log in a data directory, without changing it.
func InspectLog(fs vfs.FS, dataDir string) (ExistingLog, error) {
	dir := logDir(dataDir)
	if _, err := fs.Stat(dir); errors.Is(err, iofs.ErrNotExist) {
		return ExistingLog{}, nil
	}
	state, err := readState(fs, dir)
	if err != nil {
		return ExistingLog{}, err
	}
	names, err := listSnapshots(fs, dir)
	if err != nil || len(names) == 0 {
		return ExistingLog{}, err
	}
	newest, err := readSnapshot(fs, filepath.Join(dir, names[len(names)-1]))
	if err != nil {
		return ExistingLog{}, err
	}
	return ExistingLog{
		Voters:   nodesOf(newest.conf.GetVoters()),
		Promised: newest.index > bootstrapIndex || state.GetTerm() > bootstrapTerm || state.GetVote() != 0,
		Era:      EraOf(newest.index),
	}, nil
}

// removalSuffix is appended to the name of a metadata log's directory while it is being removed.
const removalSuffix = ".forgotten"

// RemoveLog removes a metadata log atomically: after a crash it is either intact or gone.
func RemoveLog(fs vfs.FS, dataDir string) error {
	dir := logDir(dataDir)
	aside := dir + removalSuffix
	err := fs.RemoveAll(aside)
	if err == nil {
		err = fs.Rename(dir, aside)
	}
	if err == nil {
		err = fs.SyncDir(dataDir)
	}
	if err == nil {
		err = fs.RemoveAll(aside)
	}
	if err != nil {
		return fmt.Errorf("remove the metadata log %s: %w", dir, err)
	}
	return nil
}
