package partition

import (
	"context"
	"iter"
	"time"

	"github.com/chronik/chronik/internal/cluster/tierpolicy"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// tiered has the rules of a partition whose older records may be in the object store, and perhaps only there.
type tiered struct {
	ordinary
	eviction *Eviction
	// objects is nil unless retention may wait for the store.
	objects RemoteObjects
}

// errRemoteOnly keeps the cleaner from removing a tombstone while the records that it deletes stay in the object store. Only
// a changed default of cleanup.policy gets a topic there.
var errRemoteOnly = &compactionRefusal{
	why:  "some of its records are only in the object store",
	help: "set cleanup.policy=delete for the topic, or delete its records below the local start",
}

// limits keeps the segments that the store is not yet known to have, and refuses compaction once records have left the disk.
func (t tiered) limits(*meta.Image, model.Offset) limits {
	p, l := t.eviction.p, limits{keptFrom: openEnd}
	// On a follower HasRemoteOnly is not enough, so the metadata has to agree: the follower's log may also begin above
	// the log start because the follower has learned of a deletion that its metadata does not have yet.
	if state := p.State(); p.HasRemoteOnly() && (state.Leading || state.Remote.LocalStart > state.Start) {
		l.noCompaction = errRemoteOnly
	}
	l.keepSegments = t.eviction.AwaitsRelease()
	return l
}

// expiredBelow applies retention to both tiers together, unless the log on disk can answer alone.
func (t tiered) expiredBelow(log *storage.Log, now model.Timestamp, end model.Offset) (model.Offset, error) {
	p := t.eviction.p
	start, err := log.RetentionStart(now, end)
	// Checked afterwards: if the log has given up records that are only remote, its result would delete them.
	if !p.HasRemoteOnly() && !tierpolicy.HasFuture(p.State().Remote, now) {
		return start, err
	}
	tiers, err := p.Source().Tiers()
	if err != nil {
		return 0, err
	}
	var listed iter.Seq[model.RemoteObject]
	if t.objects != nil {
		listed = t.objects(tiers.Remote)
	}
	return tierpolicy.RetentionStart(tierpolicy.TotalRetention(p.Values()), &tiers, listed, now), nil
}

// RemoteObjects yields the objects of a remote log; see tierpolicy.RetentionStart. It may be called concurrently.
type RemoteObjects func(*model.RemoteLog) iter.Seq[model.RemoteObject]

// retentionParallelism is how many partitions may wait for RemoteObjects at once.
const retentionParallelism = 16

// ApplyToObjects applies retention to tiered partitions with the lists of their objects, so that it can pass any number of them.
// The regular rounds do without those lists, so that they do not depend on the object store.
func (r *Retention) ApplyToObjects(ctx context.Context, now model.Timestamp, partitions iter.Seq[*Partition], objects RemoteObjects) {
	r.deleteExpired(ctx, partitions, retentionParallelism, func(p *Partition) model.Offset {
		return p.retentionStart(now, tiered{eviction: &p.Eviction, objects: objects})
	})
}

// unknownStartWait limits a follower's wait for a start that the metadata may never have, as that of a repaired leader.
const unknownStartWait = 30 * time.Second

// delaysStartOverLocked reports whether a follower has to keep its log for now, although its leader's begins at start. A
// node that was paused may hear from the leader first, and only the metadata tells deleted records from evicted ones.
func (t tiered) delaysStartOverLocked(start model.Offset, now time.Time) bool {
	e, p := t.eviction, t.eviction.p
	if e.StartOverAwaitsRelease() {
		return true
	}
	state := p.State()
	known := max(state.Start, state.Remote.LocalStart, p.log().StartOffset())
	if p.set.options.Bucket == nil || min(start, p.log().EndOffset()) <= known {
		return false
	}
	if e.unknownStart != start {
		e.unknownStart, e.unknownSince = start, now
	}
	return now.Sub(e.unknownSince) < unknownStartWait
}
