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

const (
	// storeWaitMax bounds one attempt to read or write state, and a request's wait for it. It is
	// the default of Kafka's share.coordinator.write.timeout.ms.
	storeWaitMax = 5 * time.Second
	// searchWaitMax bounds a round's wait for the object store, which holds up the group's other partitions. Clients ask
	// again for those that are left, and find what has been downloaded meanwhile.
	searchWaitMax = time.Second
	// writeBatchesMax bounds a write, which is one append. Further partitions go into the next one.
	writeBatchesMax = 8192
)

// errReplaced is the reason for dropping a share partition that a fetch may load again.
var errReplaced = fmt.Errorf("the share partition is being reloaded: %w", partition.ErrNotLeader)

// store is one round of the worker that reads and writes the group's state. It returns false if it must be retried.
func (g *group) store(due []*sharePartition) bool {
	var (
		loading, changed []*sharePartition
		writes           []inflight.Write
		batches          int
	)
	g.mu.Lock()
	now := time.Now()
	for _, sp := range due {
		switch {
		case sp.dropped != nil:
		case batches >= writeBatchesMax:
			g.storing.addLocked(sp)
		case sp.window == nil:
			loading = append(loading, sp)
			batches++
		default:
			if w, ok := sp.window.Unwritten(now); ok {
				changed, writes = append(changed, sp), append(writes, w)
				batches += 1 + len(w.State.Batches)
			}
		}
	}
	g.mu.Unlock()
	written := len(changed) == 0 || g.write(changed, writes)
	return (len(loading) == 0 || g.load(loading)) && written
}

// write stores the changes of partitions in one request. It returns false if it must be retried.
func (g *group) write(partitions []*sharePartition, writes []inflight.Write) bool {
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
			if len(w.Letters()) > 0 {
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

// load reads the stored state of partitions in one request. It returns false if it must be retried.
func (g *group) load(partitions []*sharePartition) bool {
	var (
		asking []*sharePartition
		asked  []sharestate.State
	)
	for _, sp := range partitions {
		ends, err := epochEnds(sp.log, sp.epoch)
		if err != nil {
			g.mu.Lock()
			sp.dropLocked(err)
			g.unlock()
			continue
		}
		asking, asked = append(asking, sp), append(asked, sharestate.State{Key: sp.key, LeaderEpoch: sp.epoch, Ends: ends})
	}
	ctx, cancel := context.WithTimeout(g.manager.ctx, storeWaitMax)
	defer cancel()
	results := g.manager.options.States.Read(ctx, g.id, asked)
	searching, stop := context.WithTimeout(g.manager.ctx, searchWaitMax)
	defer stop()
	ok := true
	for i, result := range results {
		if result.Err == nil {
			asking[i].finishLoad(searching, result.State)
			continue
		}
		g.mu.Lock()
		ok = asking[i].handleErrorLocked(result.Err) && ok
		g.unlock()
	}
	return ok
}

// finishLoad creates the window from the stored state. Fetches still wait for the first write, which stores the start
// offset.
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
	if err != nil {
		sp.dropLocked(err)
		return
	}
	stored.LeaderEpoch = sp.epoch
	sp.window = inflight.New(time.Now(), stored, start, g.rulesLocked())
	g.storing.addLocked(sp)
}

// handleErrorLocked handles the error of a read or write, and reports whether it is final.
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
