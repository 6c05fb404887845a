package sim

import (
	"slices"
	"strconv"
	"time"
)

// seat is an instance of the application. One member after another runs in it.
type seat struct {
	c        *cluster
	name     string
	instance *string // nil: its members are not static
	topics   []string
	// classic says which protocol its next member speaks, in a group of consumers.
	classic bool
	member  *member // the newest; nil: the application does without the seat
	starts  int
	// reasons counts what a classic member has to join again for, and served is how many of them a
	// rebalance has seen. A static member inherits the difference.
	reasons, served int
}

func (c *cluster) beginGroup() {
	g := c.plan.group
	if g == nil {
		return
	}
	c.checkers.Owners, c.checkers.Deliveries = newOwnersHold(), newDeliveriesHold()
	if g.kind != shareGroup {
		c.resizeInput(fixedInput, 2+c.w.rng.IntN(5))
		c.resizeInput(growingInput, 1+c.w.rng.IntN(3))
		if c.w.chance(0.3) {
			// No member comes or goes so late, so the coordinator has to notice this by itself.
			c.w.after(c.plan.faultsEnd+recoveryMax/3-c.w.now, c.changeInputs)
		}
	}
	classic := c.w.chance(0.5)
	for i := range g.seats {
		s := &seat{c: c, name: idOf(i), classic: g.migrates && classic}
		if c.w.chance(g.static) {
			s.instance = &s.name
		}
		c.seats = append(c.seats, s)
		s.subscribe()
		c.w.after(c.w.skewed(0, 2*time.Second), s.start)
	}
	c.disturbGroup()
}

// subscribe chooses the seat's topics.
func (s *seat) subscribe() {
	c := s.c
	switch c.plan.group.kind {
	case streamsGroup:
		s.topics = []string{fixedInput, growingInput}
		return
	case shareGroup:
		s.topics = c.topics[:c.plan.partitions]
	case consumerGroup:
		s.topics = []string{fixedInput, growingInput, passingInput}
	}
	// The first seat reads everything, so every partition has to get an owner.
	if s != c.seats[0] && len(s.topics) > 1 && c.w.chance(0.4) {
		i := c.w.rng.IntN(len(s.topics))
		s.topics = slices.Delete(slices.Clone(s.topics), i, i+1)
	}
}

func (s *seat) start() {
	s.starts++
	s.member = newMember(s, s.name+strconv.Itoa(s.starts))
	s.member.run()
}

// vacated starts the next member, within the session of the last or after it. Now and then there is
// no next: then only the coordinator's timer frees the partitions.
func (s *seat) vacated() {
	c := s.c
	s.member = nil
	if s == c.seats[0] || !c.w.chance(0.1) {
		c.w.after(c.w.skewed(0, 2*c.plan.group.session), s.start)
	}
}

// disturbGroup has something happen to the group again and again, until the faults end.
func (c *cluster) disturbGroup() {
	every := c.plan.group.every
	c.w.after(c.w.between(every/5, every*2), func() {
		if c.healing {
			return
		}
		if s := pick(c.w.rng, c.seats...); s.member != nil && !s.member.leaving {
			if c.plan.calm || c.w.chance(0.5) {
				s.operate()
			} else {
				s.strike()
			}
		}
		c.disturbGroup()
	})
}

// operate does what people do to an application that is well.
func (s *seat) operate() {
	c, g := s.c, s.c.plan.group
	switch n := c.w.rng.IntN(6); {
	case n == 0 && g.kind != shareGroup:
		c.changeInputs()
	case n == 1 && g.kind != streamsGroup:
		s.subscribe()
		s.reasons++
		s.member.note("subscribes to %v", s.topics)
	case n == 2 && g.migrates:
		c.migrate(!s.classic)
	case n == 3 && g.migrates:
		s.classic = !s.classic
		s.member.leaving = true
	default:
		s.member.leaving = true
	}
}

// migrate restarts the members one by one, with one protocol for all.
func (c *cluster) migrate(classic bool) {
	for _, s := range c.seats {
		if m := s.member; m != nil && s.classic != classic {
			c.w.after(c.w.between(0, time.Second), func() { m.leaving = true })
		}
		s.classic = classic
	}
}

// strike has something go wrong with the seat's member.
func (s *seat) strike() {
	w, g, m := s.c.w, s.c.plan.group, s.member
	switch w.rng.IntN(5) {
	case 0:
		m.end("dies")
	case 1:
		m.note("is overtaken")
		s.start()
	case 2:
		m.note("is stuck in its work")
		m.busyUntil = w.now + w.between(0, 3*g.rebalance)
	default:
		m.hang(w.between(0, 3*g.session))
	}
}
