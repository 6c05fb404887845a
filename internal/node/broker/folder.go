package broker

import (
	"context"
	"time"

	"github.com/chronik/chronik/internal/bucket/restorepoint"
	"github.com/chronik/chronik/internal/bucket/tiering"
	"github.com/chronik/chronik/internal/cluster/membership"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/objstore"
)

// An idle node checks the cluster's folder every log.retention.check.interval.ms, within these bounds.
const (
	folderCheckMin = 10 * time.Second
	folderCheckMax = 5 * time.Minute
)

// newFolder builds the cluster's folder in the node's object store.
func (b *Broker) newFolder(store objstore.Store) *tiering.Folder {
	return tiering.NewFolder(tiering.FolderOptions{
		Node: b.config.NodeID, Store: store, URL: b.config.Remote.Store.URL, Image: b.quorum.Image, Metadata: b.router,
		Ask: func(ctx context.Context, node model.NodeID, body []byte) ([]byte, error) {
			return b.relay.Send(ctx, node, membership.KindStoreProbe, body)
		},
		NewestPoint:     restorepoint.NewestGeneration,
		PointGeneration: restorepoint.GenerationOf,
		CheckInterval:   min(max(b.config.Storage.RetentionCheckInterval, folderCheckMin), folderCheckMax),
		Logger:          b.logger,
	})
}

// folder returns the cluster's folder, or nil on a node without an object store.
func (b *Broker) folder() *tiering.Folder {
	if b.tiered == nil {
		return nil
	}
	return b.tiered.folder
}
