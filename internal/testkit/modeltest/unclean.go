package modeltest

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// lostKey is the key of records that will be lost. Others have it only if a failover has kept them.
const lostKey = 20

// electUncleanly has the source lose records that the mirror has had time to copy, and write others at their offsets. The
// mirror has to halt, until the operator lets it truncate them.
func (w *world) electUncleanly(a arguments) bool {
	p := w.partition(a)
	if p == nil || !w.following() || w.store != nil {
		return false
	}
	w.stabilize()
	at := placement{topic: p.topic.name}
	at.Partition, at.Replicas = p.number, w.replicas(1, 2)
	w.lead([]placement{at})
	w.stabilize()
	w.catchUp()
	old, heir, end := w.node(1), w.node(2), w.examine(p).end

	w.stop(arguments{"node": heir.id})
	w.awaitPlacement(at, func(now placement) bool { return len(now.ISR) == 1 })
	kept := len(p.batches)
	for range a["lost"] {
		w.write(arguments{"partition": a["partition"], "key": lostKey, "acks": -1})
	}
	time.Sleep(time.Second)
	w.learnCopied()
	if a["cut-link"] == 1 {
		w.cutLink(nil)
	}
	w.crash(arguments{"node": old.id})
	w.repair(heir)
	w.forceLeader(at, heir, p.epoch)
	p.loseFrom(kept, end)
	for range a["written"] {
		w.write(arguments{"partition": a["partition"], "acks": -1})
	}
	w.stabilize()
	if p.copiedLog.end > end {
		w.checkKeptCopy(p)
	}
	w.catchUp()
	w.count(mirrorTruncates)
	return true
}

// forceLeader asks for unclean elections until a node leads a partition in a later epoch.
func (w *world) forceLeader(at placement, heir *node, after int32) {
	w.awaitPlacement(at, func(now placement) bool {
		w.send(heir, 2, &kmsg.ElectLeadersRequest{
			ElectionType: 1, TimeoutMillis: requestTimeoutMillis,
			Topics: []kmsg.ElectLeadersRequestTopic{{Topic: at.topic, Partitions: []int32{at.Partition}}},
		})
		return int(now.Leader) == heir.id && now.LeaderEpoch > after
	})
}

// loseFrom takes a log back to an end, and to the batches that had been sent by then.
func (p *partition) loseFrom(kept int, end int64) {
	for _, b := range p.batches[kept:] {
		p.lose(b)
	}
	p.batches, p.end, p.truncated, p.lastLeader = p.batches[:kept], end, true, nil
	p.safe = rawLog{}
	clear(p.epochEnds)
}

// awaitPlacement waits until a partition's placement fulfils a condition.
func (w *world) awaitPlacement(of placement, holds func(placement) bool) {
	w.must("change the placement of "+of.topic, func() error {
		resp, err := w.metadata(w.anyNode())
		if err != nil {
			return err
		}
		all := placements(resp.Topics)
		if !slices.ContainsFunc(all, func(now placement) bool { return now.same(of) && holds(now) }) {
			return fmt.Errorf("it is among %v", all)
		}
		return nil
	})
}
