package sim

import (
	"slices"
	"time"

	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// tierChecker checks the object store and the starts of logs against the metadata and the committed logs.
type tierChecker struct {
	// starts has the greatest log start that a leader has had a reason to ask for.
	starts map[leadership]model.Offset
	// compared has the data objects that were compared with the committed log.
	compared map[*object]bool
	// points has the restore points that the metadata has named and that may still be kept, oldest first.
	points []keptPoint
	cuts   cutChecker
	// garbage has the objects that were in the store garbageMax before the end, and that no image has named since.
	garbage map[string]bool
}

type keptPoint struct {
	meta.RestorePoint
	image *meta.Image
}

// garbageMax is how long an object may stay in a store without faults once the newest image does not name it: until the
// next restore point is as old as the retention, and a sweep has followed.
const garbageMax = 6 * time.Second

type leadership struct {
	partition int
	epoch     model.LeaderEpoch
}

func newTierChecker(partitions int) tierChecker {
	return tierChecker{starts: map[leadership]model.Offset{}, compared: map[*object]bool{}, cuts: newCutChecker(partitions)}
}

// mayStartAt records that a leader has deleted the records below an offset, on request or by retention.
func (t *tierChecker) mayStartAt(partition int, epoch model.LeaderEpoch, start model.Offset) {
	t.starts[leadership{partition, epoch}] = max(t.starts[leadership{partition, epoch}], start)
}

// skipped is called when a leader has started over. It has forgotten the producers of all earlier records.
func (t *tierChecker) skipped(k *checkers, partition int, to model.Offset) {
	l := &k.partitions[partition].committed
	l.start = max(l.start, to)
	k.c.stats.Skips++
}

// checkRetention checks that each batch of [from, to) is too old, or is followed by as many bytes as the log has to keep.
func (t *tierChecker) checkRetention(k *checkers, p *process, i int, from, to model.Offset) {
	h, pc, plan := p.replicas[i], k.partitions[i], k.c.plan.tiered
	if h.machine.View().LeaderEpoch != k.c.partition(i).LeaderEpoch {
		return // the controller refuses, and the committed log may be another
	}
	l := &pc.committed
	batches := slices.Concat(l.batches[l.find(from):], h.log.between(l.end(), h.log.EndOffset()))
	after, now := bytesOf(batches), model.TimestampOf(p.clock())
	for _, b := range batches {
		if b.BaseOffset() >= to {
			return
		}
		after -= int64(len(b))
		expired := plan.totalAge >= 0 && now-b.MaxTimestamp() > model.Timestamp(plan.totalAge)
		if b.NextOffset() > l.end() || !expired && (plan.totalBytes < 0 || after < int64(plan.totalBytes)) {
			k.fail("RetentionNotEarly", "node %d deletes %s of partition %d, which is %d ms old and followed by %d bytes; %d is committed",
				p.node.index, describe(b), i, now-b.MaxTimestamp(), after, l.end())
			return
		}
	}
}

// checkLocalStart checks that what a replica has removed is deleted or in the store.
func (t *tierChecker) checkLocalStart(k *checkers, node, i int, start model.Offset) {
	topic := k.c.newest.Topics.ByName(k.c.topics[i])
	if covered := max(topic.StartOf(0), topic.RemoteOf(0).End); start > covered {
		k.fail("LocalOrRemote", "node %d has partition %d from %d on, and only records below %d are deleted or copied", node, i, start, covered)
	}
}

// checkChange checks what a new image has changed about a partition's starts and remote log.
func (t *tierChecker) checkChange(k *checkers, i int, old, image *meta.Image) {
	before, topic := old.Topics.ByName(k.c.topics[i]), image.Topics.ByName(k.c.topics[i])
	was, is, start := before.RemoteOf(0), topic.RemoteOf(0), topic.StartOf(0)
	if start > before.StartOf(0) {
		k.c.w.note(-1, "partition %d starts at %d", int64(i), int64(start))
		t.checkStart(k, i, old, image)
		k.partitions[i].committed.start = max(k.partitions[i].committed.start, start)
	}
	if is.LocalStart > was.LocalStart {
		k.c.stats.Evictions++
		k.c.w.note(-1, "partition %d is local from %d", int64(i), int64(is.LocalStart))
	}
	if is.Generation > was.Generation {
		k.c.stats.Manifests++
		k.c.w.note(-1, "partition %d: generation %d, %d to %d", int64(i), is.Generation, int64(is.Start), int64(is.End))
	}
	switch {
	case is.Generation < was.Generation, is.Generation == was.Generation && is.Manifest != was.Manifest,
		start < before.StartOf(0), max(start, is.LocalStart) < was.LocalStart:
		k.fail("OneChain", "partition %d had the start %d and %+v, and has %d and %+v", i, before.StartOf(0), *was, start, *is)
	case is.LocalStart > max(start, is.End), is.Exists() && is.Start > start:
		k.fail("LocalOrRemote", "partition %d starts at %d, and has %+v", i, start, *is)
	case is.Generation > was.Generation:
		t.checkNeeded(k)
		t.checkManifest(k, i, is)
	}
}

// checkStart checks that a leader has asked for a new log start, or that the remote log was dropped on request.
func (t *tierChecker) checkStart(k *checkers, i int, old, image *meta.Image) {
	before, topic := old.Topics.ByName(k.c.topics[i]), image.Topics.ByName(k.c.topics[i])
	start := topic.StartOf(0)
	for e := before.Partitions[0].LeaderEpoch; e <= topic.Partitions[0].LeaderEpoch; e++ {
		if start <= t.starts[leadership{i, e}] {
			return
		}
	}
	off := func(m *meta.Image) bool {
		return m.Configs.Of(meta.Resource{Type: meta.TopicResource, Name: topic.Name})["remote.storage.enable"] == "false"
	}
	if start > before.RemoteOf(0).End || !off(old) && !off(image) {
		k.fail("RetentionNotEarly", "partition %d starts at %d instead of %d, and its leader has not deleted that", i, start, before.StartOf(0))
	}
}

// checkManifest checks that a remote log has exactly the committed batches of its offsets, all decided, and their epochs.
func (t *tierChecker) checkManifest(k *checkers, i int, remote *model.RemoteLog) {
	l, next := &k.partitions[i].committed, remote.Start
	for _, o := range k.c.store.partsOf(remote) {
		if o.start != next {
			k.fail("OneChain", "partition %d has an object from %d after one to %d", i, o.start, next)
		}
		next = o.End
		want := l.batches[l.find(o.start):l.find(o.End)]
		if !t.compared[o] && !slices.EqualFunc(o.batches, want, sameBatch) {
			k.fail("RemoteMatchesLog", "partition %d has an object of [%d,%d) that begins with %s, and %d is committed",
				i, o.start, o.End, describe(o.batches[0]), l.end())
		}
		for _, b := range o.batches {
			if epoch, _ := replica.RemoteEpochAt(remote, b.BaseOffset()); epoch != b.LeaderEpoch() {
				k.fail("RemoteMatchesLog", "partition %d has %s in the store, and the epochs %v", i, describe(b), remote.Epochs)
			}
		}
		if !t.compared[o] && slices.ContainsFunc(o.batches, l.isUndecided) {
			k.fail("RemoteMatchesLog", "partition %d has an object of [%d,%d) with an open transaction", i, o.start, o.End)
		}
		t.compared[o] = true
	}
}

// isUndecided reports whether a batch is of a transaction whose marker is not committed.
func (l *committedLog) isUndecided(b record.Batch) bool {
	return b.Attributes().Transactional() && markerOf(l.batches[l.find(b.BaseOffset()):], b) == nil
}

// checkPoint is called when the metadata names a new restore point.
func (t *tierChecker) checkPoint(k *checkers, bucket *meta.Bucket) {
	o := k.c.store.objects[bucket.Newest.Key]
	if o == nil {
		k.fail("NeededObjectsExist", "the store lacks %s", bucket.Newest.Key)
		return
	}
	k.c.stats.RestorePoints++
	k.c.w.note(-1, "restore point "+o.key+", the oldest is "+bucket.Oldest.Key)
	// Any time within the retention must be restorable, so the last point before it has to stay too.
	since := bucket.Newest.Time - model.Timestamp(k.c.plan.tiered.node.RestoreRetention.Milliseconds())
	t.points = append(t.points, keptPoint{bucket.Newest, o.point.image})
	for len(t.points) > 1 && t.points[1].Time <= since {
		t.points = t.points[1:]
	}
	t.checkNeeded(k)
	if k.c.txnLog >= 0 {
		t.cuts.check(k, o.point.marks)
	}
}

// checkNeeded checks that the store has all that the newest image and the kept restore points name.
func (t *tierChecker) checkNeeded(k *checkers) {
	exists := func(key string) {
		if k.c.store.objects[key] == nil {
			k.fail("NeededObjectsExist", "the store lacks %s", key)
		}
	}
	seen := map[string]bool{}
	for _, p := range t.points {
		exists(p.Key)
		k.c.eachKey(p.image, seen, exists)
	}
	k.c.eachKey(k.c.newest, seen, exists)
	if t.garbage != nil {
		k.c.eachKey(k.c.newest, map[string]bool{}, func(key string) { delete(t.garbage, key) })
	}
}

// eachKey passes the keys that an image's remote logs need, except for the manifests in seen, to which it adds.
func (c *cluster) eachKey(image *meta.Image, seen map[string]bool, each func(key string)) {
	for _, name := range c.topics {
		remote := image.Topics.ByName(name).RemoteOf(0)
		if !remote.Exists() || seen[remote.Manifest] {
			continue
		}
		seen[remote.Manifest] = true
		each(remote.Manifest)
		for _, o := range c.store.partsOf(remote) {
			each(o.key)
		}
	}
}

// findGarbage notes what has to be gone by the end of the run. Clocks that have jumped delay the expiry of points.
func (t *tierChecker) findGarbage(k *checkers) {
	if k.c.clocksDiffer() || k.c.newest.Topics.Len() < len(k.c.topics) {
		return
	}
	t.garbage = map[string]bool{}
	for key := range k.c.store.objects {
		t.garbage[key] = true
	}
	t.checkNeeded(k)
}

// checkEnd checks at the end of a run that all is copied, that retention has caught up, and that nothing has leaked.
func (t *tierChecker) checkEnd(k *checkers) {
	c := k.c
	for i := range c.plan.partitions {
		topic, l := c.newest.Topics.ByName(c.topics[i]), &k.partitions[i].committed
		p := c.nodes[topic.Partitions[0].Leader].process
		s, remote, start := p.tierSettings(c.newest, i), topic.RemoteOf(0), topic.StartOf(0)
		switch {
		case s.Copy && max(start, remote.End) < l.end(), s.Discard && remote.Exists():
			k.fail("Progress", "partition %d starts at %d and ends at %d, and has %+v", i, start, l.end(), *remote)
		case remote.Exists() && remote.Start < start:
			k.fail("NothingLeaks", "partition %d starts at %d, and has %+v", i, start, *remote)
		case s.Total.Age >= 0 && start < l.end() && l.newest() < model.TimestampOf(c.w.clock().Add(-s.Total.Age-storeTimeout)):
			k.fail("Progress", "partition %d starts at %d, and all below %d has expired", i, start, l.end())
		}
	}
	for _, o := range c.store.all() {
		if t.garbage[o.key] {
			k.fail("NothingLeaks", "%s is in the store, and nothing has needed it for %s", o.key, garbageMax)
		}
	}
}
