package modeltest

import (
	"fmt"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
)

// loseReplica loses the only in-sync replica of a tiered partition. The unclean election takes the same node with an empty disk, or
// with stale=1 a replica that was away. All that has had time to reach the store has to stay. Only the last few records, which
// were written while the store was down, are lost.
func (w *world) loseReplica(a arguments) bool {
	p := w.partition(a)
	if w.store == nil || w.mirror != nil || p == nil || len(w.nodes) == 1 ||
		w.cluster["bucket-lag-ms"] < 0 && w.cluster.duration("copy-ms") > time.Minute {
		return false
	}
	w.commitTransactions()
	w.reconfigure(p.topic, arguments{"tier": tierOn, "min-isr": 1, "retention-ms": -1, "retention-bytes": -1})
	at := placement{topic: p.topic.name}
	at.Partition, at.Replicas = p.number, w.replicas(a["node"], 2)
	w.lead([]placement{at})
	old, alone := w.prepareDamage(a)
	heir := old
	if a["stale"] == 0 && !alone {
		at.Replicas = at.Replicas[:1]
	}
	w.lead([]placement{at})
	if len(at.Replicas) > 1 {
		heir = w.node(old.id + 1)
		if slices.ContainsFunc(placements(w.awaitInSync()), heir.hasAlone) {
			return false // no restore point would be written without it
		}
		w.stop(arguments{"node": heir.id})
	}
	w.awaitPlacement(at, func(now placement) bool { return len(now.ISR) == 1 })
	w.write(arguments{"partition": a["partition"], "records": 2, "acks": -1})
	kept, end := len(p.batches), w.examine(p).end
	w.awaitStored(p)
	if a["lost"] > 0 {
		w.failStore(arguments{"calls": allCalls, "how": int(memstore.Fail)})
		w.write(arguments{"partition": a["partition"], "records": a["lost"], "key": lostKey, "acks": -1})
	}
	w.crash(arguments{"node": old.id})
	if heir == old {
		w.putDisk(old, w.newDisk(), diskReplaced)
	}
	w.repairStore(nil)
	w.repair(heir)
	w.forceLeader(at, heir, p.epoch)
	p.loseFrom(kept, end)
	for _, b := range p.batches {
		b.forgotten, b.offDisk = true, true // the store has no state of producers
	}
	for _, producer := range w.producers {
		producer.abandon()
	}
	w.count(replicaLost)
	return w.check(nil)
}

// awaitStored waits until a partition's records are in a restore point or, if none are written, in its remote log.
func (w *world) awaitStored(p *partition) {
	w.must("copy "+p.String(), func() error {
		image := w.image()
		t, number := image.Topics.ByID(p.topic.id), model.Partition(p.number)
		stored := max(t.StartOf(number), t.RemoteOf(number).End)
		if key := image.Bucket.Newest.Key; key != "" {
			if all := w.readPoint(key).Partitions[t.ID]; int(number) < len(all) {
				stored = max(stored, all[number].Uploaded())
			}
		}
		if int64(stored) < p.end {
			return fmt.Errorf("the store has all below %d, and it ends at %d", stored, p.end)
		}
		return nil
	})
}
