package meta

import (
	"encoding/binary"
	"fmt"

	"github.com/chronik/chronik/internal/kafka/model"
)

// Bucket is what the cluster as a whole has in the object store (ADR 34). The zero value means nothing.
type Bucket struct {
	// Generation grows by one with every change.
	Generation int64
	// ID is the random name of the folder below remote.storage.url that this cluster writes to. It never changes once it
	// is set. The cluster id would not do, since an operator may give a restored cluster the old one.
	ID string
	// Sources lists the folders of the clusters that this one was restored from. Its manifests may name their objects.
	Sources []BucketSource
	// Newest and Oldest are the ends of the restore points that are kept.
	Newest, Oldest RestorePoint
}

// BucketSource is the folder of another cluster.
type BucketSource struct {
	ID, URL string
	// Owned is set once this cluster has taken the folder over, and so deletes there what it no longer needs.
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
	for _, p := range []RestorePoint{r.Newest, r.Oldest} {
		b = binary.AppendVarint(appendText(b, p.Key), int64(p.Time))
	}
	return b
}

func (r *BucketRecord) decode(d *decoder) {
	r.Generation, r.ID = d.int64(), d.text()
	for range d.count(3) {
		r.Sources = append(r.Sources, BucketSource{ID: d.text(), URL: d.text(), Owned: d.bool()})
	}
	r.Newest = RestorePoint{Key: d.text(), Time: model.Timestamp(d.int64())}
	r.Oldest = RestorePoint{Key: d.text(), Time: model.Timestamp(d.int64())}
}

func (r *BucketRecord) apply(e *editor) error {
	if was := &e.next.Bucket; r.Generation <= was.Generation || was.ID != "" && r.ID != was.ID {
		return fmt.Errorf("bucket %q in generation %d does not follow %q in %d", r.ID, r.Generation, was.ID, was.Generation)
	}
	e.next.Bucket = r.Bucket
	return nil
}
