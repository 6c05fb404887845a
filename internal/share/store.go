package share

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator/sharestate"
	"github.com/chronik/chronik/internal/partition"
	"github.com/chronik/chronik/internal/share/inflight"
	"github.com/chronik/chronik/internal/wire"
)

const (
	// storeWaitMax bounds one attempt to read or write state, and a request's wait for it. It is
	// the default of Kafka's share.coordinator.write.timeout.ms.
	storeWaitMax = 5 * time.Second
	// writeBatchesMax ends a write, which is one append. Further queues go into the next one.
	writeBatchesMax = 8192
)

// errReplaced ends a queue in whose place a fetch may load another.
var errReplaced = fmt.Errorf("the share partition is loaded anew: %w", partition.ErrNotLeader)

// store is a round of the worker that reads and writes the group's state.
func (g *group) store(due []*queue) bool {
	var (
		loading, changed []*queue
		writes           []inflight.Write
		batches          int
	)
	g.mu.Lock()
	now := time.Now()
	for _, q := range due {
		switch {
		case q.dropped != nil:
		case batches >= writeBatchesMax:
			g.storing.addLocked(q)
		case q.window == nil:
			loading = append(loading, q)
			batches++
		default:
			if w, ok := q.window.Unwritten(now); ok {
				changed, writes = append(changed, q), append(writes, w)
				batches += 1 + len(w.State.Batches)
			}
		}
	}
	g.mu.Unlock()
	written := len(changed) == 0 || g.write(changed, writes)
	return (len(loading) == 0 || g.load(loading)) && written
}

func (g *group) write(queues []*queue, writes []inflight.Write) bool {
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
	for i, q := range queues {
		if err := results[i].Err; err != nil {
			ok = q.refusedLocked(err) && ok
			continue
		}
		q.changeLocked(func(w *inflight.Window) {
			if w.Written(writes[i]); len(w.Letters()) > 0 {
				g.mailing.addLocked(q)
			}
		})
	}
	g.manager.count(func(s *Stats) {
		if s.Writes++; !ok {
			s.WriteFailures++
		}
	})
	g.progressedLocked()
	return ok
}

func (g *group) load(queues []*queue) bool {
	var (
		asking []*queue
		asked  []sharestate.State
	)
	for _, q := range queues {
		ends, err := epochEnds(q.log, q.epoch)
		if err != nil {
			g.mu.Lock()
			q.dropLocked(err)
			g.unlock()
			continue
		}
		asking, asked = append(asking, q), append(asked, sharestate.State{Key: q.key, LeaderEpoch: q.epoch, Ends: ends})
	}
	ctx, cancel := context.WithTimeout(g.manager.ctx, storeWaitMax)
	defer cancel()
	ok := true
	for i, result := range g.manager.options.States.Read(ctx, g.id, asked) {
		if result.Err == nil {
			asking[i].serve(result.State)
			continue
		}
		g.mu.Lock()
		ok = asking[i].refusedLocked(result.Err) && ok
		g.unlock()
	}
	return ok
}

// serve ends the loading. Fetches wait on for the first write, which stores the start.
func (q *queue) serve(stored sharestate.State) {
	g := q.group
	g.mu.Lock()
	reset := g.valuesLocked().Reset
	g.mu.Unlock()
	var err error
	start := stored.Start
	if start == sharestate.NoStart {
		start, err = initialOffset(q.log, q.epoch, reset)
	}
	g.mu.Lock()
	defer g.unlock()
	if err != nil {
		q.dropLocked(err)
		return
	}
	stored.LeaderEpoch = q.epoch
	q.window = inflight.New(time.Now(), stored, start, g.rulesLocked())
	g.storing.addLocked(q)
}

// refusedLocked handles the error of a read or write, and reports whether it is final.
func (q *queue) refusedLocked(err *kerr.Error) (final bool) {
	switch err {
	case kerr.FencedStateEpoch:
		q.dropLocked(errReplaced)
	case kerr.FencedLeaderEpoch:
		q.dropLocked(partition.ErrNotLeader)
	case kerr.UnknownTopicOrPartition:
		q.dropLocked(wire.Errorf(err, "the partition is not assigned in the share group yet"))
	case kerr.InvalidRequest:
		q.group.manager.options.Logger.Error("The state of a share partition was refused: its unfinished records will be delivered again",
			"group", q.group.id, "partition", q.log.Name())
		q.dropLocked(wire.Errorf(kerr.UnknownServerError, "the state of the share partition cannot be stored"))
	default:
		q.retryLocked(&q.group.storing)
		return false
	}
	return true
}
