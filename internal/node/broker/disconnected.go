package broker

import (
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

// suspectedFor is how long a node whose connection has ended is suspected to be dead. By then its partitions have
// new leaders, or it has turned out to be alive.
const suspectedFor = time.Second

// ControllerSilent implements api.Others.
func (b *clustered) ControllerSilent() bool { return b.member.ControllerSilent() }

// OutOfTouch implements api.Others. It is true if the controller has been silent for long, and another node that
// may be up could have newer metadata.
func (b *clustered) OutOfTouch() bool {
	if !b.member.OutOfTouch() {
		return false
	}
	image := b.quorum.Image()
	for other := range image.Brokers.All() {
		if other.ID != b.config.NodeID && !other.Fenced && !b.network.Refused(other.ID) {
			return b.stuck() || !b.outage.General(image)
		}
	}
	return false
}

// Suspected implements api.Others.
func (b *clustered) Suspected(node model.NodeID) bool {
	since, ok := b.disconnected.Load(node)
	return ok && time.Since(since.(time.Time)) <= suspectedFor
}

// suspect records that a node has just been found unreachable.
func (b *clustered) suspect(node model.NodeID) { b.disconnected.Store(node, time.Now()) }

// CheckPresence implements api.Others. An answer ends a suspicion from before the ping.
func (b *clustered) CheckPresence(node model.NodeID) {
	since, suspected := b.disconnected.Load(node)
	if b.pinger.Check(node) && suspected {
		b.disconnected.CompareAndDelete(node, since)
	}
}
