package broker

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/bucket/tiering"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/log/tier"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/objstore/open"
	"github.com/chronik/chronik/internal/platform/vfs"
)

const (
	// copyMemoryShare limits the buffers of uploads to 1/copyMemoryShare of the available memory.
	copyMemoryShare = 8
	// evictionLogInterval is the minimum time between warnings that low disk space overrides local retention.
	evictionLogInterval = 10 * time.Minute
	// sourceStoresMax limits the cached clients for other stores than the node's own.
	sourceStoresMax = 16
	// storeURLFile, in the data directory, has the remote.storage.url with which the node has run before its cluster wrote there.
	storeURLFile = "store-url-checkpoint"
)

// tiered holds the components of tiered storage. Broker.tiered is nil on a node without an object store.
type tiered struct {
	link   *objstore.Link // carries the traffic of all stores
	store  *objstore.Meter
	direct objstore.Store // the same store, with a meter of its own
	bucket *tier.Bucket
	folder *tiering.Folder
	copier *tiering.Copier

	refusal error // why the store could not be used at the start

	evictionLogged time.Time // when evictCopied last warned; used only by the purger's goroutine

	mu      sync.Mutex
	sources map[string]objstore.Store // the stores of restore sources, by URL
	routes  sync.Map                  // the results of storeOfFolder, by meta.BucketSource
}

// openTiering opens the node's object store, if it has one. It runs before the partitions are built, which read from it.
func (b *Broker) openTiering(ctx context.Context) error {
	store := b.givenStore
	c := b.config.Remote.Store
	if c == nil {
		return nil
	}
	var refusal error
	if store == nil {
		store, refusal = b.config.Remote.Open(ctx, b.logger)
	}
	if refusal != nil {
		refused, ok := errors.AsType[*objstore.RefusedError](refusal)
		served, _ := b.dirs.HasServed() // in doubt, the store's refusal is the clearer error
		if !ok || store == nil || !served && !refused.NoDirectory {
			return refusal
		}
	}
	link, values := objstore.NewLink(), b.remoteValues(nil)
	link.SetLimits(values.CopyRate, values.FetchRate)
	t := &tiered{link: link, store: link.Meter(store), direct: link.Meter(store), refusal: refusal, sources: make(map[string]objstore.Store)}
	t.bucket = tier.New(tier.Options{
		Store: t.store, Route: b.storeOfFolder, ObjectBytes: values.ObjectBytes, CacheBytes: b.config.Remote.CacheBytes,
		Throttled: link.ThrottlesFetches, Checksums: t.store.Checksums(), Logger: b.logger,
	})
	t.folder = b.newFolder(t.store)
	b.tiered = t
	return nil
}

// checkStoreRefusal decides about a store that has refused a node which has run before, or whose directory is missing, once
// the metadata is current. If the cluster has used its store, or this node has run with it, that is an outage, and otherwise
// a wrong setting.
func (b *Broker) checkStoreRefusal() error {
	t := b.tiered
	if t == nil {
		return nil
	}
	bucket, path, url := &b.quorum.Image().Bucket, filepath.Join(b.config.DataDir, storeURLFile), b.config.Remote.Store.URL
	last, _ := vfs.ReadFile(b.fs, path, int64(len(url))) // without it the store counts as new
	switch known := bucket.ID != "" || len(bucket.Sources) > 0 || string(last) == url; {
	case t.refusal != nil && !known:
		return t.refusal
	case t.refusal != nil:
		b.logger.Warn("The object store cannot be used; the node starts anyway, and copies once it can", "error", t.refusal)
	case !known:
		if err := vfs.WriteFileAtomically(b.fs, path, []byte(url)); err != nil {
			b.logger.Warn("The object store's URL is not noted, so the next start may need the store", "error", err)
		}
	}
	return nil
}

// buildTiering builds the copier and the restore point service. The partitions and the coordinators must be built first.
func (b *Broker) buildTiering() {
	t := b.tiered
	if t == nil {
		return
	}
	t.copier = tiering.New(tiering.Options{
		Node: b.config.NodeID, Partitions: b.partitions, Bucket: t.bucket, Folder: t.folder, Metadata: b.router, Static: b.config.Static,
		RetentionInterval: b.config.Storage.RetentionCheckInterval, MemoryBytes: b.config.Memory.AvailableBytes / copyMemoryShare,
		Relay: b.relay, Logger: b.logger,
	})
	b.points = b.newRestorePoints()
}

// copier returns the node's copier, or nil without an object store.
func (b *Broker) copier() *tiering.Copier {
	if b.tiered == nil {
		return nil
	}
	return b.tiered.copier
}

// shortenRemoteLog is tiering.Copier.Shorten, for the active controller. It returns nil in a cluster without an object store.
func (b *Broker) shortenRemoteLog(
	ctx context.Context, image *meta.Image, t *meta.Topic, p model.Partition, end model.Offset,
) (*model.RemoteLog, error) {
	if err := image.CheckNeeded(b.config.NodeID, settings.StoreURL, settings.StoreEncryption, settings.StoreKeyID); err != nil || b.tiered == nil {
		return nil, err
	}
	return b.tiered.copier.Shorten(ctx, image, t, p, end)
}

// startTiering starts the components that write to the store. The node must have applied its own registration.
func (b *Broker) startTiering(running *stages) {
	t := b.tiered
	if t == nil {
		return
	}
	running.start("folder", t.folder.Run)
	running.start("copier", t.copier.Run)
	running.start("restore points", b.points.Run)
	running.start("refills", b.refillLogs)
}

// applyTiering passes a metadata change to the read cache and the copier, after the partitions have applied the change.
func (b *Broker) applyTiering(delta meta.Delta, image *meta.Image) {
	t := b.tiered
	if t == nil {
		return
	}
	if len(delta.Configs)+len(delta.Brokers) > 0 || b.appliedImage.Load() == nil {
		values := b.remoteValues(image)
		t.bucket.SetReaders(values.Readers)
		t.link.SetLimits(values.CopyRate, values.FetchRate)
	}
	t.copier.Apply(delta, image)
}

// remoteValues returns this node's tiered storage settings. If image is nil, only the static settings count. A dedicated controller
// keeps to the brokers' limits.
func (b *Broker) remoteValues(image *meta.Image) settings.RemoteValues {
	if image == nil {
		return settings.Layers{Static: b.config.Static}.RemoteValues()
	}
	if len(b.config.Listeners) == 0 {
		return b.settings.In(image).RemoteValues()
	}
	return image.TopicLayers(new(meta.Topic), b.config.NodeID, b.config.Static).RemoteValues()
}

// ownStore returns the store at remote.storage.url, or nil. Its calls do not affect the store's reported health.
func (b *Broker) ownStore() objstore.Store {
	if b.tiered == nil {
		return nil
	}
	return b.tiered.direct
}

// storeOfFolder returns the store of a folder that the cluster was restored from. nil tells the caller to use the
// node's own store.
func (b *Broker) storeOfFolder(id string) objstore.Store {
	t := b.tiered
	for _, source := range b.quorum.Applied().Bucket.Sources {
		if source.ID != id {
			continue
		}
		if store, ok := t.routes.Load(source); ok {
			return store.(objstore.Store)
		}
		store := tiering.SourceStore(t.store, source, b.openStore)
		if store != objstore.Store(t.store) { // a URL that could not be opened is tried again
			t.routes.Store(source, store)
		}
		return store
	}
	return nil
}

// openStore returns the store at a URL. It uses the endpoint and the credentials of the node's own store.
func (b *Broker) openStore(url string) (objstore.Store, error) {
	t := b.tiered
	own := b.config.Remote.Store
	location, err := objstore.ParseURL(url)
	switch {
	case t == nil:
		return nil, errors.New("this node has no object store; set remote.storage.url on all nodes, and restart them")
	case err != nil:
		return nil, err
	case own.URL == location.String():
		return t.store, nil
	case !strings.HasPrefix(own.URL, location.Scheme+":"):
		return nil, fmt.Errorf("%s has a different URL scheme than remote.storage.url, %s, whose endpoint and credentials are used", location, own.URL)
	}
	c := *own
	c.URL = location.String()
	t.mu.Lock()
	defer t.mu.Unlock()
	if store := t.sources[c.URL]; store != nil {
		return store, nil
	}
	var store objstore.Store
	if b.openOther != nil {
		store, err = b.openOther(c.URL)
	} else {
		store, err = open.Open(c)
	}
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", c.URL, err)
	}
	if len(t.sources) >= sourceStoresMax {
		clear(t.sources)
	}
	t.sources[c.URL] = t.link.Meter(store)
	return t.sources[c.URL], nil
}

// evictCopied frees space on nearly full disks by deleting records that are in the object store, regardless of local
// retention. It reports whether any partition had such records.
func (b *Broker) evictCopied(ctx context.Context) bool {
	t := b.tiered
	if t == nil {
		return false
	}
	n := t.copier.EvictCopied(ctx)
	if n > 0 && time.Since(t.evictionLogged) > evictionLogInterval {
		t.evictionLogged = time.Now()
		b.logger.Warn("A disk is low on space: records that are in the object store leave it before their local retention is over",
			"partitions", n, "advice", "lower local.retention.bytes or local.retention.ms, or make the disk larger")
	}
	return n > 0
}
