//go:build linux

package faults

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"
	"time"

	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/tools/nodes/nets"
	"github.com/chronik/chronik/test/faults/cluster"
	"github.com/chronik/chronik/test/faults/disk"
	"github.com/chronik/chronik/test/faults/plan"
)

const (
	// stopMax is how long a node may take to shut down.
	stopMax = 20 * time.Second
	// backMax is how long a rolling restart waits for a node to be back in sync, before it
	// goes on to the next.
	backMax = 15 * time.Second
	// fullLeft is how much space a full disk may have left.
	fullLeft = 256 << 10
)

// kill ends one process, two or all with SIGKILL, at the same time.
func (s *injector) kill(ctx context.Context, b activeFault, imp *impact) error {
	victims := s.victims(b, map[plan.Kind]int{plan.KillOne: 1, plan.KillTwo: 2, plan.KillAll: len(s.cluster.Members())}[b.Kind])
	killed, err := killAll(victims)
	imp.effective, imp.what = killed > 0, fmt.Sprintf("%d killed", killed)
	b.hold(ctx)
	return errors.Join(err, up(victims))
}

// victims returns the victim and the n-1 nodes that follow it.
func (s *injector) victims(b activeFault, n int) []*cluster.Node {
	nodes := []*cluster.Node{b.node}
	for _, other := range b.others[:n-1] {
		nodes = append(nodes, s.cluster.Node(other))
	}
	return nodes
}

// killAll kills nodes and waits for their exits. It returns how many were running.
func killAll(nodes []*cluster.Node) (killed int, err error) { return signalAll(nodes, syscall.SIGKILL) }

// signalAll is killAll with any signal that ends a process.
func signalAll(nodes []*cluster.Node, signal syscall.Signal) (killed int, err error) {
	var endings []*cluster.Ending
	for _, n := range nodes {
		e, failed := n.Signal(signal)
		err = errors.Join(err, failed)
		if failed == nil {
			endings = append(endings, e)
		}
	}
	for _, e := range endings {
		e.Wait(stopMax)
		if e.WasRunning() {
			killed++
		}
	}
	return killed, err
}

func up(nodes []*cluster.Node) error {
	var err error
	for _, n := range nodes {
		err = errors.Join(err, n.Up())
	}
	return err
}

// pause stops a process with SIGSTOP, and resumes it.
func (s *injector) pause(ctx context.Context, b activeFault, imp *impact) error {
	began := time.Now()
	stopped, err := b.node.Pause()
	b.hold(ctx)
	imp.effective, imp.what = stopped, fmt.Sprintf("stood still for %.1f s", time.Since(began).Seconds())
	return errors.Join(err, b.node.Resume())
}

// cut drops packets.
func (s *injector) cut(ctx context.Context, b activeFault, imp *impact) error {
	var links []nets.Link
	begin := func() (func() error, error) { return s.cluster.Cut(links) }
	switch victim := b.node.ID; b.Kind {
	case plan.Isolate:
		links = nets.Between([]int{victim}, b.others)
	case plan.ControllersCut:
		links = nets.Between(cluster.IDs(s.cluster.Controllers), plan.All())
	case plan.Unplug:
		links = s.cluster.Unplug(victim)
	case plan.OneWay, plan.OneWayNoVote:
		switch b.rng.IntN(3) {
		case 0:
			imp.what = "nothing gets out, "
			links = slices.DeleteFunc(nets.Between([]int{victim}, b.others), func(l nets.Link) bool { return l.To == victim })
		case 1:
			imp.what = "nothing gets in, "
			links = slices.DeleteFunc(nets.Between([]int{victim}, b.others), func(l nets.Link) bool { return l.From == victim })
		default:
			imp.what, begin = "nothing gets to its cluster port, ", func() (func() error, error) { return s.cluster.BlockPeers(victim) }
		}
	default:
		controller, err := s.admin.Controller(ctx)
		if err != nil || controller == victim {
			controller = b.others[0]
		}
		links = nets.Both(victim, controller)
		imp.what = fmt.Sprintf("from node %d, ", controller)
	}
	before, err := s.cluster.Dropped()
	if err != nil {
		return err
	}
	heal, err := begin()
	b.hold(ctx)
	err = errors.Join(err, heal())
	after, failed := s.cluster.Dropped()
	imp.effective, imp.what = after > before, fmt.Sprintf("%s%d packets dropped", imp.what, after-before)
	return errors.Join(err, failed)
}

// fillDisk leaves almost no free space. Afterwards it frees the space. In half of the cases it kills the server too.
func (s *injector) fillDisk(ctx context.Context, b activeFault, imp *impact) error {
	s.disks.RLock()
	defer s.disks.RUnlock()
	s.filling.RLock()
	defer s.filling.RUnlock()
	s.markDiskFailed(b.node.ID)
	left := b.rng.Int64N(fullLeft)
	before, err := b.node.ErrorCounts()
	if err = errors.Join(err, b.node.Fill(left)); err != nil {
		return err
	}
	b.hold(ctx)
	after, err := b.node.ErrorCounts()
	refused := after.NoSpace - before.NoSpace
	imp.effective, imp.what = refused > 0, fmt.Sprintf("%d bytes left, %d times no space", left, refused)
	if err = errors.Join(err, b.node.Fill(-1)); err != nil || b.rng.IntN(2) == 0 {
		return err
	}
	imp.what += "; then killed"
	_, err = killAll([]*cluster.Node{b.node})
	return errors.Join(err, b.node.Up())
}

// markDiskFailed records that a node's disk has failed.
func (s *injector) markDiskFailed(node int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.diskFailed[node] = true
}

// lockSyncs reserves a node's disk for a fault of its fsyncs.
func (s *injector) lockSyncs(node int) (unlock func()) {
	s.disks.RLock()
	s.syncing[node].Lock()
	return func() { s.syncing[node].Unlock(); s.disks.RUnlock() }
}

// refuseSyncs makes fsyncs fail, and ends with a power loss, which discards what the failed fsyncs left in the page cache.
func (s *injector) refuseSyncs(ctx context.Context, b activeFault, imp *impact) error {
	defer s.lockSyncs(b.node.ID)()
	s.markDiskFailed(b.node.ID)
	before, err := b.node.ErrorCounts()
	if err = errors.Join(err, b.node.RefuseSyncs(true)); err != nil {
		return err
	}
	b.hold(ctx)
	after, err := b.node.ErrorCounts()
	if err != nil {
		return err
	}
	failed := after.Unsynced - before.Unsynced
	if _, err := killAll([]*cluster.Node{b.node}); err != nil {
		return err
	}
	if err := b.node.RefuseSyncs(false); err != nil {
		return err
	}
	imp.effective, imp.what = failed > 0, fmt.Sprintf("%d syncs failed; ", failed)
	if b.rng.IntN(2) == 0 { // a start without a reboot can still read what the disk lacks
		imp.what += "started again; "
		if err := b.node.Up(); err != nil {
			return err
		}
		_ = retry.Sleep(ctx, runsBeforeReboot) // at the end of the run the power goes at once
		if _, err := killAll([]*cluster.Node{b.node}); err != nil {
			return err
		}
	}
	loss, err := b.node.LosePower(b.Seed)
	imp.what += lost(loss)
	return errors.Join(err, b.node.Up())
}

// runsBeforeReboot is how long a node whose fsyncs have failed gets to recover its logs and take records, before it loses power.
const runsBeforeReboot = 3 * time.Second

func lost(l disk.Loss) string {
	return fmt.Sprintf("%d bytes of %d files and %d operations on names lost", l.Bytes, l.Files, l.Names)
}

// losePower kills one node or all, and discards what they had not fsynced. It cuts their network first, because a machine
// without power does not close its connections.
func (s *injector) losePower(ctx context.Context, b activeFault, imp *impact) error {
	victims := s.victims(b, map[plan.Kind]int{plan.PowerOne: 1, plan.PowerAll: len(s.cluster.Members())}[b.Kind])
	var links []nets.Link
	for _, n := range victims {
		links = append(links, s.cluster.Unplug(n.ID)...)
	}
	heal, err := s.cluster.Cut(links)
	_, failed := killAll(victims)
	if err = errors.Join(err, failed); err != nil {
		return errors.Join(err, heal())
	}
	var sum disk.Loss
	for i, n := range victims {
		loss, failed := n.LosePower(b.Seed + uint64(i))
		err = errors.Join(err, failed)
		sum.Names, sum.Files, sum.Bytes = sum.Names+loss.Names, sum.Files+loss.Files, sum.Bytes+loss.Bytes
	}
	imp.effective, imp.what = sum != disk.Loss{}, lost(sum)
	b.hold(ctx)
	return errors.Join(err, heal(), up(victims))
}

// rollingRestart stops and starts one node after the other, as an operator does.
func (s *injector) rollingRestart(ctx context.Context, b activeFault, imp *impact) error {
	var codes []int
	back := 0
	all := s.victims(b, len(s.cluster.Members()))
	for _, n := range all {
		if s.harmless {
			s.observer.ExpectLeaders(int32(n.ID))
		}
		ending, err := n.Signal(syscall.SIGTERM)
		if err != nil {
			return err
		}
		if stopped := ending.Wait(stopMax); stopped.InTime {
			codes = append(codes, stopped.Code)
		}
		if err := n.Up(); err != nil {
			return err
		}
		in, cancel := context.WithTimeout(ctx, backMax)
		if s.awaitBack(in) == nil {
			back++
		}
		cancel()
	}
	imp.effective, imp.what = len(codes) > 0, fmt.Sprintf("%d of %d stopped in time, with exit codes %d; all in sync again %d times",
		len(codes), len(all), codes, back)
	sleepUntil(ctx, b.end)
	return nil
}

// awaitBack waits for a restarted node. Without other faults it asks for the cluster's health, as the manual does.
func (s *injector) awaitBack(ctx context.Context) error {
	if s.harmless {
		return s.admin.AwaitNoFindings(ctx)
	}
	return s.admin.AwaitInSync(ctx)
}
