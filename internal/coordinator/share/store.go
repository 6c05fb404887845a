package share

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/coordinator/share/inflight"
	"github.com/chronik/chronik/internal/coordinator/sharestate"
	"github.com/chronik/chronik/internal/kafka/wire"
)

// This file loads and persists the delivery state of share partitions: which records are available, acknowledged or
// archived. In memory that state is an inflight.Window; package sharestate keeps the durable copy. A share partition
// that needs a read or a write is queued for the group's storing worker, which calls syncState.

const (
	// storeWaitMax is the timeout of one read or write of state, and limits how long a client's request waits for one.
	// It is the default of Kafka's share.coordinator.write.timeout.ms.
	storeWaitMax = 5 * time.Second
	// offsetLookupWaitMax limits how long loadState looks up initial offsets. A lookup may download from the object
	// store, and delays the group's other partitions. A partition whose lookup times out is loaded again by a later
	// fetch, which finds what has been downloaded meanwhile.
	offsetLookupWaitMax = time.Second
	// writeBatchesMax limits the size of a write, which is a single log append. Each partition counts as one, plus its
	// state batches (ranges of offsets with the same state). Further partitions wait for the next write.
	writeBatchesMax = 8192
)

// errReplaced marks a share partition that was dropped because it is unused, or its state is stale. A later fetch may
// load the state again.
var errReplaced = fmt.Errorf("the share partition is being reloaded: %w", partition.ErrNotLeader)

// syncState processes the queued share partitions: it writes the unsaved changes of those that are loaded, and loads
// the state of the others. It returns false if a read or write has failed and must be retried.
func (g *group) syncState(queued []*sharePartition) bool {
	var (
		loading, changed []*sharePartition
		writes           []inflight.Write
		batches          int
	)
	g.mu.Lock()
	now := time.Now()
	for _, sp := range queued {
		switch {
		case sp.dropped != nil: // no longer in use
		case batches >= writeBatchesMax: // left for the next round
			g.storing.addLocked(sp)
		case sp.window == nil: // not loaded yet
			loading = append(loading, sp)
			batches++
		default:
			if w, ok := sp.window.Unwritten(now); ok {
				changed = append(changed, sp)
				writes = append(writes, w)
				batches += 1 + len(w.State.Batches)
			}
		}
	}
	g.mu.Unlock()
	written := len(changed) == 0 || g.writeState(changed, writes)
	loaded := len(loading) == 0 || g.loadState(loading)
	return written && loaded
}

// writeState persists the changes of several partitions in one request; writes[i] belongs to partitions[i]. It returns
// false if the write must be retried for any partition.
func (g *group) writeState(partitions []*sharePartition, writes []inflight.Write) bool {
	updates := make([]sharestate.State, len(writes))
	for i := range writes {
		updates[i] = writes[i].State
	}
	ctx, cancel := context.WithTimeout(g.manager.ctx, storeWaitMax)
	defer cancel()
	results := g.manager.options.States.Write(ctx, g.id, updates)

	g.mu.Lock()
	defer g.unlock()
	ok := true
	for i, sp := range partitions {
		if err := results[i].Err; err != nil {
			ok = sp.handleErrorLocked(err) && ok
			continue
		}
		sp.changeLocked(func(w *inflight.Window) {
			w.Written(writes[i])
			if len(w.Letters()) > 0 { // records are waiting for the dead-letter topic
				g.deadLettering.addLocked(sp)
			}
		})
	}
	g.manager.count(func(s *Stats) {
		s.Writes++
		if !ok {
			s.WriteFailures++
		}
	})
	g.progressedLocked()
	return ok
}

// loadState reads the stored state of several partitions in one request. It returns false if the read must be retried
// for any partition.
func (g *group) loadState(partitions []*sharePartition) bool {
	var (
		loading  []*sharePartition
		requests []sharestate.State // requests[i] belongs to loading[i]
	)
	for _, sp := range partitions {
		ends, err := epochEnds(sp.log, sp.epoch)
		if err != nil {
			g.mu.Lock()
			sp.dropLocked(err)
			g.unlock()
			continue
		}
		loading = append(loading, sp)
		requests = append(requests, sharestate.State{Key: sp.key, LeaderEpoch: sp.epoch, Ends: ends})
	}
	ctx, cancel := context.WithTimeout(g.manager.ctx, storeWaitMax)
	defer cancel()
	results := g.manager.options.States.Read(ctx, g.id, requests)
	lookupCtx, cancelLookups := context.WithTimeout(g.manager.ctx, offsetLookupWaitMax)
	defer cancelLookups()
	ok := true
	for i, result := range results {
		if result.Err == nil {
			loading[i].finishLoad(lookupCtx, result.State)
			continue
		}
		g.mu.Lock()
		ok = loading[i].handleErrorLocked(result.Err) && ok
		g.unlock()
	}
	return ok
}

// finishLoad creates the partition's in-flight window from the stored state. If no start offset is stored,
// share.auto.offset.reset determines one. Fetches keep waiting until the first write has persisted the start offset.
func (sp *sharePartition) finishLoad(ctx context.Context, stored sharestate.State) {
	g := sp.group
	g.mu.Lock()
	reset := g.valuesLocked().Reset
	g.mu.Unlock()
	var err error
	start := stored.Start
	if start == sharestate.NoStart {
		start, err = initialOffset(ctx, sp.log, sp.epoch, reset)
	}
	g.mu.Lock()
	defer g.unlock()
	if err != nil || sp.dropped != nil {
		sp.dropLocked(err)
		return
	}
	stored.LeaderEpoch = sp.epoch
	sp.window = inflight.New(time.Now(), stored, start, g.rulesLocked())
	if idle := g.manager.takeIdle(sp); idle != nil {
		sp.window.ResumeWaits(time.Now(), idle)
	}
	g.storing.addLocked(sp)
}

// handleErrorLocked handles a failed read or write of the partition's state. For a permanent error it drops the share
// partition from memory and returns true. For any other error it arranges a retry and returns false.
func (sp *sharePartition) handleErrorLocked(err *kerr.Error) (final bool) {
	switch err {
	case kerr.FencedStateEpoch:
		sp.dropLocked(errReplaced)
	case kerr.FencedLeaderEpoch:
		sp.dropLocked(partition.ErrNotLeader)
	case kerr.UnknownTopicOrPartition:
		sp.dropLocked(wire.Errorf(err, "the partition is not assigned in the share group yet"))
	case kerr.InvalidRequest:
		sp.group.manager.options.Logger.Error("The state of a share partition was refused: its unfinished records will be delivered again",
			"group", sp.group.id, "partition", sp.log.Name())
		sp.dropLocked(wire.Errorf(kerr.UnknownServerError, "the state of the share partition cannot be stored"))
	default:
		sp.retryLocked(&sp.group.storing)
		return false
	}
	return true
}
