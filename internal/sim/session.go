package sim

import "time"

// session is a client's connection to a node: the process that has accepted it
// takes its requests in order, one at a time.
type session struct {
	connection
	c      *cluster
	node   *node
	run    *process
	number int64 // among those that the process has accepted
	queue  []func(taken func())
	busy   bool
}

// connect opens a connection. Where no process listens, nothing comes of what is sent by it.
func (c *cluster) connect(node int) *session {
	s := &session{c: c, node: c.nodes[node], run: c.nodes[node].process}
	if s.run != nil {
		s.run.connections++
		s.number = s.run.connections
	}
	return s
}

// ask sends a request. It tells the connection when the next one may be looked at, and answers
// once at most.
func ask[A any](s *session, serve func(dst *process, taken func(), answer func(A)), answered func(A)) {
	if w := s.c.w; !s.c.healing && w.chance(s.c.plan.requests.delayed) {
		s.arrival[0] = w.now + w.between(0, 3*s.c.plan.requests.patience)
	}
	if s.c.w.now < s.node.clientsFrom {
		s.arrival[0] = max(s.arrival[0], s.node.clientsFrom+s.c.retryPause())
	}
	s.c.net.carry(&s.connection, 0, func() {
		s.node.deliver(func(dst *process) {
			if dst != s.run {
				return
			}
			s.queue = append(s.queue, func(taken func()) {
				serve(dst, taken, func(a A) {
					s.c.net.carry(&s.connection, 1, func() { answered(a) })
				})
			})
			s.take()
		})
	})
}

// take has the process look at the next request.
func (s *session) take() {
	if s.busy || len(s.queue) == 0 || s.run.dead {
		return
	}
	next := s.queue[0]
	s.queue, s.busy = s.queue[1:], true
	next(func() {
		s.busy = false
		s.c.w.schedule(0, s.run, s.take)
	})
}

// leave ends the connection for the client. What is under way may still arrive.
func (s *session) leave() { s.abandoned = true }

// retryPause is how long a client waits before it asks again.
func (c *cluster) retryPause() time.Duration {
	return c.w.between(10*time.Millisecond, 80*time.Millisecond)
}
