package sim

import (
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

// consumer reads a partition from its start, from leaders and followers, and passes every batch to the checkers.
type consumer struct {
	c         *cluster
	partition int
	offset    model.Offset
	until     time.Duration
	from      int // the replica it reads from
}

func (r *consumer) begin() {
	r.from = r.c.w.rng.IntN(len(r.c.nodes))
	r.poll()
}

func (r *consumer) poll() {
	w := r.c.w
	if w.now >= r.until {
		return
	}
	pause := w.between(r.c.pollInterval(), r.c.pollInterval()*6)
	if r.c.healing {
		pause = r.c.pollInterval() / 4
	}
	w.after(pause, r.poll)
	if w.chance(0.1) {
		r.from = w.rng.IntN(len(r.c.nodes))
	}
	if w.chance(0.02) && w.now < r.c.plan.faultsEnd {
		r.offset = 0
	}
	w.after(r.c.net.latency(), func() {
		r.c.nodes[r.from].deliver(func(p *process) {
			batches, ok := p.fetch(r.partition, r.offset)
			if !ok {
				r.from = r.c.leaderKnownTo(w.rng.IntN(len(r.c.nodes)), r.partition)
				return
			}
			k := r.c.checkers
			r.offset = max(r.offset, p.replicas[r.partition].log.start)
			for _, b := range batches {
				if !k.partitions[r.partition].Reads.check(k, p.node.index, r.partition, b) {
					return
				}
				r.offset = b.NextOffset()
			}
		})
	})
}

// pollInterval is how often clients wake up.
func (c *cluster) pollInterval() time.Duration { return min(c.plan.pace, 400*time.Millisecond) }
