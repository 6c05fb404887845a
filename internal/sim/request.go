package sim

import "time"

// requestPlan is what happens to requests for coordinators.
type requestPlan struct {
	// patience is how long a client waits for an answer before it asks again.
	patience time.Duration
	// Probabilities of a request that takes seconds: a client's, and a node's of which the first
	// copy has arrived in time.
	delayed, copied float64
}

// request has a node's process answer something, this one or another's. done is called once:
// with ok false where no answer has come in time.
func request[A any](p *process, to int, within time.Duration, serve func(dst *process, answer func(A)), done func(answer A, ok bool)) {
	over := false
	end := func(a A, ok bool) {
		if !over {
			over = true
			done(a, ok)
		}
	}
	from := p.node.index
	send := func(dst *process) {
		serve(dst, func(a A) {
			var takes time.Duration
			if !p.c.healing && p.w.chance(p.c.plan.requests.delayed) {
				takes = p.w.between(0, within)
			}
			p.w.schedule(takes, dst, func() {
				dst.sendTo(from, func(now *process) {
					if now == p {
						end(a, true)
					}
				})
			})
		})
	}
	p.sendTo(to, send)
	if !p.c.healing && p.w.chance(p.c.plan.requests.copied) {
		// Of a connection that broke: what was under way arrives, soon or late, beside what was sent again.
		takes := p.w.skewed(0, 3*time.Second)
		if p.w.chance(0.5) {
			takes = p.c.net.latency()
		}
		p.w.after(takes, func() { p.c.nodes[to].deliver(send) })
	}
	p.w.schedule(within, p, func() {
		var none A
		end(none, false)
	})
}
