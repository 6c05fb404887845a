package broker

import (
	"context"
	"errors"
	"fmt"

	"github.com/chronik/chronik/internal/cluster/bootstrap"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/datadir"
	"github.com/chronik/chronik/internal/metadata/quorum"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// Recover makes this node the only voter of the nodes that are left, after most of the voters were lost (ADR 41), and returns where
// the old metadata is kept. It is called instead of Run, with a Config that has a Cluster. Unless consent returns true, it only
// clears up after a crash, as every start does. Nodes in gone count as gone even if something else listens at their address.
func (b *Broker) Recover(
	ctx context.Context, gone []model.NodeID, consent func(*bootstrap.Recovery) (bool, error),
) (aside string, err error) {
	defer b.beginStop()
	defer context.AfterFunc(ctx, b.startShortageTimeout)()
	security, err := clusterTLS(b.config.Cluster, b.certificates)
	if err != nil {
		return "", err
	}
	if err := b.checkMigration(); err != nil { // a recovery migrates too
		return "", err
	}
	if err := b.openToRecover(); err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, b.dirs.Close()) }()
	b.newDisks()
	if err := b.replayJournals(); err != nil {
		return "", err
	}
	o := quorum.Options{Node: b.config.NodeID, FS: b.fs, Dir: b.dir.Path, Disk: b.disk, Logger: b.logger, CleanShutdown: b.dir.Clean}
	remains, err := quorum.Examine(o)
	if err != nil {
		return "", err
	}
	if err := b.leaveAsFound(); err != nil {
		return "", err
	}
	node := &clustered{Broker: b, address: unboundClusterAddress(ctx, b.config)}
	plan, err := bootstrap.PlanRecovery(ctx, node.bootstrapOptions(security), remains, gone)
	if err != nil {
		return "", err
	}
	if agreed, err := consent(plan); !agreed {
		return "", err
	}
	return plan.Replacement.Write(o)
}

// openToRecover locks the directories of a node that has been in a cluster. It makes no new ones.
func (b *Broker) openToRecover() error {
	c := b.config
	used, err := datadir.HasClusterID(b.fs, c.DataDir)
	if err != nil {
		return err
	}
	if !used {
		return fmt.Errorf("%s is not the data directory of a cluster's node: give the --config or the flags that the node is started with",
			c.DataDir)
	}
	b.dirs, err = datadir.Open(datadir.Options{FS: b.fs, Data: c.DataDir, Logs: c.LogDirs, Node: c.NodeID, Logger: b.logger, Clustered: true})
	if errors.Is(err, vfs.ErrLocked) {
		return fmt.Errorf("node %d is running: stop it first, and leave the other nodes running", c.NodeID)
	}
	if err == nil {
		b.dir = b.dirs.Data
	}
	return err
}

// leaveAsFound puts the marks of a clean shutdown back, like a start that is stopped while it waits for other nodes.
func (b *Broker) leaveAsFound() error {
	for _, disk := range b.disks {
		if err := disk.AdvanceRecoveryPoints(); err != nil {
			return err
		}
	}
	return b.dirs.MarkClean(false)
}
