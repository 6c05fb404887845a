package modeltest

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/cluster/tierpolicy"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/model"
)

// nodeRequestor sends the requests of a job to one node.
type nodeRequestor struct {
	world *world
	node  *node
}

// Request implements kmsg.Requestor.
func (r nodeRequestor) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	resp, err := ask[kmsg.Response](r.world, r.node, 1, req)
	if resp != nil {
		return resp, nil // it has the error's message
	}
	return nil, err
}

func (w *world) bucketJobs() client.BucketJobs {
	return client.BucketJobs{Node: nodeRequestor{w, w.anyNode()}}
}

// What a restore may come with.
const (
	oldDisks      = iota + 1 // the operator has first started the cluster from a snapshot of all disks
	formerCluster            // the cluster that was taken over starts again
	lostObject               // the store lacks a data object
)

// restore destroys all disks, restores a new cluster from the store, takes the model back to the cut, and checks it. With
// calm=1 the last writes are as old as the lag allows, so none may be lost. Otherwise faults may be under way.
func (w *world) restore(a arguments) bool {
	if w.store == nil || w.mirror != nil || w.cluster["bucket-lag-ms"] < 0 {
		return false
	}
	w.checkBackup()
	if w.store.harmed {
		w.stabilize()
	}
	var old *clone
	if a["with"] == oldDisks && w.image().Bucket.Newest.Key != "" {
		w.stabilize()
		old = w.copyDisks(w.store)
	}
	calm := (a["calm"] == 1 || old != nil || a["with"] == lostObject) && w.writeCalmly()
	if !calm && a["hops"] > 0 {
		w.transactDuringCut(a)
	}
	bucket := w.image().Bucket
	if bucket.Newest.Key == "" {
		return false
	}
	asked := bucketjob.Restore{From: w.store.url, TakeOver: a["take-over"] == 1 && a["with"] != lostObject || a["with"] == formerCluster}
	// Old disks leave a conflict in the folder, and their advice names it. The end of a conflict shows only in the next point.
	newest, _ := point.ParseKey(bucket.Newest.Key)
	if len(w.store.foreign) > 0 || old != nil && calm || bucket.Generation-newest.Generation >= tierpolicy.ReclaimGap {
		asked.Folder = bucket.ID
	}
	if at := time.Now().Add(-min(a.duration("back-ms"), w.cluster.duration("points-ms"))); a["back-ms"] > 0 && !calm &&
		at.UnixMilli() >= int64(bucket.Oldest.Time) && bucket.Oldest.Time.Time().After(w.store.wholeFrom) {
		asked.At = at
	}
	promised := w.promised()
	if calm {
		promised = time.Now()
	}
	var former *clone
	if a["with"] == formerCluster {
		former = w.copyDisks(w.store)
	}
	audit := w.beginAudit(change{name: "a restore", from: w.site, rewinds: true})
	kept := w.pointsKept()
	if oldest := w.image().Bucket.Oldest.Time.Time(); !asked.At.IsZero() && asked.At.Before(oldest) { // it has expired while the audit read
		asked.At = oldest
		if time.Since(oldest) < kept {
			w.report(kindRestore, "the oldest point is of %d, and points are kept for %s", oldest.UnixMilli(), kept)
		}
	}
	faultless := w.faultlessSince()
	w.keepPoints(!asked.TakeOver || kept == 0) // so that only the old cluster's retention protects its points
	w.destroyDisks()
	if old != nil && calm {
		w.runOutdated(old)
	}
	w.store.leave(bucket.ID, asked.TakeOver)
	if a["with"] == lostObject && calm {
		asked = w.loseBeforeRestore(asked, bucket.ID)
	}
	if asked.TakeOver {
		w.store.hold(time.Now().Add(kept))
	}
	p, report := w.runRestore(asked)
	w.store.freedFrom = time.Now().Add(kept)
	if len(p.HeldBack) > 0 && !faultless.IsZero() && p.Time.Time().After(faultless) {
		w.checkHeldBack(p)
	}
	if !asked.At.IsZero() && int64(p.Time) > asked.At.UnixMilli() {
		w.report(kindRestore, "the restore to %d has taken %s", asked.At.UnixMilli(), p.Key)
	}
	if told := report.Point.Time; told.After(promised) || !asked.At.IsZero() && asked.At.Before(promised) {
		promised = told
	}
	w.checkRestoredPolicies(p.Image)
	w.checkPoint(p, promised, calm, report)
	w.goBack(p, calm)
	w.takeBackSchemas(calm)
	w.finishAudit(audit)
	if former != nil {
		w.runOutdated(former)
	}
	return w.check(nil)
}

// pointsKept returns the present cluster's remote.restore.retention.ms.
func (w *world) pointsKept() time.Duration {
	if w.defaults[point.RestoreRetention] != nil {
		return 0
	}
	return w.cluster.duration("points-ms")
}

// keepPoints has the nodes keep restore points as the scenario says, or none, from their next start on.
func (w *world) keepPoints(keep bool) {
	if keep == (w.defaults[point.RestoreRetention] == nil) {
		return
	}
	w.defaults = map[string]any{point.RestoreRetention: 0}
	if keep {
		w.defaults = nil
	}
	w.reconfigureAll()
}

// doubtMax is how long a node in doubt may wait before it looks at the store again.
const doubtMax = 5 * time.Second

// writeCalmly waits until restore points are taken again, writes to all partitions, and waits for as long as the store
// may lag. It reports whether there was anything to write to.
func (w *world) writeCalmly() bool {
	w.stabilize()
	time.Sleep(time.Until(w.store.wholeFrom.Add(doubtMax)))
	time.Sleep(time.Until(w.store.recoveredAt())) // a call that hangs outlasts the repair, and holds up a node's tails
	if !w.awaitPoint() {
		return false
	}
	w.must("complete the first copies", func() error { // after a fault of the store, they are retried later than points
		for _, all := range w.readPoint(w.image().Bucket.Newest.Key).Partitions {
			if slices.ContainsFunc(all, func(p point.Partition) bool { return p.Coverage == point.FirstCopy }) {
				return fmt.Errorf("the newest point has %+v", all)
			}
		}
		return nil
	})
	w.trickle(arguments{"batches": 1})
	w.stabilize()
	time.Sleep(w.cluster.duration("bucket-lag-ms"))
	return true
}

// awaitPoint changes something, and waits for a restore point, if any are written. It reports whether it has.
func (w *world) awaitPoint() bool {
	began := model.TimestampOf(time.Now())
	if w.cluster["bucket-lag-ms"] < 0 || !w.commitOffset(arguments{}) {
		return false
	}
	w.must("take a restore point", func() error {
		if newest := w.image().Bucket.Newest; newest.Time < began {
			return fmt.Errorf("the newest is %+v", newest)
		}
		return nil
	})
	return true
}

// transactDuringCut begins a transaction with two partitions and an offset some hops of the network before the next cut is
// due, and returns before the cut after that. Cuts at random times would hardly ever meet one.
func (w *world) transactDuringCut(a arguments) {
	w.heal()
	transact := func() {
		w.writeInTransaction(arguments{"producer": a["producer"]})
		w.commitInTransaction(arguments{"producer": a["producer"]})
		w.writeInTransaction(arguments{"producer": a["producer"], "partition": 1, "end": commit})
	}
	transact() // the first one also has to create the coordinators' topics
	interval := w.cluster.duration("bucket-lag-ms") / 2
	time.Sleep(2 * interval)
	due := time.Now().Add(2*interval - time.Since(w.image().Bucket.Newest.Time.Time())%interval)
	time.Sleep(time.Until(due) - time.Duration(a["hops"])*w.latency())
	transact()
	time.Sleep(time.Until(due) + interval - time.Millisecond)
}

// destroyDisks ends all processes, and starts a new cluster.
func (w *world) destroyDisks() {
	for _, n := range w.members() {
		n.process.crash(false, 0)
	}
	w.quiesce()
	w.checkKafkasFiles(w.nodes)
	for _, n := range w.members() {
		n.process.mu.Lock()
		n.process.disk, n.kafkas = w.newDisk(), nil
		n.process.mu.Unlock()
		n.earlier = nil
		if c := n.config.Cluster; c != nil && len(w.controllers) == 0 { // see putDisk
			c.Bootstrap, c.Agreement = true, false
		}
	}
}

// runRestore returns the point that was restored, and the report. The operator allows what a dry run asks for. The first
// attempt meets the store's faults, if it has any.
func (w *world) runRestore(asked bucketjob.Restore) (*point.Point, *bucketjob.Restored) {
	var restored *bucketjob.Restored
	attempt := func() (err error) {
		ctx, cancel := context.WithTimeout(context.Background(), 2*retryTimeout)
		defer cancel()
		asked.DryRun, asked.AllowLoss = true, false
		if restored, err = w.bucketJobs().Restore(ctx, asked); err == nil {
			asked.DryRun, asked.AllowLoss = false, restored.Refusal != ""
			restored, err = w.bucketJobs().Restore(ctx, asked)
		}
		w.tracef("    restore %+v: %+v, %v", asked, restored, err)
		w.tell(accountIn(restored), err)
		return err
	}
	before := w.store.Clone() // a cluster that has taken over deletes the point
	w.heal()
	w.awaitInSync()
	if attempt() != nil {
		w.repairStore(nil)
		w.must("restore the cluster", attempt)
	}
	p, err := point.Read(context.Background(), before, restored.Point.Key)
	if err != nil {
		p = w.readPoint(restored.Point.Key) // it has arrived late
	}
	return p, restored
}

// goBack makes the model forget what a point does not have. Unless it was taken in a calm, the model does not know which
// transactions and offset commits it has. It learns that from the next check, which requires that they are whole.
func (w *world) goBack(to *point.Point, calm bool) {
	for _, p := range w.producers {
		p.abandon()
		p.id = unknown
	}
	for _, g := range append([]*group{w.share.group}, w.groups...) {
		g.member.epoch = 0
	}
	if !calm {
		w.doubtCommits()
	}
	w.topics, w.deleted = [topicsMax]*topic{}, [topicsMax]*topic{}
	for _, t := range w.created {
		restored := to.Image.Topics.ByID(t.id)
		t.deleted = restored == nil
		if t.deleted {
			continue
		}
		w.topics[slices.Index(topicNames(), t.name)], t.partitions, t.restored = t, t.partitions[:len(restored.Partitions)], true
		for _, s := range t.settings {
			s.until, s.unknown = time.Time{}, true // the point may have any of them
		}
		for _, p := range t.partitions {
			n := model.Partition(p.number)
			for _, held := range to.HeldBack { // the restore aborts later transactions, and its account names what compaction has removed
				p.noteReplaced(func(e *entry) bool { return e.batch.txn != nil && !e.batch.located.Before(held.Since.Time()) })
			}
			w.cutOff(p, int64(restored.StartOf(n)), &to.Partitions[t.id][n], restored.RemoteOf(n).Exists())
		}
		w.share.topicDeleted(t)
	}
	for _, e := range w.records {
		if t := e.batch.txn; t != nil && t.cutOff && e.offset != unknown {
			w.count(restoreInTransaction)
			break
		}
	}
	w.share.configured, w.calm = false, false
}

// doubtCommits makes all committed transactions and offsets uncertain.
func (w *world) doubtCommits() {
	doubt := func(t *transaction) {
		if t != nil && t.outcome == committed {
			t.outcome = undecided
		}
	}
	for _, e := range w.records {
		doubt(e.batch.txn)
	}
	for _, g := range w.groups {
		for _, commits := range g.commits {
			for _, c := range commits {
				doubt(c.txn)
				c.acknowledged = c.acknowledged && c.txn != nil
			}
		}
	}
}

// cutOff takes a partition back to what a point has of it. A transaction that has lost a record must not commit, and no
// offset may be restored that was committed after a lost record.
func (w *world) cutOff(p *partition, start int64, has *point.Partition, hasRemoteLog bool) {
	start, end := restoredRange(start, has, hasRemoteLog)
	covered := has.Coverage == point.Covered
	switch {
	case covered && has.Cut > has.From:
		w.count(restoreWithTail)
	case !covered && (hasRemoteLog || len(has.Runs) > 0):
		p.gaps = append(p.gaps, [2]int64{end, int64(has.Cut)})
		p.noteReplaced(func(e *entry) bool { return e.offset >= end || e.offset == unknown })
	}
	for _, e := range p.entries() {
		e.stored, e.batch.offDisk = time.Time{}, true
	}
	p.batches = slices.DeleteFunc(p.batches, func(b *batch) bool {
		b.acknowledged, b.deleteAsked = false, false
		if b.entries[len(b.entries)-1].offset < end { // a log may end at a start that lies inside a batch
			return false
		}
		p.lose(b)
		if covered && b.txn != nil {
			b.txn.outcome, b.txn.cutOff = aborted, true
		}
		return true
	})
	if len(has.Runs) > 0 && end < int64(has.Cut) {
		p.doubtLastTransactions(int64(has.From))
	}
	for _, g := range w.groups {
		for _, c := range g.commits[p] {
			if covered && c.after > end {
				c.txn = &transaction{outcome: aborted}
			}
			if !covered && c.offset > int64(has.Cut) {
				c.restoredAs = new(int64(has.Cut))
			}
			c.after = min(c.after, end)
		}
	}
	p.start, p.deleteBelow, p.end, p.checked = start, start, end, min(p.checked, end)
	p.lastLeader, p.epoch = nil, 0
	clear(p.epochEnds)
}
