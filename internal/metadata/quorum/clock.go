package quorum

import (
	"math/rand/v2"
	"time"
)

// clock delivers ticks to the machine. It batches ticks that would do nothing by themselves, since every wake-up costs
// an idle process CPU. Only the loop uses it.
//
// Ticks stay on a fixed grid of TickInterval. If they counted from the leader's last message, all nodes would start
// elections at the same moments. The grid's origin is random for the same reason: nodes may start at the same moment.
type clock struct {
	timer *time.Timer // nil while stopped
	began time.Time   // the origin of the grid
	ticks int         // how many to deliver when the timer fires
	since uint64      // the generation from Machine.TicksAhead when the timer was set
}

// due returns a channel that fires when ticks are to be delivered, or nil if the machine needs none.
func (c *clock) due(m *Machine) <-chan time.Time {
	ticks, since := m.TicksAhead()
	switch {
	case ticks == 0:
		c.stop()
		return nil
	case c.timer == nil || since != c.since:
		c.set(ticks, since)
	}
	return c.timer.C
}

// deliver delivers the ticks for which the timer fired, unless their generation is over, and sets the timer again.
func (c *clock) deliver(m *Machine) {
	ticks, since := m.TicksAhead()
	if since == c.since {
		for range c.ticks {
			m.Tick()
		}
		ticks, since = m.TicksAhead()
	}
	c.set(ticks, since)
}

func (c *clock) set(ticks int, since uint64) {
	c.ticks, c.since = ticks, since
	if c.began.IsZero() {
		c.began = time.Now().Add(-rand.N(TickInterval))
	}
	wait := time.Duration(ticks)*TickInterval - time.Since(c.began)%TickInterval
	if c.timer == nil {
		c.timer = time.NewTimer(wait)
	} else {
		c.timer.Reset(wait)
	}
}

func (c *clock) stop() {
	if c.timer != nil {
		c.timer.Stop()
		c.timer = nil
	}
}
