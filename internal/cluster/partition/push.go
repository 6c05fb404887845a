package partition

import (
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
)

// pushHeldBytesMax is how much a Push holds back. Beyond it a write more costs little, and followers should append
// while the leader does.
const pushHeldBytesMax = 256 << 10

// Push sends the batches of several appends to each follower in one write. Its owner must call Send after the last
// append, and before it waits for anything. The zero value is ready, and one goroutine at a time may use it.
type Push struct {
	set       *Set
	followers []model.NodeID
	bytes     int
}

func (p *Push) add(set *Set, followers []model.NodeID, bytes int) {
	p.set = set
	for _, node := range followers {
		if !slices.Contains(p.followers, node) {
			p.followers = append(p.followers, node)
		}
	}
	p.bytes += bytes
	if p.bytes >= pushHeldBytesMax {
		p.Send()
	}
}

// addOrSend is add, or sends at once if p is nil.
func (p *Push) addOrSend(set *Set, followers []model.NodeID, bytes int) {
	if p == nil {
		set.pushTo(followers)
		return
	}
	p.add(set, followers, bytes)
}

// Send sends what has been appended since the last call. It does not wait.
func (p *Push) Send() {
	if len(p.followers) > 0 {
		p.set.pushTo(p.followers)
	}
	p.followers, p.bytes = p.followers[:0], 0
}

// pushTo sends what is due to those of the replicas that are on other nodes.
func (h *host) pushTo(replicas []model.NodeID) {
	for _, node := range replicas {
		if node != h.node {
			h.options.Peers.PushToFollower(node)
		}
	}
}
