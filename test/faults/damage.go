//go:build linux

package faults

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

	"github.com/chronik/chronik/test/faults/cluster"
	"github.com/chronik/chronik/test/faults/plan"
	"github.com/chronik/chronik/test/faults/rot"
)

const (
	// wholeMax is how long a fault that destroys data waits for all replicas to be in sync. Then it is left out.
	wholeMax = 25 * time.Second
	// repairMax is how long a node may take to replace what it has lost, before other faults may move partitions or remove
	// voters. If it takes longer, the recovery after the last fault goes on waiting.
	repairMax = 20 * time.Second
	// copyAgeMin is how old the copy of a disk gets, even if the fault has used up its time waiting for others.
	copyAgeMin = 2 * time.Second
)

// destroy runs a fault that destroys fsynced data on a member of every ISR, and waits for the repair.
//
// Only one disk may be bad at a time. So no other disk is full, slow or failing meanwhile, and all such faults of a run hit
// the victim of the first: a flipped bit stays unnoticed until it is read. A dedicated controller has only the metadata, which it
// gets back as a whole, so it may be hit beside that broker.
func (s *injector) destroy(do handler) handler {
	return func(ctx context.Context, b activeFault, imp *impact) error {
		defer s.lockAllDisks()()
		if err := s.awaitWhole(ctx, b); err != nil {
			imp.what = "the cluster is not whole"
			return ctx.Err()
		}
		b.node = s.victim(ctx, b.Fault) // the role may have moved while it waited
		if !s.isController(b.node) {
			s.damagedNode = cmp.Or(s.damagedNode, b.node.ID)
			b.node = s.cluster.Node(s.damagedNode)
		}
		b.others, imp.victim = s.cluster.Others(b.node), b.node.ID
		if err := do(ctx, b, imp); err != nil || !imp.effective {
			return err
		}
		began := time.Now()
		within, cancel := context.WithTimeout(ctx, repairMax)
		defer cancel()
		if s.restoreVoters(within) != nil || s.admin.AwaitInSync(within) != nil {
			imp.what += "; not in sync yet"
		} else {
			imp.what += fmt.Sprintf("; in sync after %.1f s", time.Since(began).Seconds())
		}
		return ctx.Err()
	}
}

// lockAllDisks excludes reassignments, changes of the voters, and all other faults of disks except power losses.
func (s *injector) lockAllDisks() (unlock func()) {
	s.moving.Lock()
	s.voting.Lock()
	s.disks.Lock()
	return func() { s.disks.Unlock(); s.voting.Unlock(); s.moving.Unlock() }
}

// awaitWhole waits until all voters have their votes, and all brokers are in the ISR of every partition.
func (s *injector) awaitWhole(ctx context.Context, b activeFault) error {
	ctx, cancel := context.WithTimeout(ctx, wholeMax)
	defer cancel()
	if err := errors.Join(s.restoreVoters(ctx), s.restoreReplicas(ctx, b.rng)); err != nil {
		return err
	}
	return s.admin.AwaitHealthy(ctx)
}

// takeDown ends the victim in one of three ways, and returns the nodes that have to be started again, the victim first. If
// all go down, nobody removes the victim from the ISRs, and it may be elected when they return.
func (s *injector) takeDown(b activeFault, imp *impact) ([]*cluster.Node, error) {
	all := len(s.cluster.Members())
	way := oneOf(b.rng, []struct {
		name   string
		nodes  int
		signal syscall.Signal
	}{{"killed", 1, syscall.SIGKILL}, {"all killed", all, syscall.SIGKILL}, {"all stopped", all, syscall.SIGTERM}}...)
	down := s.victims(b, way.nodes)
	imp.what += way.name + "; "
	_, err := signalAll(down, way.signal)
	return down, err
}

// damageFiles damages or removes files of partitions.
func (s *injector) damageFiles(_ context.Context, b activeFault, imp *impact) error {
	do := map[plan.Kind]func(string, uint64) ([]rot.Damage, error){
		plan.BitFlips: rot.FlipBits, plan.Truncations: rot.Truncate,
		plan.MissingFiles: rot.RemoveFiles, plan.MissingDirs: rot.RemoveDirectories,
	}[b.Kind]
	down, err := s.takeDown(b, imp)
	if err != nil {
		return err
	}
	err = b.node.ChangeFiles(func(dir string) error {
		done, err := do(dir, b.Seed)
		imp.effective, imp.what = len(done) > 0, fmt.Sprint(imp.what, done)
		return err
	})
	return errors.Join(err, up(down))
}

// restoreOldDisk copies the victim's disk, lets the node work on, and then starts it on the copy. The copy is made either
// of the running node, or between two of its runs.
func (s *injector) restoreOldDisk(ctx context.Context, b activeFault, imp *impact) error {
	var stopped []*cluster.Node
	imp.what = "copied while it ran; "
	if b.rng.IntN(2) == 0 {
		stopped, imp.what = []*cluster.Node{b.node}, "copied while it was stopped; "
	}
	_, err := signalAll(stopped, syscall.SIGTERM)
	if err = errors.Join(err, b.node.SaveCopy(), up(stopped)); err != nil {
		return err
	}
	sleepUntil(ctx, time.Now().Add(max(time.Until(b.end), copyAgeMin)))
	if s.awaitWhole(ctx, b) != nil {
		imp.what += "then the cluster is not whole"
		return ctx.Err()
	}
	down, err := s.takeDown(b, imp)
	if err != nil {
		return err
	}
	imp.effective, imp.what = true, imp.what+"it has the copy"
	return errors.Join(b.node.RestoreCopy(), up(down))
}

// loseDisk empties the victim's disk. As the manual says, the node's vote is removed before it starts again: a voter without
// its log could vote twice, or against entries that it acknowledged.
func (s *injector) loseDisk(ctx context.Context, b activeFault, imp *impact) error {
	down, err := s.takeDown(b, imp)
	if err != nil {
		return err
	}
	if err := errors.Join(b.node.Empty(), up(down[1:])); err != nil {
		return err
	}
	imp.effective, imp.what = true, imp.what+"its disk is empty"
	// An overlapping fault may keep the other two from forming a quorum until it ends.
	within, cancel := context.WithTimeout(ctx, recoveryTimeout)
	defer cancel()
	return errors.Join(s.admin.RemoveVoter(within, b.node.ID), b.node.Up())
}
