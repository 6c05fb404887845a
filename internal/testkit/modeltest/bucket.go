package modeltest

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/tier"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
)

// This file checks what is in the object store. It reads past the nodes, whose caches would hide a missing object.

// sweepInterval is the nodes' remote.sweep.interval.ms.
const sweepInterval = time.Second

// image returns the newest metadata that any node has applied.
func (w *world) image() *meta.Image {
	w.quiesce()
	newest := new(meta.Image)
	for _, n := range w.members() {
		if b := n.process.Broker; n.process.Ready() && b.Image().Index > newest.Index {
			newest = b.Image()
		}
	}
	return newest
}

// checkLocalStart checks that a leader's disk has all that is neither deleted nor copied.
func (w *world) checkLocalStart(v *view) error {
	if w.store == nil {
		return nil
	}
	local, err := w.listOffset(v, earliestLocal, readUncommitted)
	if err != nil {
		return err
	}
	v.partition.localStart = max(v.partition.localStart, local.Offset)
	if local.Offset > v.start {
		w.count(readFromStore)
		if v.mirrored {
			w.count(mirrorReadsFromStore)
		}
	}
	t, number := w.image().Topics.ByID(v.partition.topic.id), model.Partition(v.partition.number)
	if remote := t.RemoteOf(number); local.Offset > int64(max(t.StartOf(number), remote.End)) {
		w.report(kindBucket, "%s has removed all below %d from its disk, starts at %d, and has copied %+v", v, local.Offset, v.start, *remote)
	}
	return nil
}

// checkCopy compares a partition's remote log with the model.
func (w *world) checkCopy(p *partition) {
	if w.store == nil {
		return
	}
	t, source := w.image().Topics.ByID(p.topic.id), fmt.Sprint("the remote log of ", p)
	remote, start := t.RemoteOf(model.Partition(p.number)), t.StartOf(model.Partition(p.number))
	if !remote.Exists() || start >= remote.End {
		return
	}
	copied := map[*entry]bool{}
	for batches, err := range w.store.logs().Batches(context.Background(), remote, start) {
		for err == nil && len(batches) > 0 {
			var b record.Batch
			if b, batches, err = record.Split(batches); err == nil && !b.Attributes().Control() {
				w.eachRecord(source, b, func(r record.Record) { copied[w.identify(source, p, r)] = true })
			}
		}
		if err != nil {
			w.fail(kindBucket, "%s cannot be read: %v", source, err)
		}
	}
	for _, e := range p.entries() {
		if copied[e] && e.stored.IsZero() {
			e.stored = time.Now()
		}
		if t := e.batch.txn; copied[e] && t != nil && t.outcome == open && t.producer.timeout == longTimeout {
			w.report(kindBucket, "%s has %s", source, e)
		}
		if e.committed() && int64(start) <= e.offset && e.offset < int64(remote.End) && !copied[e] && !p.compactable(e, p.end) {
			w.report(kindBucket, "%s ends at %d, and lacks %s", source, remote.End, e)
		}
	}
}

// awaitSweep leaves the cluster idle until the store has nothing that is garbage now, and no record that is deleted now.
// Then it has a node verify the rest.
func (w *world) awaitSweep(arguments) bool {
	if w.store == nil {
		return false
	}
	w.stabilize()
	copyInterval := w.cluster.duration("copy-ms")
	var deleted []*batch
	if copyInterval < time.Minute {
		deleted = w.deletedBatches()
	} else {
		copyInterval = 0
	}
	stated := 2*copyInterval + max(w.cluster.duration("bucket-lag-ms"), sweepInterval) + w.cluster.duration("points-ms") + sweepInterval
	limit := stated + time.Second + max(time.Until(w.store.recoveredAt()), time.Until(w.store.freedFrom), 0)
	garbage, err := w.garbage(), error(nil)
	if !w.within(limit, func() bool { err = w.findLeak(garbage, deleted); return err == nil }) {
		w.report(kindLeak, "after %s without faults: %v", limit, err)
	}
	if verified := w.verify(bucketjob.Verify{ReadAll: true}); verified.Problems > 0 {
		w.report(kindBucket, "verify finds %+v", verified.Findings)
	}
	return len(garbage)+len(deleted) > 0
}

// storeRecoveryMax is how long after a store's repair a call may still hang, and its retry be delayed.
const storeRecoveryMax = healthyTimeout

// deletedBatches returns the batches that are wholly below their logs' starts, or whose topics are purged.
func (w *world) deletedBatches() (deleted []*batch) {
	image := w.image()
	for _, t := range w.created {
		live := image.Topics.ByID(t.id)
		purged := live == nil && image.SoftDeleted.ByID(t.id) == nil
		for _, p := range t.partitions {
			for _, b := range p.batches {
				last := b.entries[len(b.entries)-1].offset
				if purged || live != nil && last != unknown && last < int64(live.StartOf(model.Partition(p.number))) {
					deleted = append(deleted, b)
				}
			}
		}
	}
	return deleted
}

// ownKeys returns the keys in the folders that the cluster has to sweep.
func (w *world) ownKeys() (keys []string) {
	for _, key := range w.store.Keys() {
		if folder, _, _ := strings.Cut(key, "/"); w.store.owns(folder) {
			keys = append(keys, key)
		}
	}
	return keys
}

// garbage returns the keys of logs, tails and points that neither the newest metadata nor the newest restore point needs.
func (w *world) garbage() map[string]bool {
	image, garbage := w.image(), map[string]bool{}
	for _, key := range w.ownKeys() {
		name, ofLog := tier.ParseKey(key)
		if t := image.SoftDeleted.ByID(name.Topic); ofLog && t != nil && name.Generation > t.Topic.RemoteOf(name.Partition).Generation {
			continue // an upload that was never committed; the sweep knows that only once the topic is purged or back
		}
		if _, ofPoint := point.ParseKey(key); ofLog || ofPoint {
			garbage[key] = true
		}
	}
	var topics []*meta.Topic
	for t := range image.Topics.All() {
		topics = append(topics, t)
	}
	for t := range image.SoftDeleted.All() {
		topics = append(topics, &t.Topic)
	}
	for _, t := range topics {
		for number := range model.Partition(len(t.Partitions)) {
			for key, err := range w.store.logs().Keys(context.Background(), t.RemoteOf(number)) {
				if err != nil {
					w.fail(kindBucket, "the manifest of %s-%d cannot be read: %v", t.Name, number, err)
				}
				delete(garbage, key)
			}
		}
	}
	if key := image.Bucket.Newest.Key; key != "" {
		delete(garbage, key)
		for _, tail := range w.readPoint(key).Tails {
			delete(garbage, tail.Key)
		}
	}
	return garbage
}

func (w *world) readPoint(key string) *point.Point {
	p, err := point.Read(context.Background(), w.store.Store, key)
	if err != nil {
		w.fail(kindBucket, "the restore point %s cannot be read: %v", key, err)
	}
	return p
}

// findLeak returns an error while the store has some of the garbage, or the bytes of one of the batches. It takes out of
// garbage what has turned out to be needed: an upload may have been under way.
func (w *world) findLeak(garbage map[string]bool, deleted []*batch) (leak error) {
	now := w.garbage()
	for key := range garbage {
		if now[key] {
			leak = fmt.Errorf("nothing needs %s", key)
		} else {
			delete(garbage, key)
		}
	}
	if leak != nil {
		return leak
	}
	for _, key := range w.ownKeys() {
		data, _ := w.store.GetAll(context.Background(), key, math.MaxInt32) // it was just listed
		for _, b := range deleted {
			if bytes.Contains(data, b.bytes[record.HeaderSize:]) {
				return fmt.Errorf("%s has %s of %s, which is deleted", key, b.entries[0], b.partition)
			}
		}
	}
	return nil
}

// outlastStore takes the store down. Producers have to go on, and total retention has to delete what expires, in both
// tiers.
func (w *world) outlastStore(a arguments) bool {
	p := w.partition(a)
	if w.store == nil || p == nil {
		return false
	}
	w.stabilize()
	s := p.topic.settings[len(p.topic.settings)-1]
	if !s.deletes() || s.args["retention-ms"] < 0 {
		return false
	}
	w.failStore(arguments{"calls": allCalls, "how": a["how"]})
	defer w.repairStore(nil)
	if !w.write(arguments{"partition": a["partition"], "acks": -1}) {
		w.fail(kindStuck, "%s takes no records while the store is down", p)
	}
	end := p.end
	w.must("apply retention to "+p.String()+" while the store is down", func() error {
		return w.atLeader(p, func(l leader) error {
			start, err := w.listOffset(&view{leader: l, partition: p}, earliest, readUncommitted)
			if err == nil && start.Offset < end {
				return fmt.Errorf("it starts at %d, and all below %d expires", start.Offset, end)
			}
			return err
		})
	})
	return true
}

// storeFaults returns the values of a parameter that names some faults of the store.
func storeFaults(faults ...memstore.Fault) parameter {
	p := parameter{name: "how"}
	for _, f := range faults {
		p.values = append(p.values, int(f))
	}
	return p
}
