package partition

import (
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

const (
	// restartsMax is how often a follower's log end may go back, without then exceeding its earlier maximum, and
	// still count as progress. Starting over does that once.
	restartsMax = 2
	// triesMax is how often a follower must be sent batches without making progress before a throttle no longer
	// explains its delay. The first attempt may be lost with a connection.
	triesMax = 2
	// turnWaitMax is how long a leader may be without traffic to any follower out of sync, before
	// those that wait for their turn count as stalled. A throttle lets a batch pass every ten seconds.
	turnWaitMax = 30 * time.Second
)

// followerProgress tracks whether a follower that is up but outside the ISR makes progress. It is updated by the
// replica's events and needs no timer. It is only reported to operators, and decides nothing.
type followerProgress struct {
	node        model.NodeID
	brokerEpoch model.BrokerEpoch
	last        followerState
	// end is the last end that the follower has acknowledged, and best the highest.
	end, best model.Offset
	// restarts counts how often end has gone back since best last grew.
	restarts int
	// tries counts how often batches were sent since the last progress.
	tries int
	// since is the time of the last progress, or of one of the first tries after it.
	since time.Time
}

// followerState is what a leader knows of a follower at one moment.
type followerState struct {
	// known is set once the follower has said what it holds. The rest is zero until then.
	known bool
	// end is the follower's durable end, and start the leader's log start.
	end, start model.Offset
	// inFlight is set if it was sent batches that it has not acknowledged.
	inFlight bool
}

// observe takes the follower's state after an event. It reports whether batches have begun to
// flow, or have arrived.
func (c *followerProgress) observe(s followerState, now time.Time) (traffic bool) {
	sent := s.inFlight && !c.last.inFlight
	c.last = s
	if !s.known {
		return false
	}
	// Starting over at the leader's start may raise the end, though nothing was copied.
	copied := s.end > max(c.end, s.start)
	switch {
	case s.end < c.end:
		c.restarts++
	case copied && s.end > c.best:
		c.restarts = 0
	}
	c.end, c.best = s.end, max(c.best, s.end)
	if copied && c.restarts <= restartsMax {
		c.since, c.tries = now, 0
	}
	if sent {
		c.tries++
		if c.tries <= triesMax && c.restarts <= restartsMax {
			c.since = now
		}
	}
	return copied || sent
}

// awaitsTurn reports whether the delay is the leader's: it has batches for the follower, and a
// throttle or other partitions have kept it from sending them.
func (c *followerProgress) awaitsTurn(leaderEnd model.Offset) bool {
	return c.last.known && !c.last.inFlight && c.end < leaderEnd && c.tries < triesMax
}

// catchUps has the progress of the followers that are up and out of sync, if this node leads. Partition.mu guards it.
type catchUps struct {
	p         *Partition
	followers []followerProgress
}

// trackCatchUpsLocked keeps a followerProgress for each follower that should join the ISR, after a
// change of the metadata. A new leader epoch, and a follower's new run, begin a new record.
func (u *catchUps) trackCatchUpsLocked(newEpoch bool, now time.Time) {
	before := u.followers
	u.followers = nil
	if _, leads := u.p.mu.replica.Leads(); !leads {
		return
	}
	for _, m := range u.p.mu.replica.View().Members {
		if m.Node == u.p.set.node || m.Down || m.Removing || m.InSync && !m.Lost {
			continue
		}
		c := followerProgress{node: m.Node, brokerEpoch: m.BrokerEpoch, since: now}
		i := slices.IndexFunc(before, func(b followerProgress) bool { return b.node == c.node && b.brokerEpoch == c.brokerEpoch })
		if i >= 0 && !newEpoch {
			c = before[i]
		}
		u.followers = append(u.followers, c)
		u.observeCatchUpLocked(m.Node)
	}
}

// observeCatchUpLocked is called after a message from or to a follower. It does nothing for one in sync.
func (u *catchUps) observeCatchUpLocked(follower model.NodeID) {
	c := u.catchUpLocked(follower)
	if c == nil {
		return
	}
	now := time.Now()
	var s followerState
	if end, _, known := u.p.mu.replica.Known(follower, now); known {
		s = followerState{known: true, end: end, start: u.p.log().StartOffset(), inFlight: u.p.mu.replica.Unacknowledged(follower) > 0}
	}
	traffic := c.observe(s, now)
	if traffic {
		u.p.set.catchUpTraffic.Store(now.UnixNano())
	}
}

func (u *catchUps) catchUpLocked(follower model.NodeID) *followerProgress {
	for i := range u.followers {
		if c := &u.followers[i]; c.node == follower {
			return c
		}
	}
	return nil
}

// stalledSinceLocked returns since when a follower that is up and out of sync has made no progress,
// if that is replica.lag.time.max.ms or longer. Otherwise it returns the zero time.
func (u *catchUps) stalledSinceLocked(follower model.NodeID, now time.Time) time.Time {
	c := u.catchUpLocked(follower)
	if c == nil || now.Sub(c.since) < u.p.set.options.LagMax {
		return time.Time{}
	}
	if c.awaitsTurn(u.p.log().EndOffset()) && now.Sub(time.Unix(0, u.p.set.catchUpTraffic.Load())) < turnWaitMax {
		return time.Time{}
	}
	return c.since
}
