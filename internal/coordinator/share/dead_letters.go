package share

import (
	"context"
	"errors"
	"time"

	"github.com/chronik/chronik/internal/coordinator/share/deadletter"
	"github.com/chronik/chronik/internal/coordinator/share/inflight"
)

// deadLetterWaitMax bounds one attempt to write dead letters. The next attempt sees new settings, but may write duplicates.
const deadLetterWaitMax = 30 * time.Second

// rejectionLogInterval is how often a group logs that its dead-letter topic rejects records.
const rejectionLogInterval = time.Minute

// writeDeadLetters is one round of the worker that writes the group's dead letters. It returns false if it must be retried.
func (g *group) writeDeadLetters(due []*sharePartition) bool {
	var (
		all     []deadletter.Letter
		records int64
	)
	letters := make([][]inflight.Letter, len(due))
	g.mu.Lock()
	to := g.valuesLocked().DeadLetter
	for i, sp := range due {
		if sp.servingLocked() {
			letters[i] = sp.window.Letters()
		}
		for _, l := range letters[i] {
			all = append(all, deadletter.Letter{
				Group: g.id, Source: sp.log.Name(), First: l.First, Last: l.Last, Deliveries: l.Deliveries, Rejected: l.Rejected,
			})
			records += int64(l.Last - l.First + 1)
		}
	}
	g.mu.Unlock()
	if len(all) == 0 {
		return true
	}

	err := deadletter.ErrRefused // the group no longer has a dead-letter topic
	if to.Topic != "" {
		ctx, cancel := context.WithTimeout(g.manager.ctx, deadLetterWaitMax)
		defer cancel()
		err = g.manager.options.DeadLetters.Write(ctx, to, all)
	}

	g.mu.Lock()
	defer g.unlock()
	switch {
	case err == nil:
		g.manager.count(func(s *Stats) { s.DeadLetters += records })
	case errors.Is(err, deadletter.ErrRefused): // as in Kafka, that does not block the partition
		g.manager.count(func(s *Stats) { s.DeadLettersDropped += records })
		if time.Since(g.rejectionLogged) >= rejectionLogInterval {
			g.rejectionLogged = time.Now()
			g.manager.options.Logger.Error("Archived records without writing them to the dead-letter topic",
				"group", g.id, "topic", to.Topic, "records", records, "error", err)
		}
	default:
		if errors.Is(err, deadletter.ErrPolicy) && time.Since(g.rejectionLogged) >= rejectionLogInterval {
			g.rejectionLogged = time.Now()
			g.manager.options.Logger.Warn("Records wait for their dead-letter topic", "group", g.id, "topic", to.Topic, "error", err)
		}
		for _, sp := range due {
			sp.retryLocked(&g.deadLettering)
		}
		return false
	}
	for i, sp := range due {
		sp.changeLocked(func(w *inflight.Window) { w.Archive(letters[i]) })
	}
	return true
}
