package quorum

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"go.etcd.io/raft/v3"
	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// Repair is what a node needs to replace damaged or outdated metadata with a copy from the other nodes.
type Repair struct {
	// Member is set if the node has had its cluster's metadata in an earlier run.
	Member bool
	// Fetch returns the result of a call of Copy on the leader, or of CopyApplied, that began after the call of Fetch. It keeps
	// trying, and fails only when ctx ends.
	Fetch func(ctx context.Context) ([]byte, error)
	// Distrust durably records that the node's other files may be outdated too. It is called before the evidence for
	// that is replaced. oldCopy is set if the metadata is known to be outdated, and not merely damaged.
	Distrust func(oldCopy bool) error
}

// Withdrawn returns why this node takes no part in the quorum until it has a copy of the metadata, or nil. It wraps ErrForgotten if
// the metadata is outdated, and not damaged.
func (q *Quorum) Withdrawn() error {
	if why := q.withdrawn.Load(); why != nil {
		return *why
	}
	return nil
}

// Logged returns the index of the last entry that this node has on disk, or 0 if it has none or has withdrawn.
func (q *Quorum) Logged() uint64 { return q.logged.Load() }

// Outdated reports another node's proof that this one has had a longer log. The node withdraws, unless it has already.
func (q *Quorum) Outdated(ctx context.Context, proof string) error {
	return q.enqueue(ctx, func(*Machine) {
		if q.Withdrawn() == nil {
			q.outdated = fmt.Errorf("%w: %s", ErrForgotten, proof)
		}
	})
}

// loop takes part in the quorum until ctx ends. Whenever the node's metadata proves damaged or outdated, it withdraws
// until it has a copy.
func (q *Quorum) loop(ctx context.Context, g *errgroup.Group) error {
	for ctx.Err() == nil {
		if q.Withdrawn() != nil {
			if err := q.awaitCopy(ctx, g); err != nil {
				return err
			}
			continue
		}
		err := q.participate(ctx, g)
		hasOthers := slices.ContainsFunc(q.machine.Members().Voters, func(n model.NodeID) bool { return n != q.o.Node })
		if q.o.Repair == nil || !errors.Is(err, ErrForgotten) && !(isDamage(err) && hasOthers) {
			return err
		}
		if err := q.withdraw(err); err != nil {
			return err
		}
	}
	return nil
}

// withdraw stops using the machine and the store. The files stay in place: if no majority is left, they may be the best
// that the cluster has.
func (q *Quorum) withdraw(why error) error {
	if errors.Is(why, ErrForgotten) {
		if err := q.o.Repair.Distrust(true); err != nil {
			return err
		}
		if err := vfs.WriteFileAtomically(q.o.FS, filepath.Join(q.store.dir, outdatedFile), nil); err != nil {
			return fmt.Errorf("mark the metadata as outdated: %w", err)
		}
	}
	if q.saving {
		<-q.saved
	}
	q.saving, q.outdated = false, nil
	deliverReplies(q.machine.abandon())
	q.noteLead()
	q.heartbeatWaiters.note(false, &NotLeaderError{Leader: model.NoNode})
	if err := q.Close(); err != nil && !isDamage(err) {
		return err
	}
	if err := q.standBy(why); err != nil {
		return err
	}
	q.noteStatus()
	return nil
}

// standBy gives the quorum a machine without members or a log, which refuses whatever it is asked.
func (q *Quorum) standBy(why error) (err error) {
	q.logger.Error("This node's metadata is damaged or outdated. It neither votes nor acknowledges until it has a copy from the "+
		"other nodes", "reason", why)
	q.withdrawn.Store(&why)
	q.logged.Store(0)
	q.store = nil
	q.machine, err = NewMachine(MachineOptions{Node: q.o.Node, Storage: raft.NewMemoryStorage(), Image: new(meta.Image), Logger: q.logger})
	return err
}

// awaitCopy replaces the metadata once a copy has arrived, or returns nil when ctx ends. Commands wait meanwhile, as
// they do whenever no leader is known.
func (q *Quorum) awaitCopy(ctx context.Context, g *errgroup.Group) error {
	q.noteRecovered()
	fetched := make(chan []byte, 1)
	g.Go(func() error {
		if file, err := q.o.Repair.Fetch(ctx); err == nil {
			fetched <- file
		}
		return nil
	})
	for {
		select {
		case step := <-q.steps:
			step(q.machine)
		case file := <-fetched:
			if err := q.replace(file); err != nil {
				return fmt.Errorf("replace the metadata with the copy from the other nodes: %w", err)
			}
			return nil
		case <-ctx.Done():
			return nil
		}
	}
}

// replace makes a copy from the leader this node's metadata, and takes part again.
func (q *Quorum) replace(file []byte) error {
	snap, err := decodeSnapshot(file)
	if err != nil {
		return err
	}
	if _, err := meta.DecodeSnapshot(snap.data); err != nil {
		return err
	}
	if err := q.o.Repair.Distrust(false); err != nil {
		return err
	}
	aside, err := swapLog(&q.o, snap, damagedSuffix)
	if err != nil {
		return err
	}
	if err := q.open(nil, false); err != nil {
		return err
	}
	q.withdrawn.Store(nil)
	q.logger.Warn("Replaced this node's metadata with a copy from the other nodes; it takes part in the quorum again",
		"index", snap.index, "set_aside", aside)
	return nil
}
