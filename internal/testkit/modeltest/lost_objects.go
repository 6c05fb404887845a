package modeltest

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/bucket/tiering"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/tier"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// Kinds of objects.
const (
	dataObjects = iota // whose records are still on the disks
	manifests
	tailObjects
	newestPoint
	newestPointer
	folderMarker
	ownerObjects
)

// harm notes that the store lacks something from now on, or is in doubt, until awaitRepair.
func (s *store) harm() {
	s.harmed = true
	s.everHarmed.Store(true)
}

// logs returns a reader of remote logs that has cached nothing.
func (s *store) logs() *tier.Bucket { return tier.New(tier.Options{Store: s.Store}) }

// spoilObject makes an object missing, empty, shorter or wrong in a bit, and returns what it was.
func (w *world) spoilObject(key string, how int) []byte {
	w.tracef("    %s is %s", key, damageNames()[how])
	w.store.harm()
	ctx := context.Background()
	was, err := w.store.GetAll(ctx, key, math.MaxInt32)
	data := slices.Clone(was)
	switch {
	case how == missing || len(data) == 0:
		err = errors.Join(err, w.store.Delete(ctx, []string{key}))
	case how == emptied:
		err = w.store.Put(ctx, key, nil)
	case how == shortened:
		err = w.store.Put(ctx, key, data[:len(data)/2])
	default:
		data[int(w.nextNumber()*31)%len(data)] ^= 1
		err = w.store.Put(ctx, key, data)
	}
	if err != nil {
		w.fail(kindBucket, "%s is needed, and cannot be read: %v", key, err)
	}
	return was
}

// objectsOf returns a partition's data objects that have offsets from its start on.
func (w *world) objectsOf(image *meta.Image, p *partition) (all []tier.Object) {
	t, number := image.Topics.ByID(p.topic.id), model.Partition(p.number)
	for o, err := range w.store.logs().Objects(context.Background(), t.RemoteOf(number)) {
		if err != nil {
			w.fail(kindBucket, "the manifest of %s cannot be read: %v", p, err)
		}
		o.Start = max(o.Start, t.StartOf(number))
		if o.Start < o.End {
			all = append(all, o)
		}
	}
	return all
}

// keysOf returns the needed objects of a kind. Those of logs belong to a partition with that local start.
func (w *world) keysOf(kind int, p *partition, localStart int64) (keys []string) {
	image := w.image()
	bucket := image.Bucket
	switch {
	case bucket.ID == "":
	case kind == dataObjects:
		for _, o := range w.objectsOf(image, p) {
			if int64(o.Start) >= localStart {
				keys = append(keys, o.Key)
			}
		}
	case kind == manifests:
		for key, err := range w.store.logs().Keys(context.Background(), image.Topics.ByID(p.topic.id).RemoteOf(model.Partition(p.number))) {
			if err == nil && !strings.HasSuffix(key, ".data") {
				keys = append(keys, key)
			}
		}
	case kind == folderMarker:
		return []string{tiering.MarkerKey(bucket.ID)}
	case kind == ownerObjects:
		return slices.DeleteFunc(w.store.Keys(), func(key string) bool { return !strings.HasPrefix(key, tiering.OwnerPrefix(bucket.ID)) })
	case bucket.Newest.Key == "":
	case kind == newestPoint:
		return []string{bucket.Newest.Key}
	case kind == newestPointer:
		return []string{point.NewestKey(bucket.ID)}
	default:
		for _, tail := range w.readPoint(bucket.Newest.Key).Tails {
			keys = append(keys, tail.Key)
		}
	}
	return keys
}

// damageObject spoils the nth object of a kind, or all with nth=-1, just before local retention applies again. No record may be
// lost. Later operations meet the repair, which needs an operator only for the marker.
func (w *world) damageObject(a arguments) bool {
	p := w.partition(a)
	if w.store == nil || p == nil {
		return false
	}
	w.stabilize()
	before := w.holdEviction(p.topic)
	w.trickle(arguments{"batches": 2, "pause-ms": 800})
	keys := w.keysOf(a["kind"], p, w.localStart(p))
	if len(keys) > 0 && a["nth"] >= 0 {
		keys = keys[a["nth"]%len(keys):][:1]
	}
	for _, key := range keys {
		w.spoilObject(key, a["how"])
	}
	w.reconfigure(p.topic, before)
	if a["kind"] == folderMarker && len(keys) > 0 {
		w.checkHeld(p, w.members())
		w.accept(bucketjob.Accept{})
	}
	return len(keys) > 0
}

// awaitRepair waits until a harmed store has all that the metadata and the newest restore point need. The cluster must be healed.
func (w *world) awaitRepair() {
	if w.store == nil || !w.store.harmed {
		return
	}
	var err error
	if !w.within(healthyTimeout+storeRecoveryMax, func() bool { err = w.findDamage(); return err == nil }) {
		w.fail(kindRepair, "the store is not repaired: %v", err)
	}
	w.store.harmed, w.store.wholeFrom, w.calm = false, time.Now(), false
	w.losesRecords.Store(false)
	w.count(storeRepaired)
}

// findDamage reads all that the metadata and the newest restore point name.
func (w *world) findDamage() error {
	ctx, image := context.Background(), w.image()
	if err := w.readRemoteLogs(image); err != nil || image.Bucket.Newest.Key == "" {
		return err
	}
	newest, err := point.Read(ctx, w.store.Store, image.Bucket.Newest.Key)
	if err != nil {
		return err
	}
	for _, tail := range newest.Tails {
		data, err := w.store.GetAll(ctx, tail.Key, math.MaxInt32)
		if err == nil {
			_, err = point.DecodeTail(tail.Key, data)
		}
		if err != nil {
			return err
		}
	}
	if _, _, err := point.ReadNewest(ctx, w.store.Store, image.Bucket.ID); err != nil {
		return err
	}
	return w.readRemoteLogs(newest.Image)
}

func (w *world) readRemoteLogs(image *meta.Image) error {
	for t := range image.Topics.All() {
		for number := range model.Partition(len(t.Partitions)) {
			remote := t.RemoteOf(number)
			if !remote.Exists() {
				continue
			}
			// Keys reads the manifest. Batches does not if all records of the log are deleted.
			for _, err := range w.store.logs().Keys(context.Background(), remote) {
				if err != nil {
					return fmt.Errorf("the manifest of %s-%d as of index %d: %w", t.Name, number, image.Index, err)
				}
			}
			for _, err := range w.store.logs().Batches(context.Background(), remote, max(remote.Start, t.StartOf(number))) {
				if err != nil {
					return fmt.Errorf("%s-%d as of index %d: %w", t.Name, number, image.Index, err)
				}
			}
		}
	}
	return nil
}

// evicting are the settings by which records leave the disks at once, and stay in the store.
func evicting() arguments {
	return arguments{"policy": policyDelete, "retention-ms": -1, "retention-bytes": -1, "segment-ms": 100, "tier": tierOn, "local-ms": 0}
}

// loseObject spoils a data object whose records have left the disks. The cluster has to notice that by itself, to name exactly
// those offsets, and to serve all others. The operator then gives them up, or with back=1 brings the object back.
func (w *world) loseObject(a arguments) bool {
	p := w.partition(a)
	if w.store == nil || w.mirror != nil || p == nil {
		return false
	}
	w.commitTransactions()
	w.reconfigure(p.topic, evicting())
	w.trickle(arguments{"batches": 3, "pause-ms": 800})
	v, local := w.examine(p), w.localStart(p)
	objects := slices.DeleteFunc(w.objectsOf(w.image(), p), func(o tier.Object) bool { return int64(o.End) > local })
	if len(objects) == 0 {
		return false
	}
	o, noticed := objects[a["nth"]%len(objects)], w.counted(lossLogged)
	w.losesRecords.Store(true)
	was := w.spoilObject(o.Key, a["how"])
	if !w.within(healthyTimeout, func() bool { return w.counted(lossLogged) > noticed }) {
		w.fail(kindRepair, "no node says that %+v is lost", o)
	}
	lost := w.verify(bucketjob.Verify{ReadAll: true}).Lost
	if len(lost) == 1 && (a["how"] == shortened || a["how"] == flipped) { // its other blocks have to be served then
		o.Start, o.End = max(o.Start, model.Offset(lost[0].From)), min(o.End, model.Offset(lost[0].End))
	}
	w.checkNamed(lost, p, o)
	// Compaction may have left no record just before the lost offsets. A fetch from there asks for the first lost one.
	before := v.start
	for _, r := range v.records {
		if r.offset < int64(o.Start) {
			before = max(before, r.offset+1)
		}
	}
	w.must("read around the lost offsets", func() error {
		return errors.Join(w.fetchRange(v, v.start, before, readCommitted), w.fetchRange(v, int64(o.End), v.stable, readCommitted))
	})
	if a["back"] == 1 {
		_ = w.store.Put(context.Background(), o.Key, was) // it has no hook
	} else {
		w.verify(bucketjob.Verify{AcceptLoss: lost})
		p.givenUp = append(p.givenUp, o)
	}
	return w.check(nil)
}

// loseBeforeRestore deletes a data object of a folder's newest point. A restore and its dry run have to fail, and to name exactly its
// offsets once they may skip them. It returns that request. A gap aborts the transactions around it, so it takes a log without any.
func (w *world) loseBeforeRestore(asked bucketjob.Restore, folder string) bucketjob.Restore {
	ctx := context.Background()
	newest, _, err := point.ReadNewest(ctx, w.store.Store, folder)
	if err != nil {
		w.fail(kindBucket, "the newest point is not named: %v", err)
	}
	for _, p := range w.partitions() {
		objects := w.objectsOf(w.readPoint(newest.Key).Image, p)
		if len(objects) == 0 || slices.ContainsFunc(p.batches, func(b *batch) bool { return b.txn != nil }) {
			continue
		}
		o := objects[int(w.nextNumber())%len(objects)]
		w.losesRecords.Store(true)
		w.spoilObject(o.Key, missing)
		w.heal()
		w.awaitInSync()
		for _, asked.DryRun = range []bool{false, true} {
			if report, err := w.bucketJobs().Restore(ctx, asked); err == nil {
				w.fail(kindRestore, "%s is missing, and the restore succeeds: %+v", o.Key, report)
			}
		}
		asked.SkipDamaged = true
		report, err := w.bucketJobs().Restore(ctx, asked)
		if err != nil {
			w.fail(kindRestore, "%s is missing, and cannot be skipped: %v", o.Key, err)
		}
		w.checkNamed(report.Lost, p, o)
		p.givenUp = append(p.givenUp, o)
		w.count(restorePastDamage)
		asked.DryRun = false
		break
	}
	return asked
}

// gaveUp reports whether the operator has accepted the loss of an offset, or the other side's retention has passed it.
func (p *partition) gaveUp(offset int64) bool {
	return offset < p.keptBelow || slices.ContainsFunc(p.givenUp, func(o tier.Object) bool { return int64(o.Start) <= offset && offset < int64(o.End) })
}

// checkNamed checks that the offsets which a node calls lost are those of the object that the test has spoiled.
func (w *world) checkNamed(lost []bucketjob.Loss, p *partition, o tier.Object) {
	if len(lost) != 1 || lost[0].Topic != p.topic.name || lost[0].Partition != p.number ||
		lost[0].From != int64(o.Start) || lost[0].End != int64(o.End) {
		w.fail(kindRepair, "%s has lost %d to %d, and the cluster names %+v", p, o.Start, o.End, lost)
	}
}

func (w *world) verify(asked bucketjob.Verify) (verified *bucketjob.Verified) {
	w.must("verify the bucket", func() (err error) {
		verified, err = w.bucketJobs().Verify(context.Background(), asked)
		w.tracef("    verify %+v: %+v, %v", asked, verified, err)
		return err
	})
	return verified
}
