package broker

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/cluster/tiering"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/log/tier"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/objstore/open"
)

const (
	// copyMemoryShare is the fraction of the memory (1/8) that objects may take while they are uploaded.
	copyMemoryShare = 8
	// evictionLogInterval is how often it is logged that a disk goes on evicting.
	evictionLogInterval = 10 * time.Minute
	// sourceStoresMax is how many stores besides its own a node keeps open.
	sourceStoresMax = 16
)

// tiered has the components of tiered storage. A node without an object store has none.
type tiered struct {
	store  *objstore.Meter
	direct objstore.Store // store without its meter
	bucket *tier.Bucket
	folder *tiering.Folder
	copier *tiering.Copier

	evictionLogged time.Time // only the purger uses it

	mu      sync.Mutex
	sources map[string]objstore.Store // by URL
}

// openTiering opens the node's object store, if it has one. It runs before the partitions are built, which read from it.
func (b *Broker) openTiering(ctx context.Context) error {
	store, c := b.givenStore, b.config.Remote.Store
	if c == nil {
		return nil
	}
	if store == nil {
		var err error
		if store, err = b.config.Remote.Open(ctx, b.logger); err != nil {
			return err
		}
	}
	t := &tiered{store: objstore.Metered(store), direct: store, sources: make(map[string]objstore.Store)}
	t.bucket = tier.New(tier.Options{
		Store: t.store, Route: b.storeOfFolder, ObjectBytes: b.remoteValues(nil).ObjectBytes, CacheBytes: b.config.Remote.CacheBytes,
		Logger: b.logger,
	})
	t.folder = tiering.NewFolder(t.store, b.quorum.Image, b.router)
	b.tiered = t
	return nil
}

// buildTiering builds the components that need the partitions and the coordinators.
func (b *Broker) buildTiering() {
	t := b.tiered
	if t == nil {
		return
	}
	b.points = b.newRestorePoints()
	t.copier = tiering.New(tiering.Options{
		Node: b.config.NodeID, Partitions: b.partitions, Bucket: t.bucket, Folder: t.folder, Metadata: b.router, Static: b.config.Static,
		RetentionInterval: b.config.Storage.RetentionCheckInterval, MemoryBytes: b.config.Memory.AvailableBytes / copyMemoryShare,
		Logger: b.logger,
	})
}

// startTiering starts the components that write to the store. The node has applied its registration.
func (b *Broker) startTiering(running *stages) {
	t := b.tiered
	if t == nil {
		return
	}
	running.start("copier", t.copier.Run)
	running.start("restore points", b.points.Run)
}

// applyTiering passes on metadata that the partitions have applied.
func (b *Broker) applyTiering(delta meta.Delta, image *meta.Image) {
	t := b.tiered
	if t == nil {
		return
	}
	if len(delta.Configs) > 0 || b.appliedImage.Load() == nil {
		values := b.remoteValues(image)
		t.bucket.SetLimits(values.Readers, values.FetchRate)
	}
	t.copier.Apply(delta, image)
}

// remoteValues returns this node's settings for tiered storage; without an image, as of its start.
func (b *Broker) remoteValues(image *meta.Image) settings.RemoteValues {
	if image == nil {
		return settings.Layers{Static: b.config.Static}.RemoteValues()
	}
	return image.TopicLayers(new(meta.Topic), b.config.NodeID, b.config.Static).RemoteValues()
}

// ownStore returns the store at remote.storage.url, or nil. Calls to it neither raise nor clear the alarm of a failing store.
func (b *Broker) ownStore() objstore.Store {
	if b.tiered == nil {
		return nil
	}
	return b.tiered.direct
}

// storeOfFolder returns the store of a folder that the cluster was restored from, or nil for the node's own.
func (b *Broker) storeOfFolder(id string) objstore.Store {
	for _, source := range b.quorum.Applied().Bucket.Sources {
		if source.ID != id {
			continue
		}
		store, err := b.openStore(source.URL)
		if err != nil {
			b.logger.Debug("a restored cluster's source cannot be opened", "error", err)
		}
		return store // after an error the own store is tried: the objects may have been moved there
	}
	return nil
}

// openStore returns the store at a URL, with the endpoint and the credentials of the node's own.
func (b *Broker) openStore(url string) (objstore.Store, error) {
	t, own := b.tiered, b.config.Remote.Store
	location, err := objstore.ParseURL(url)
	switch {
	case t == nil:
		return nil, errors.New("this node has no object store; set remote.storage.url on all nodes, and restart them")
	case err != nil:
		return nil, err
	case own.URL == location.String():
		return t.store, nil
	case !strings.HasPrefix(own.URL, location.Scheme+":"):
		return nil, fmt.Errorf("%s is of another kind than remote.storage.url, %s, whose endpoint and credentials are used", location, own.URL)
	}
	c := *own
	c.URL = location.String()
	t.mu.Lock()
	defer t.mu.Unlock()
	if store := t.sources[c.URL]; store != nil {
		return store, nil
	}
	store, err := open.Open(c)
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", c.URL, err)
	}
	if len(t.sources) >= sourceStoresMax {
		clear(t.sources)
	}
	t.sources[c.URL] = objstore.Metered(store)
	return t.sources[c.URL], nil
}

// evictCopied removes what is in the object store from the disks that are low on space, and reports whether there was any.
func (b *Broker) evictCopied(ctx context.Context) bool {
	t := b.tiered
	if t == nil {
		return false
	}
	n := b.partitions.EvictCopied(ctx)
	if n > 0 && time.Since(t.evictionLogged) > evictionLogInterval {
		t.evictionLogged = time.Now()
		b.logger.Warn("A disk is low on space: records that are in the object store leave it before their local retention is over",
			"partitions", n, "advice", "lower local.retention.bytes or local.retention.ms, or make the disk larger")
	}
	return n > 0
}
