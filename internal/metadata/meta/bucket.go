package meta

import (
	"encoding/binary"
	"fmt"

	"github.com/chronik/chronik/internal/kafka/model"
)

// Bucket is the cluster-wide metadata of the object store: the cluster's folder, its restore points, and where it was
// restored from (ADR 34). It is zero if the cluster has never used a store.
type Bucket struct {
	// Generation grows by one with every change.
	Generation int64
	// ID is the random name of the folder (key prefix) below remote.storage.url that this cluster writes to. It never
	// changes once it is set. The cluster id cannot serve as the name, since an operator may give a restored cluster
	// its source's id.
	ID string
	// Sources lists the folders of the clusters that this cluster was restored from: the direct source first, then that
	// cluster's sources. This cluster's manifests may refer to objects in these folders.
	Sources []BucketSource
	// Newest and Oldest are the newest and the oldest restore point that is kept.
	Newest, Oldest RestorePoint
	// Restore is zero unless this cluster was restored, or is being restored.
	Restore Restore
}

// Restore describes the restore of a cluster from another one's restore point.
type Restore struct {
	Point RestorePoint
	Began model.Timestamp
	// Attempt is the metadata index at which the current attempt began, or 0 once the restore is complete.
	Attempt uint64
	// FirstProducerID is above the ids of all producers from before the restore.
	FirstProducerID model.ProducerID
}

// Restoring reports whether a restore has begun, and is neither complete nor cancelled.
func (b *Bucket) Restoring() bool { return b.Restore.Attempt != 0 }

// Folders returns the folders that the cluster's manifests may refer to: its own, and then those of Sources.
func (b *Bucket) Folders() []string {
	folders := []string{b.ID}
	for _, source := range b.Sources {
		folders = append(folders, source.ID)
	}
	return folders
}

// Predates reports whether a producer id was assigned before the restore. Such a producer may depend on records that
// were not restored.
func (r *Restore) Predates(id model.ProducerID) bool { return 0 <= id && id < r.FirstProducerID }

// BucketSource is the folder of a cluster that this cluster was restored from.
type BucketSource struct {
	ID string
	// URL is where objects are read that the cluster's own store lacks.
	URL string
	// Owned is set by `chronik cluster restore --take-over`. This cluster then deletes the folder's objects that it no
	// longer needs, but only in its own store, and only while the fence there names it.
	Owned bool
}

// RestorePoint names an object from which the cluster can be restored as it was at a time. Key is "" if there is none.
type RestorePoint struct {
	Key  string
	Time model.Timestamp
}

// BucketRecord replaces the image's Bucket.
type BucketRecord struct{ Bucket }

// Type implements Record.
func (*BucketRecord) Type() RecordType { return BucketType }

func (*BucketRecord) since() Version { return Version4 }

func (r *BucketRecord) encode(b []byte, _ uint64) []byte {
	b = appendText(binary.AppendVarint(b, r.Generation), r.ID)
	b = binary.AppendUvarint(b, uint64(len(r.Sources)))
	for _, s := range r.Sources {
		b = appendBool(appendText(appendText(b, s.ID), s.URL), s.Owned)
	}
	for _, p := range []RestorePoint{r.Newest, r.Oldest, r.Restore.Point} {
		b = binary.AppendVarint(appendText(b, p.Key), int64(p.Time))
	}
	return binary.AppendUvarint(appendVarints(b, int64(r.Restore.Began), int64(r.Restore.FirstProducerID)), r.Restore.Attempt)
}

func (r *BucketRecord) decode(d *decoder) {
	r.Generation = d.int64()
	r.ID = d.text()
	for range d.count(3) {
		r.Sources = append(r.Sources, BucketSource{ID: d.text(), URL: d.text(), Owned: d.bool()})
	}
	r.Newest = RestorePoint{Key: d.text(), Time: model.Timestamp(d.int64())}
	r.Oldest = RestorePoint{Key: d.text(), Time: model.Timestamp(d.int64())}
	r.Restore.Point = RestorePoint{Key: d.text(), Time: model.Timestamp(d.int64())}
	r.Restore.Began = model.Timestamp(d.int64())
	r.Restore.FirstProducerID = model.ProducerID(d.int64())
	r.Restore.Attempt = d.uvarint()
}

func (r *BucketRecord) apply(e *editor) error {
	was := &e.next.Bucket
	changesID := was.ID != "" && r.ID != was.ID
	if r.Generation <= was.Generation || changesID {
		return fmt.Errorf("bucket %q in generation %d does not follow %q in %d", r.ID, r.Generation, was.ID, was.Generation)
	}
	e.next.Bucket = r.Bucket
	return nil
}
