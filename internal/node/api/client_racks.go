package api

import (
	"slices"
	"time"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/node/server"
)

// clientRack returns the rack that a client has named, or else the one that client.rack.networks gives its address, or "".
func (h *Handler) clientRack(conn *server.ConnInfo, named string) string {
	if named != "" {
		return named
	}
	return h.RackNetworks.RackOf(conn.IP)
}

// preferredReplica returns an in-sync replica in the consumer's rack, if this node is the leader and in another rack
// (KIP-392, like Kafka's RackAwareReplicaSelector). The replica must have the consumer's offset: a consumer that a follower refuses
// comes back to the leader, and applies auto.offset.reset only if the leader refuses it too.
func (f *fetch) preferredReplica(t *fetchPartition) (model.NodeID, bool) {
	h := f.handler
	if !f.mayBeRedirected() || t.local.CheckLeader(model.LeaderEpoch(t.params.CurrentLeaderEpoch)) != nil {
		return 0, false
	}
	brokers := h.Image().Brokers
	there := func(node model.NodeID) bool {
		b := brokers.ByID(node)
		return b != nil && !b.Fenced && b.Rack == f.rack
	}
	if there(h.Node) {
		return 0, false
	}
	isr := t.local.State().ISR
	i := slices.IndexFunc(isr, func(node model.NodeID) bool {
		return there(node) && t.local.FollowerServes(node, model.Offset(t.params.FetchOffset))
	})
	if i < 0 {
		return 0, false
	}
	return isr[i], f.request.Rack != "" || fetchConnOf(f.req).redirects.allow(t.local, f.req.Received)
}

// mayBeRedirected reports whether leaders send a consumer like this one to followers.
func (f *fetch) mayBeRedirected() bool {
	return f.handler.RackAware && f.rack != "" && f.request.Version >= fetchSinceRack && (f.request.Rack != "" || !f.habits.staysAtLeader)
}

const (
	// redirectPeriod is how long a consumer that has named no rack is served by the leader after it has ignored its redirects.
	redirectPeriod = 10 * time.Second
	// redirectsMax is more than one, since librdkafka often fetches from the leader again before it follows, and drops what it gets.
	redirectsMax = 3
)

// redirects limits the redirects of a connection whose consumer has named no rack to redirectsMax for each partition and
// redirectPeriod. Such a consumer has not asked for them, and may be unable to follow. It would otherwise never get a record.
type redirects struct {
	since time.Time
	sent  map[*partition.Partition]int
}

// allow reports whether a partition's consumer may be redirected now, and counts on it.
func (r *redirects) allow(p *partition.Partition, now time.Time) bool {
	if now.Sub(r.since) >= redirectPeriod {
		r.since, r.sent = now, make(map[*partition.Partition]int)
	}
	r.sent[p]++
	return r.sent[p] <= redirectsMax
}
