package controller

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// replicaLimit refuses replicas that a node cannot hold (ADR 44). A node has a pool of twice its max.replicas.per.user. A topic counts
// for the user who created it, and each user may have half of what the others leave free.
//
// A soft-deleted topic takes disk space and inodes, but no memory. So the same rule holds once more for live and soft-deleted replicas
// together, with a pool that is twice as large.
//
// Only additions are checked: what a node has stays, whatever its limit is.
type replicaLimit struct {
	nodes  map[model.NodeID]int // positions in the slices
	limits []int                // max.replicas.per.user; 0 if unknown
	all    []replicaCount
	users  map[string][]replicaCount
}

// replicaCount counts replicas on a node. stored includes live.
type replicaCount struct{ live, stored int }

// newReplicaLimit counts an image's replicas. A broker that has registered without a limit counts as having that of the controller.
func newReplicaLimit(image *meta.Image, env Env) *replicaLimit {
	r := &replicaLimit{nodes: make(map[model.NodeID]int), users: make(map[string][]replicaCount)}
	for i, b := range image.Brokers.Sorted() {
		r.nodes[b.ID], r.limits = i, append(r.limits, int(cmp.Or(b.UserReplicasMax, env.UserReplicasMax)))
	}
	r.all = make([]replicaCount, len(r.limits))
	for t := range image.Topics.All() {
		r.add(t.Creator, t.Partitions, replicaCount{live: 1, stored: 1})
	}
	for t := range image.SoftDeleted.All() {
		r.add(t.Creator, t.Partitions, replicaCount{stored: 1})
	}
	return r
}

func (r *replicaLimit) of(user string) []replicaCount {
	if r.users[user] == nil {
		r.users[user] = make([]replicaCount, len(r.limits))
	}
	return r.users[user]
}

// add counts each replica of some partitions with a weight.
func (r *replicaLimit) add(user string, partitions []meta.Partition, each replicaCount) {
	own := r.of(user)
	for i := range partitions {
		for _, n := range partitions[i].Replicas {
			if at, ok := r.nodes[n]; ok {
				r.all[at].live, r.all[at].stored = r.all[at].live+each.live, r.all[at].stored+each.stored
				own[at].live, own[at].stored = own[at].live+each.live, own[at].stored+each.stored
			}
		}
	}
}

// free returns how many more replicas a user may have on a node, or with wholePool how many fit there. It may be negative.
func (r *replicaLimit) free(node model.NodeID, user string, wholePool bool) replicaCount {
	at, ok := r.nodes[node]
	if !ok || r.limits[at] == 0 {
		return replicaCount{math.MaxInt32, math.MaxInt32}
	}
	pool, all, own := 2*r.limits[at], r.all[at], r.of(user)[at]
	if wholePool {
		return replicaCount{pool - all.live, 2*pool - all.stored}
	}
	return replicaCount{(pool-all.live+own.live)/2 - own.live, (2*pool-all.stored+own.stored)/2 - own.stored}
}

// take counts the replicas of new partitions, unless one of their nodes has no room for them. wholePool is for what administrators
// move or restore.
func (r *replicaLimit) take(user string, partitions []meta.Partition, wholePool bool) *wire.Error {
	each := replicaCount{live: 1, stored: 1}
	if err := r.check(user, partitions, wholePool, each); err != nil {
		return err
	}
	r.add(user, partitions, each)
	return nil
}

func (r *replicaLimit) check(user string, partitions []meta.Partition, wholePool bool, each replicaCount) *wire.Error {
	wanted := make(map[model.NodeID]int)
	for i := range partitions {
		for _, n := range partitions[i].Replicas {
			wanted[n]++
		}
	}
	for _, node := range slices.Sorted(maps.Keys(wanted)) {
		n, free := wanted[node], r.free(node, user, wholePool)
		switch {
		case n > free.live:
			return r.refusal(node, n, free.live, user, wholePool, "Use fewer partitions, delete topics")
		case each.stored > 0 && n > free.stored:
			return r.refusal(node, n, free.stored, user, wholePool,
				"Deleted topics take that room until delete.topic.grace.ms has passed: wait, lower that")
		}
	}
	return nil
}

func (r *replicaLimit) refusal(node model.NodeID, wanted, free int, user string, wholePool bool, remedy string) *wire.Error {
	at, whose := r.nodes[node], ""
	if !wholePool {
		whose = fmt.Sprintf(", %d of them in topics of the same creator, who may have half of what others leave", r.of(user)[at].live)
	}
	return wire.Errorf(kerr.PolicyViolation,
		"Node %d has room for %d more replicas, not for %d. It can hold %d, twice its max.replicas.per.user, and has %d%s. "+
			"%s, add nodes, or raise max.replicas.per.user; by default it grows with the node's memory and disks.",
		node, max(free, 0), wanted, 2*r.limits[at], r.all[at].live, whose, remedy)
}

// The values of a topic's settings may have topicSettingsBytes, and for lists of throttled replicas replicaSettingsBytes for each
// replica. So the limit of replicas also bounds the memory of settings.
const (
	topicSettingsBytes   = 4 << 10
	replicaSettingsBytes = 64
)

// checkTopicSettingsSize refuses settings that grow beyond their limit.
func checkTopicSettingsSize(partitions []meta.Partition, before, after map[string]string) *wire.Error {
	size := func(values map[string]string) (n int) {
		for _, value := range values {
			n += len(value)
		}
		return n
	}
	limit := topicSettingsBytes
	for i := range partitions {
		limit += replicaSettingsBytes * len(partitions[i].Replicas)
	}
	if n := size(after); n > max(limit, size(before)) {
		return wire.Errorf(kerr.InvalidConfig, "The values of this topic's settings have %d bytes, and may have %d: %d, and %d for each "+
			"replica. Shorten them; * stands for all throttled replicas.", n, limit, topicSettingsBytes, replicaSettingsBytes)
	}
	return nil
}
