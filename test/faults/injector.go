//go:build linux

package faults

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/test/faults/admin"
	"github.com/chronik/chronik/test/faults/cluster"
	"github.com/chronik/chronik/test/faults/history"
	"github.com/chronik/chronik/test/faults/load"
	"github.com/chronik/chronik/test/faults/plan"

	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/testkit/observer"
)

// impact is the effect that an injected fault had.
type impact struct {
	fault     plan.Fault
	victim    int
	effective bool
	what      string
	service   service
}

// String is a line of the report.
func (b impact) String() string {
	mark := "effective"
	if !b.effective {
		mark = "no effect"
	}
	whom := fmt.Sprint("node ", b.victim)
	if !b.fault.Kind.HasVictim() {
		whom = "      "
	}
	return fmt.Sprintf("%5.1f s  %-17s %s  %s: %s%s", b.fault.Begin.Seconds(), b.fault.Kind, whom, mark, b.what, b.service)
}

// injector injects the faults of a plan into a cluster. Each fault runs in its own goroutine, because faults overlap.
type injector struct {
	target   cluster.Target
	cluster  *cluster.Cluster
	admin    *admin.Admin
	store    *store      // nil unless the run is tiered
	probe    *load.Probe // nil unless the target is chronik
	harmless bool        // as the plan
	observer *observer.Observer
	history  *history.Recorder
	// judging is held while a fault's effect on availability is measured. No other fault begins meanwhile.
	judging sync.Mutex
	// active counts the running faults, apart from the store's.
	active atomic.Int32
	// disks is shared by the faults that make a disk full, slow or failing, and held exclusively by those that destroy data.
	// It is taken after voting, and before syncing and filling.
	disks sync.RWMutex
	// syncing is held, per node, by a fault that makes its fsyncs fail or wait.
	syncing [lastID + 1]sync.Mutex
	// moving is held during reassignments, and while a node's data is destroyed, because the other replicas must then stay
	// in place.
	moving sync.Mutex
	moved  bool // a reassignment was requested; guarded by moving
	// damagedNode is the node whose data was destroyed, or 0. It is guarded by moving.
	damagedNode int
	// voting is held while a voter is removed, so that two of the three voters always stay. It is taken after moving.
	voting sync.Mutex
	// filling is shared by the faults that fill a disk, and held exclusively while a topic is soft-deleted, because a full
	// disk would purge the topic.
	filling sync.RWMutex

	mu         sync.Mutex
	impacts    []impact
	err        error
	diskFailed map[int]bool // nodes whose disk has failed, and which may therefore exit
}

func newInjector(t cluster.Target, c *cluster.Cluster, a *admin.Admin) *injector {
	return &injector{target: t, cluster: c, admin: a, diskFailed: map[int]bool{}}
}

// run injects the plan's faults, and returns when all are healed.
func (s *injector) run(ctx context.Context, p plan.Plan, began time.Time) ([]impact, error) {
	var running sync.WaitGroup
	for i, fault := range p.Faults {
		if p.Harmless { // an operator finishes one thing first
			running.Wait()
		}
		if !sleepUntil(ctx, began.Add(fault.Begin)) || p.Harmless && time.Since(began) > p.Length {
			break
		}
		ended := s.admit(fault)
		running.Go(func() {
			defer ended()
			b, err := s.inject(ctx, fault, began.Add(fault.End), p.NextAfter(i) >= aloneMin)
			s.mu.Lock()
			defer s.mu.Unlock()
			s.impacts = append(s.impacts, b)
			if err != nil {
				s.err = errors.Join(s.err, fmt.Errorf("%s: %w", fault.Kind, err))
			}
		})
	}
	running.Wait()
	sleepUntil(ctx, began.Add(p.Length))
	return s.impacts, errors.Join(s.err, ctx.Err())
}

// hold keeps a fault up until its planned end, and until its effect on availability is known.
func (b activeFault) hold(ctx context.Context) {
	b.awaitService()
	sleepUntil(ctx, b.end)
}

// sleepUntil reports whether the time came before ctx ended.
func sleepUntil(ctx context.Context, t time.Time) bool {
	return retry.Sleep(ctx, time.Until(t)) == nil
}

// activeFault is a fault whose victim has been determined.
type activeFault struct {
	plan.Fault
	node   *cluster.Node
	others []int // as cluster.Others returns them
	end    time.Time
	rng    *rand.Rand
	alone  bool // the plan leaves it some time before the next fault
	// awaitService is called once the fault has begun. If availability is judged, it returns when clients are served, or after serviceMax.
	awaitService func()
}

// inject injects one fault and heals it.
func (s *injector) inject(ctx context.Context, inject plan.Fault, end time.Time, alone bool) (impact, error) {
	victim := s.victim(ctx, inject)
	b := impact{fault: inject, victim: victim.ID}
	err := s.handler(inject.Kind)(ctx, activeFault{Fault: inject, node: victim, others: s.cluster.Others(victim),
		end: end, rng: rand.New(rand.NewPCG(inject.Seed, 0)), alone: alone, awaitService: func() {}}, &b)
	return b, err
}

// handler injects a fault, heals it, and describes its impact.
type handler func(context.Context, activeFault, *impact) error

// handler returns the function that injects a kind of fault.
func (s *injector) handler(kind plan.Kind) handler {
	damage, cut, stall := s.destroy(s.damageFiles), s.judged(s.cut), s.judged(s.stallDisk)
	unreadable := s.destroy(s.judged(s.failReads))
	return map[plan.Kind]handler{
		plan.KillOne: s.judged(s.kill), plan.KillTwo: s.kill, plan.KillAll: s.kill, plan.Pause: s.judged(s.pause),
		plan.Isolate: cut, plan.Unplug: cut, plan.OneWay: cut, plan.FromController: cut, plan.OneWayNoVote: s.judged(s.withoutVote(s.cut)),
		plan.DiskFull: s.judged(s.fillDisk), plan.SyncErrors: s.judged(s.refuseSyncs),
		plan.PowerOne: s.judged(s.losePower), plan.PowerAll: s.losePower,
		plan.SlowDisk: stall, plan.HungDisk: stall, plan.BadSegment: unreadable, plan.BadDisk: unreadable,
		plan.BitFlips: damage, plan.Truncations: damage, plan.MissingFiles: damage, plan.MissingDirs: damage,
		plan.OldDisk: s.destroy(s.restoreOldDisk), plan.LostDisk: s.destroy(s.loseDisk), plan.RollingRestart: s.rollingRestart,
		plan.Move: s.move, plan.ElectPreferred: s.electPreferred, plan.Votes: s.toggleVoter,
		plan.ControllersDown: s.judged(s.endControllers), plan.ControllersCut: cut,
		plan.StoreDown: s.onStore(s.failStore), plan.StoreUnmounted: s.onStore(s.unmountStore), plan.LostObjects: s.onStore(s.loseObjects),
	}[kind]
}

// victim returns the node that has the fault's role, or the plan's fallback if that is unknown.
func (s *injector) victim(ctx context.Context, fault plan.Fault) *cluster.Node {
	if fault.Kind.HitsControllers() {
		return s.cluster.Controllers[0]
	}
	found, err := 0, error(nil)
	switch fault.Role {
	case plan.Any:
	case plan.Leader:
		found, err = s.admin.Leader(ctx, topic, 0)
	case plan.Controller:
		found, err = s.admin.Controller(ctx)
	}
	n := s.cluster.Node(found) // nil for the controller that toggleVoter adds
	if n == nil || err != nil || s.isController(n) && !s.mayHitController(fault.Kind) {
		return s.cluster.Node(fault.Victim)
	}
	return n
}

// tryLockForDeletion excludes the faults that would purge a soft-deleted topic, or overlook it. It returns false if one of
// them is running.
func (s *injector) tryLockForDeletion() (release func(), ok bool) {
	if !s.moving.TryLock() {
		return nil, false
	}
	if !s.filling.TryLock() {
		s.moving.Unlock()
		return nil, false
	}
	return func() { s.filling.Unlock(); s.moving.Unlock() }, true
}

// checkExits reports nodes that exited unexpectedly, unless their disk was full, unreadable, or had failed an fsync.
func (s *injector) checkExits(res *result) {
	for _, n := range s.cluster.Members() {
		ended := n.Ended()
		if len(ended) > 0 && !s.diskFailed[n.ID] {
			res.problem("node %d ended %d times by itself: %q; see its log", n.ID, len(ended), ended[0])
		}
	}
}
