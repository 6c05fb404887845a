package membership

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/cluster/peer"
	"github.com/chronik/chronik/internal/kafka/model"
)

// pingTimeout bounds the wait for a ping. It allows for a node in another region. A node that does
// not answer may be paused, which the session timeout deals with.
const pingTimeout = 100 * time.Millisecond

// Pinger checks whether nodes are alive. The connections of a killed process end one after another, so a client
// may lose its connection and ask another node for the new leader before that node has noticed anything. A write
// to the dead process fails at once, so a ping finds out.
type Pinger struct {
	network Network
	missed  func(model.NodeID)

	mu struct {
		sync.Mutex
		asked map[model.NodeID]*pingRound // pings in flight
	}
}

// pingRound is a ping in flight and the one queued after it. A new caller cannot use the ping in flight: its
// response may be older than the failure that the caller has seen.
type pingRound struct {
	next *pingResult // nil: nobody waits for another ping
}

type pingResult struct {
	done     chan struct{}
	answered bool // read after done
}

// NewPinger returns a Pinger that calls missed with each node that cannot be reached.
func NewPinger(n Network, missed func(model.NodeID)) *Pinger {
	p := &Pinger{network: n, missed: missed}
	p.mu.asked = make(map[model.NodeID]*pingRound)
	return p
}

// Check returns when a ping that was sent after the call has been answered, has failed or has timed out.
// It reports whether there was an answer. Concurrent callers share a ping.
func (p *Pinger) Check(node model.NodeID) bool {
	result := p.join(node)
	<-result.done
	return result.answered
}

func (p *Pinger) join(node model.NodeID) *pingResult {
	p.mu.Lock()
	defer p.mu.Unlock()
	r := p.mu.asked[node]
	if r == nil {
		r = &pingRound{}
		p.mu.asked[node] = r
		first := &pingResult{done: make(chan struct{})}
		go p.pingLoop(node, r, first) // ends within pingTimeout unless others join
		return first
	}
	if r.next == nil {
		r.next = &pingResult{done: make(chan struct{})}
	}
	return r.next
}

func (p *Pinger) pingLoop(node model.NodeID, r *pingRound, result *pingResult) {
	for result != nil {
		result.answered = p.ping(node)
		p.mu.Lock()
		close(result.done)
		result, r.next = r.next, nil
		if result == nil {
			delete(p.mu.asked, node)
		}
		p.mu.Unlock()
	}
}

func (p *Pinger) ping(node model.NodeID) (answered bool) {
	ctx, cancel := context.WithTimeout(context.Background(), pingTimeout)
	defer cancel()
	_, err := p.network.Request(ctx, node, KindPing, nil)
	_, remote := errors.AsType[*peer.RemoteError](err) // from a release that does not know pings
	answered = err == nil || remote
	if !answered && ctx.Err() == nil {
		p.missed(node)
	}
	return answered
}
