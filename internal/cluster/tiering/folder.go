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

// markerBytesMax limits the download of a marker object, which contains only a cluster id.
const markerBytesMax = 4 << 10

// Folder creates and verifies the cluster's folder: the key prefix under which the cluster writes to the object store.
//
// The first node that needs the folder chooses a random name, writes the marker object <name>/cluster, and commits the
// name to the metadata. Every node reads the marker before its first upload. So a node that is configured with a
// different store cannot commit objects that the other nodes would not find.
type Folder struct {
	store    objstore.Store
	image    func() *meta.Image
	metadata partition.Metadata

	verified atomic.Pointer[string] // the folder's name, once this node has read the marker
	lock     chan struct{}          // a cancellable mutex, held while the folder is chosen or verified
	proposed string                 // the name whose marker this node may have written
}

// NewFolder returns the folder of the cluster that image describes.
func NewFolder(store objstore.Store, image func() *meta.Image, metadata partition.Metadata) *Folder {
	return &Folder{store: store, image: image, metadata: metadata, lock: make(chan struct{}, 1)}
}

// MarkerKey returns the key of a folder's marker.
func MarkerKey(id string) string { return id + "/cluster" }

// ID returns the folder's name (meta.Bucket.ID). It creates the folder if necessary, and verifies the marker. A
// successful result is cached.
func (f *Folder) ID(ctx context.Context) (string, error) {
	if id := f.verified.Load(); id != nil {
		return *id, nil
	}
	select {
	case f.lock <- struct{}{}:
		defer func() { <-f.lock }()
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

// choose returns the folder name in the metadata. If there is none, it first writes a marker and submits a new name.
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
	next.Generation++
	next.ID = f.proposed
	ctx, cancel := context.WithTimeout(ctx, controllerTimeout)
	defer cancel()
	if _, err := f.metadata.Submit(ctx, controller.UpdateBucket{Next: next}); err != nil {
		return "", err
	}
	if id := f.image().Bucket.ID; id != "" {
		return id, nil
	}
	return "", errors.New("the metadata was changed concurrently")
}

// marker returns the content of the marker object: the cluster id, which also shows an operator whose folder this is.
func (f *Folder) marker() []byte { return fmt.Appendf(nil, "%s\n", f.image().ClusterID) }

// verify checks that this node's store contains the folder's marker, with this cluster's id.
func (f *Folder) verify(ctx context.Context, id string) error {
	data, err := f.store.GetAll(ctx, MarkerKey(id), markerBytesMax)
	switch {
	case errors.Is(err, objstore.ErrNotFound):
		return fmt.Errorf("the object store lacks %s, so it is not the one that this cluster uses; give all nodes the same "+
			"remote.storage.url and remote.storage.endpoint, and make sure that a file:// directory is shared by all nodes", MarkerKey(id))
	case err != nil:
		return fmt.Errorf("read %s: %w", MarkerKey(id), err)
	case !bytes.Equal(data, f.marker()):
		return fmt.Errorf("%s in the object store does not have this cluster's id, %s", MarkerKey(id), f.image().ClusterID)
	}
	return nil
}
