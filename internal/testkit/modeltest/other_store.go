package modeltest

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
)

// This file has the operations after which nodes see another store than before.

// unmount lets one node, or all with node=0, see an empty store until the store is repaired. What they write there is gone then.
// With watch=1 the cluster has no other fault, and those nodes have to keep their records.
func (w *world) unmount(a arguments) bool {
	p := w.partition(a)
	if w.store == nil || p == nil || w.image().Bucket.ID == "" {
		return false
	}
	if a["watch"] == 1 {
		w.stabilize()
	}
	w.store.harm()
	w.failStore(arguments{"calls": allCalls, "how": int(memstore.Unmounted), "node": a["node"]})
	if a["watch"] == 1 {
		inDoubt := w.members()
		if a["node"] != 0 {
			inDoubt = []*node{w.node(a["node"])}
		}
		w.checkHeld(p, inDoubt)
	}
	return true
}

// checkHeld checks that a cluster takes records while some nodes have just come to doubt the store, and that those neither evict nor sweep.
// The others go on; see denyStore.
func (w *world) checkHeld(p *partition, inDoubt []*node) {
	sweeps := func() (count int64) {
		for _, n := range inDoubt {
			count += w.store.swept[n.id].Load()
		}
		return count
	}
	time.Sleep(confirmedMax)
	local, swept := w.localStart(p), sweeps()
	w.trickle(arguments{"batches": 2, "pause-ms": 800})
	if now := w.localStart(p); slices.Contains(inDoubt, p.lastLeader) && now > max(local, w.askOffset(p, earliest)) {
		w.report(kindBucket, "node %s doubts the store, and %s has given up %d to %d", p.lastLeader, p, local, now)
	}
	if sweeps() > swept {
		w.report(kindBucket, "the nodes %v doubt the store, and have swept it", inDoubt)
	}
}

// accept runs chronik cluster store accept. Unless asked allows any loss, only the topics in deletedAtLoss may lack records.
func (w *world) accept(asked bucketjob.Accept) {
	w.must("accept the store", func() error {
		q := asked
		q.AllowLoss = q.AllowLoss || len(w.deletedAtLoss) > 0
		accepted, err := w.bucketJobs().Accept(context.Background(), q)
		w.tracef("    accept %+v: %+v, %v", q, accepted, err)
		if err != nil || asked.AllowLoss {
			return err
		}
		if lost := lostOutside(accepted.Lost, w.deletedAtLoss); len(lost) > 0 {
			w.report(kindBucket, "the accepted store lacks records that no fault has destroyed: %v", lost)
		}
		return nil
	})
}

// lostOutside returns the losses of all other topics than the given ones. It goes by the objects' keys, since a deleted topic may
// have the name of a live one.
func lostOutside(lost []bucketjob.Loss, topics []model.TopicID) []bucketjob.Loss {
	return slices.DeleteFunc(slices.Clone(lost), func(l bucketjob.Loss) bool {
		return slices.ContainsFunc(topics, func(id model.TopicID) bool { return strings.Contains(l.Key, "/logs/"+id.String()+"/") })
	})
}

// copyStore returns a copy of the cluster's store at another URL.
func (w *world) copyStore() *store {
	w.store.mu.Lock()
	foreign := maps.Clone(w.store.foreign)
	w.store.mu.Unlock()
	copied := w.newStore(w.store.Clone())
	copied.foreign, copied.wholeFrom = foreign, w.store.wholeFrom
	copied.heldUntil, copied.freedFrom = w.store.heldUntil, w.store.freedFrom
	copied.everHarmed.Store(w.store.everHarmed.Load())
	return copied
}

// restartWith starts a cluster that is down with another store.
func (w *world) restartWith(s *store) {
	w.store = s
	w.reconfigureAll()
	w.heal()
	w.awaitInSync()
}

// wipe deletes all objects.
func (s *store) wipe() { _ = s.Delete(context.Background(), s.Keys()) } // it has no hook

// moveBucket stops the cluster, copies the store, and starts the cluster with the copy. With keep=0 the old store is deleted.
func (w *world) moveBucket(a arguments) bool {
	if w.store == nil || w.image().Bucket.ID == "" {
		return false
	}
	w.stabilize()
	w.takeDown(w.nodes[0], a["stop"], true)
	old := w.store
	w.restartWith(w.copyStore())
	w.accept(bucketjob.Accept{})
	if a["keep"] == 0 {
		old.wipe()
	}
	w.count(bucketMoved)
	return true
}

// replaceBucket loses the store, and restarts the cluster with an empty one. Only the records below the local starts may go, and
// only when the operator allows it. All others have to be copied again.
func (w *world) replaceBucket(a arguments) bool {
	if w.store == nil || w.mirror != nil || w.image().Bucket.ID == "" {
		return false
	}
	for number := range topicsMax { // no client is told the local start of a deleted topic
		w.undelete(arguments{"topic": number})
		w.deleted[number] = nil
	}
	w.stabilize()
	before, local := map[*topic]arguments{}, map[*partition]int64{}
	for _, p := range w.partitions() {
		if p.number == 0 {
			before[p.topic] = w.holdEviction(p.topic)
		}
		local[p] = w.localStart(p)
	}
	w.takeDown(w.nodes[0], a["stop"], true)
	w.store.wipe()
	empty := w.copyStore()
	empty.harm()
	w.losesRecords.Store(true)
	w.restartWith(empty)
	for t, args := range before {
		w.reconfigure(t, args)
	}
	_, refusal := w.bucketJobs().Accept(context.Background(), bucketjob.Accept{})
	w.tracef("    accept: %v", refusal)
	for p, offset := range local {
		start := w.askOffset(p, earliest)
		w.checkStart(leader{node: p.lastLeader}, p, start, p.end)
		if refusal == nil && start < offset {
			w.report(kindBucket, "an empty store is accepted, and %s has %d to %d on no disk", p, start, offset)
		}
		p.deleteBelow = max(p.deleteBelow, offset)
	}
	if refusal != nil {
		for _, t := range w.image().SoftDeleted.Sorted() {
			w.deletedAtLoss = append(w.deletedAtLoss, t.ID)
		}
		w.accept(bucketjob.Accept{AllowLoss: true})
	}
	for _, e := range w.records {
		e.stored = time.Time{}
	}
	w.count(bucketReplaced)
	return true
}
