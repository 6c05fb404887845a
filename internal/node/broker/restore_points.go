package broker

import (
	"github.com/chronik/chronik/internal/bucket/restorepoint"
	"github.com/chronik/chronik/internal/platform/objstore"
)

// newRestorePoints builds the service that writes restore points and sweeps the object store. It requires b.relay and
// b.tiered.
func (b *Broker) newRestorePoints() *restorepoint.Service {
	t := b.tiered
	store := func(folder string) objstore.Store {
		if source := b.storeOfFolder(folder); source != nil {
			return source
		}
		return t.store
	}
	return restorepoint.New(restorepoint.Options{
		Relay: b.relay, Quorum: b.quorum, Store: store, Bucket: t.bucket, Settings: b.settings, CutOff: b.cluster.cutOff,
		Secret: b.config.Remote.SecretKey, Owner: t.folder, Copier: t.copier, URL: b.config.Remote.Store.URL, Logger: b.logger,
	})
}
