package broker

import (
	"cmp"

	"github.com/chronik/chronik/internal/model"
)

// newClusterID is the id for a cluster that this node begins.
func (b *Broker) newClusterID() string {
	return cmp.Or(b.config.ClusterID, model.NewUUID().String())
}

// firstClusterID is the id to write if the metadata has none yet. The data directory's id
// wins over CLUSTER_ID, because release 0.2 has begun clusters without reading that variable.
func (b *Broker) firstClusterID() string {
	kept, given := b.dir.ClusterID(), b.config.ClusterID
	if kept == "" {
		return b.newClusterID()
	}
	if given != "" && given != kept {
		b.logger.Warn("CLUSTER_ID does not count: the data directory has another id", "given", given, "cluster", kept)
	}
	return kept
}
