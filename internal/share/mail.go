package share

import (
	"context"
	"errors"
	"time"

	"github.com/chronik/chronik/internal/share/deadletter"
	"github.com/chronik/chronik/internal/share/inflight"
)

// mailWaitMax bounds one attempt to write dead letters. The next attempt sees new settings, but may
// write a letter twice.
const mailWaitMax = 30 * time.Second

// complaintEvery is how often a group logs that its dead letters are refused.
const complaintEvery = time.Minute

// mail is a round of the worker that writes the group's dead letters.
func (g *group) mail(due []*queue) bool {
	var (
		all     []deadletter.Letter
		records int64
	)
	letters := make([][]inflight.Letter, len(due))
	g.mu.Lock()
	to := g.valuesLocked().DeadLetter
	for i, q := range due {
		if q.servingLocked() {
			letters[i] = q.window.Letters()
		}
		for _, l := range letters[i] {
			all = append(all, deadletter.Letter{Group: g.id, Source: q.log.Name(), First: l.First, Last: l.Last, Deliveries: l.Deliveries, Rejected: l.Rejected})
			records += int64(l.Last - l.First + 1)
		}
	}
	g.mu.Unlock()
	if len(all) == 0 {
		return true
	}

	err := deadletter.ErrRefused // the group has no such topic any more
	if to.Topic != "" {
		ctx, cancel := context.WithTimeout(g.manager.ctx, mailWaitMax)
		defer cancel()
		err = g.manager.options.DeadLetters.Write(ctx, to, all)
	}

	g.mu.Lock()
	defer g.unlock()
	switch {
	case err == nil:
		g.manager.count(func(s *Stats) { s.DeadLetters += records })
	case errors.Is(err, deadletter.ErrRefused): // as in Kafka, that does not stop the queue
		g.manager.count(func(s *Stats) { s.DeadLettersDropped += records })
		if time.Since(g.complained) >= complaintEvery {
			g.complained = time.Now()
			g.manager.options.Logger.Error("Archived records without dead letters", "group", g.id, "topic", to.Topic, "records", records, "error", err)
		}
	default:
		for _, q := range due {
			q.retryLocked(&g.mailing)
		}
		return false
	}
	for i, q := range due {
		q.changeLocked(func(w *inflight.Window) { w.Archive(letters[i]) })
	}
	return true
}
