package sim

import "time"

// network carries messages between nodes, and between clients and nodes. Datagrams (Raft messages, controller requests
// and responses) can each be lost, duplicated and reordered. Streams (replication) keep their order until they break;
// messages in flight may then still arrive, even after the next stream has opened.
type network struct {
	w     *world
	c     *cluster
	delay struct{ min, max time.Duration }
	// Probabilities per message: loss, duplication, a broken stream, and arrival although its stream broke.
	loss, double, breaks, stale float64
	copies                      float64 // probability that an ISR proposal arrives again, seconds later
	// blocked[from][to]: nothing gets through that way.
	blocked [][]bool
	// noController[node]: it neither sends nor gets messages of the metadata quorum or of the controller.
	noController []bool
	// late is the probability that a datagram takes up to 3 s. lag is the extra delay of Raft messages, by receiver.
	late    float64
	lag     []time.Duration
	streams [][]stream // by follower and leader
}

// stream is a follower's connection to a leader, in both directions.
type stream struct {
	number  uint64
	open    bool
	opening bool
	// arrival is when the last message of each direction arrives. Later ones do not overtake it.
	arrival [2]time.Duration
}

func newNetwork(c *cluster, nodes int) *network {
	n := &network{w: c.w, c: c, lag: make([]time.Duration, nodes), blocked: make([][]bool, nodes), streams: make([][]stream, nodes)}
	n.noController = make([]bool, nodes)
	for i := range nodes {
		n.blocked[i] = make([]bool, nodes)
		n.streams[i] = make([]stream, nodes)
	}
	return n
}

func (n *network) latency() time.Duration { return n.w.skewed(n.delay.min, n.delay.max) }

// raftMessage sends a datagram of the metadata quorum, which is subject to the receiver's lag.
func (n *network) raftMessage(from, to int, do func(*process)) {
	if n.carriesControl(from, to) {
		n.send(from, to, n.lag[to], do)
	}
}

// carriesControl reports whether messages of the metadata quorum and of the controller may pass between two nodes.
func (n *network) carriesControl(from, to int) bool {
	return !n.noController[from] && !n.noController[to]
}

// datagram runs do on whichever process the node has when the message arrives.
func (n *network) datagram(from, to int, do func(*process)) { n.send(from, to, 0, do) }

func (n *network) send(from, to int, lag time.Duration, do func(*process)) {
	copies := 1
	switch {
	case n.blocked[from][to], n.w.chance(n.loss):
		n.c.stats.LostMessages++
		return
	case n.w.chance(n.double):
		copies = 2
	}
	for range copies {
		latency := n.latency() + lag
		if n.w.chance(n.late) {
			latency += n.w.between(0, 3*time.Second)
		}
		n.w.after(latency, func() { n.c.nodes[to].deliver(do) })
	}
}

// onStream sends along the stream of a follower to a leader, in one direction.
func (n *network) onStream(follower, leader int, toLeader bool, do func(*process)) {
	s := &n.streams[follower][leader]
	from, to, way := leader, follower, 0
	if toLeader {
		from, to, way = follower, leader, 1
	}
	if !s.open {
		if toLeader {
			n.reopen(follower, leader)
		}
		return
	}
	if n.blocked[from][to] || n.w.chance(n.loss) || n.w.chance(n.breaks) {
		n.breakStream(follower, leader)
		if n.w.chance(n.stale) && !n.blocked[from][to] {
			n.w.after(n.w.between(0, 2*time.Second), func() { n.c.nodes[to].deliver(do) })
		}
		return
	}
	at := max(n.w.now+n.latency(), s.arrival[way])
	s.arrival[way] = at
	number := s.number
	n.w.after(at-n.w.now, func() {
		// Messages that were under way when the stream broke sometimes arrive.
		if s.number == number && s.open || n.w.chance(n.stale) {
			n.c.nodes[to].deliver(do)
		}
	})
}

// breakStream ends a stream. The leader notices at once. The follower notices after a while, and opens another.
func (n *network) breakStream(follower, leader int) {
	s := &n.streams[follower][leader]
	if !s.open {
		return
	}
	s.open = false
	n.c.stats.BrokenStreams++
	n.w.after(0, func() { n.c.nodes[leader].deliver(func(p *process) { p.streamEnded(follower) }) })
	n.reopen(follower, leader)
}

// breakAll ends all streams of a node whose process has died.
func (n *network) breakAll(node int) {
	for other := range n.streams {
		n.breakStream(node, other)
		n.breakStream(other, node)
	}
}

// reopen tries until the follower's process has a stream again.
func (n *network) reopen(follower, leader int) {
	s := &n.streams[follower][leader]
	if s.opening {
		return
	}
	s.opening = true
	n.w.after(n.w.skewed(2*time.Millisecond, 400*time.Millisecond), func() {
		s.opening = false
		f, l := n.c.nodes[follower], n.c.nodes[leader]
		if f.process == nil {
			return // the next process opens its own
		}
		if l.process == nil || l.paused || f.paused || n.blocked[follower][leader] || n.blocked[leader][follower] {
			n.reopen(follower, leader)
			return
		}
		s.number++
		s.open = true
		s.arrival = [2]time.Duration{n.w.now, n.w.now}
		f.deliver(func(p *process) { p.streamOpened(leader) })
	})
}
