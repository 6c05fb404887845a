package broker

import (
	"github.com/chronik/chronik/internal/cluster/restorepoint"
	"github.com/chronik/chronik/internal/platform/objstore"
)

// newRestorePoints is called on a node with an object store, once the relay is built.
func (b *Broker) newRestorePoints() *restorepoint.Service {
	t := b.tiered
	store := func(folder string) objstore.Store {
		if source := b.storeOfFolder(folder); source != nil {
			return source
		}
		return t.store
	}
	return restorepoint.New(restorepoint.Options{
		Relay: b.relay, Quorum: b.quorum, Store: store, Bucket: t.bucket, Folder: t.folder.ID, Static: b.config.Static,
		Secret: b.config.Remote.SecretKey, Logger: b.logger,
	})
}
