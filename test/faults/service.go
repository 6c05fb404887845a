//go:build linux

package faults

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/chronik/chronik/test/faults/admin"
	"github.com/chronik/chronik/test/faults/cluster"
	"github.com/chronik/chronik/test/faults/history"
	"github.com/chronik/chronik/test/faults/load"
	"github.com/chronik/chronik/test/faults/plan"
)

// Availability is judged for a fault that hits one node of a whole cluster. The two other nodes are then well, and a majority of the
// voters. Each of the probe's partitions that has most of its replicas on those has to be written and read while the fault lasts.
// It is also judged while all dedicated controllers are away. All partitions have to be served then, and the other clients must go on too.

const (
	// serviceMax is how long that may take. It is generous, because the machine may be busy; the model test has the tight bound.
	serviceMax = time.Minute
	// aloneMin is how long the plan must leave a fault to itself. Faults that are planned to meet an election are not delayed.
	aloneMin = 5 * time.Second
	// leaseMax is how long a broker may serve on a lease from a controller that is gone.
	leaseMax = 2 * time.Second
	// inSyncMax is how long a fault waits for the cluster to recover from the one before, and preparedMax for all that precedes its
	// judgement. After that it runs unjudged.
	inSyncMax, preparedMax = 3 * time.Second, 6 * time.Second
)

// service is what the probe has found during a fault.
type service struct {
	partitions int // that had to be served; 0: the fault was not judged
	after      time.Duration
	err        error
}

// String continues a line of the report.
func (s service) String() string {
	switch {
	case s.partitions == 0:
		return ""
	case s.err != nil:
		return "; NOT SERVED"
	}
	return fmt.Sprintf("; %d partitions served after %.1f s", s.partitions, s.after.Seconds())
}

func probeSizes() admin.Sizes {
	sizes := admin.Sizes{}
	for name := range load.ProbeTopics() {
		sizes[name] = load.ProbePartitions
	}
	return sizes
}

// prepareProbe creates the probe and its topics, unless the target is Kafka, which does not give these guarantees. The topics are
// not tiered, so that the store's faults do not keep them from being read.
func (s *injector) prepareProbe(ctx context.Context, o load.Options, p plan.Plan) error {
	if _, ours := s.target.(cluster.Chronik); !ours {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, startMax)
	defer cancel()
	settings := map[string]string{"remote.storage.enable": "false", "segment.ms": "10000"}
	for name, replicas := range load.ProbeTopics() {
		if err := s.admin.CreateWithReplicas(ctx, name, load.ProbePartitions, replicas, settings); err != nil {
			return err
		}
	}
	s.probe, s.harmless = load.NewProbe(o), p.Harmless
	return s.probe.Serve(ctx, load.ProbePlaces())
}

// admit waits until no fault is being judged, and counts one as running until ended is called.
func (s *injector) admit(f plan.Fault) (ended func()) {
	if f.Kind.HitsStore() {
		return func() {}
	}
	s.judging.Lock()
	defer s.judging.Unlock()
	s.active.Add(1)
	return func() { s.active.Add(-1) }
}

// judged returns a handler that also judges availability, if its fault is the only one.
func (s *injector) judged(do handler) handler {
	return func(ctx context.Context, b activeFault, imp *impact) error {
		if s.probe == nil || !b.alone || !s.judging.TryLock() {
			return do(ctx, b, imp)
		}
		release := sync.OnceFunc(s.judging.Unlock)
		defer release()
		planned := time.Now()
		if b.Kind.HitsControllers() { // the clients may still be starting, and their coordinators' topics need a controller
			starting, cancel := context.WithTimeout(ctx, serviceMax)
			_ = s.awaitWork(starting, 0) // if one never works, the judgement says so
			cancel()
		}
		due := s.dueWithout(ctx, b.node.ID)
		b.end = b.end.Add(time.Since(planned)) // it keeps its length
		if len(due) == 0 {
			release()
			return do(ctx, b, imp)
		}
		b.awaitService = func() {
			defer release()
			if s.isController(b.node) { // until the brokers' leases end, they serve in any case
				sleepUntil(ctx, time.Now().Add(leaseMax))
			}
			began, since := time.Now(), history.Now()
			within, cancel := context.WithTimeout(ctx, serviceMax)
			defer cancel()
			err := s.probe.Serve(within, due)
			if err == nil && b.Kind.HitsControllers() {
				err = s.awaitWork(within, since)
			}
			imp.service = service{len(due), time.Since(began), err}
		}
		return do(ctx, b, imp)
	}
}

// dueWithout returns the probe's partitions that have to be served without a node, or none unless the cluster is whole. It has each
// node lead some of them. The caller holds judging.
func (s *injector) dueWithout(ctx context.Context, victim int) (due []load.Place) {
	// A node with damaged files is not well, since it may not have noticed all damage yet.
	if s.active.Load() > 1 || s.damagedNode != 0 && s.damagedNode != victim {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, preparedMax)
	defer cancel()
	recovering, cancel := context.WithTimeout(ctx, inSyncMax)
	defer cancel()
	if s.admin.AwaitInSync(recovering) != nil || s.admin.AwaitMoved(ctx, probeSizes()) != nil || s.restoreVoters(ctx) != nil {
		return nil
	}
	_, _ = s.admin.ElectPreferred(ctx, probeSizes()) // if it fails, the victim may have nothing to hand over
	all, _ := s.admin.Partitions(ctx)                // none if it fails
	for _, p := range all {
		well := slices.DeleteFunc(slices.Clone(p.ISR), func(n int) bool { return n == victim })
		if load.ProbeTopics()[p.Topic] > 0 && 2*len(well) > len(p.Nodes) {
			due = append(due, load.Place{Topic: p.Topic, Partition: p.Number})
		}
	}
	return due
}

// writeUnreplicated has the probe write with acks=1 until stop is called, if there is only planned work meanwhile.
func (s *injector) writeUnreplicated(ctx context.Context, planned bool) (stop func() error) {
	if s.probe == nil || !planned {
		return func() error { return nil }
	}
	return s.probe.StartUnreplicated(ctx)
}

// checkService reports the faults that have kept clients waiting. After harmless work it waits for all findings of health to end,
// before any command could help.
func (s *injector) checkService(ctx context.Context, res *result) {
	for _, b := range res.impacts {
		if b.service.err != nil {
			res.problem("unavailable for %s during %s of node %d: %v", serviceMax, b.fault.Kind, b.victim, b.service.err)
		}
	}
	if !s.harmless {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, recoveryTimeout)
	defer cancel()
	if err := s.admin.AwaitNoFindings(ctx); err != nil {
		res.problem("%s after harmless work: %v", recoveryTimeout, err)
	}
}

// checkProbed checks that the probe's topics have all that was acknowledged.
func (s *injector) checkProbed(ctx context.Context, res *result) {
	if s.probe == nil {
		return
	}
	var err error
	if res.probed, err = s.probe.Verify(ctx); err != nil {
		res.problem("the probe: %v", err)
	}
}
