package tiering

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/objstore"
)

// markerBytesMax is far more than a marker has.
const markerBytesMax = 4 << 10

// Folder is the cluster's own folder in the object store. The first node that needs it chooses a random name, writes the
// marker object <name>/cluster, and then has the name committed. No node writes there before it has read the marker, so one
// that was given another store cannot commit objects which the others do not find.
type Folder struct {
	store    objstore.Store
	image    func() *meta.Image
	metadata partition.Metadata

	verified atomic.Pointer[string]
	turn     chan struct{} // capacity 1; held while the folder is chosen or verified
	proposed string        // the name whose marker this node may have written
}

// NewFolder returns the folder of the cluster that image describes.
func NewFolder(store objstore.Store, image func() *meta.Image, metadata partition.Metadata) *Folder {
	return &Folder{store: store, image: image, metadata: metadata, turn: make(chan struct{}, 1)}
}

// MarkerKey returns the key of a folder's marker.
func MarkerKey(id string) string { return id + "/cluster" }

// ID returns meta.Bucket.ID, once this node may write there. After the first success it makes no request.
func (f *Folder) ID(ctx context.Context) (string, error) {
	if id := f.verified.Load(); id != nil {
		return *id, nil
	}
	select {
	case f.turn <- struct{}{}:
		defer func() { <-f.turn }()
	case <-ctx.Done():
		return "", ctx.Err()
	}
	if id := f.verified.Load(); id != nil {
		return *id, nil
	}
	id, err := f.choose(ctx)
	if err != nil {
		return "", fmt.Errorf("create the cluster's folder in the object store: %w", err)
	}
	if err := f.verify(ctx, id); err != nil {
		return "", err
	}
	if f.proposed != "" && f.proposed != id {
		_ = f.store.Delete(ctx, []string{MarkerKey(f.proposed)}) // another node was first; a marker that stays does no harm
	}
	f.verified.Store(&id)
	return id, nil
}

// choose returns the committed name, and proposes one if there is none.
func (f *Folder) choose(ctx context.Context) (string, error) {
	next := f.image().Bucket
	if next.ID != "" {
		return next.ID, nil
	}
	if f.proposed == "" {
		random := model.NewUUID()
		f.proposed = hex.EncodeToString(random[:])
	}
	if err := f.store.Put(ctx, MarkerKey(f.proposed), f.marker()); err != nil {
		return "", err
	}
	next.Generation, next.ID = next.Generation+1, f.proposed
	ctx, cancel := context.WithTimeout(ctx, controllerTimeout)
	defer cancel()
	if _, err := f.metadata.Submit(ctx, controller.UpdateBucket{Next: next}); err != nil {
		return "", err
	}
	if id := f.image().Bucket.ID; id != "" {
		return id, nil
	}
	return "", errors.New("the metadata has changed meanwhile")
}

// marker returns the content of the marker: the cluster's id, for those who look at the bucket.
func (f *Folder) marker() []byte { return fmt.Appendf(nil, "%s\n", f.image().ClusterID) }

func (f *Folder) verify(ctx context.Context, id string) error {
	data, err := f.store.GetAll(ctx, MarkerKey(id), markerBytesMax)
	switch {
	case errors.Is(err, objstore.ErrNotFound):
		return fmt.Errorf("the object store lacks %s, so it is not the one that this cluster uses; give all nodes the same "+
			"remote.storage.url and remote.storage.endpoint, and a directory has to be one that they share", MarkerKey(id))
	case err != nil:
		return fmt.Errorf("read %s: %w", MarkerKey(id), err)
	case !bytes.Equal(data, f.marker()):
		return fmt.Errorf("%s in the object store does not have this cluster's id, %s", MarkerKey(id), f.image().ClusterID)
	}
	return nil
}
