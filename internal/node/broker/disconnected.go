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

func (b *clustered) cutOff() bool { return b.controller.CutOff() }

// OutOfTouch implements api.Others. A node is not isolated if no other broker may be up, since its clients have nowhere else to go.
func (b *clustered) OutOfTouch() bool { return b.member.OutOfTouch() && !b.member.Alone() }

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
