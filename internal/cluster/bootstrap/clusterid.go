package bootstrap

import (
	"cmp"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/datadir"
)

// newClusterID returns the id for a new cluster: the configured one, or else a random one.
func newClusterID(configured string) string { return cmp.Or(configured, model.NewUUID().String()) }

// InitialClusterID returns the id to write if the metadata has none yet: that of the data directory, or else that for a new cluster.
func InitialClusterID(dir *datadir.Directory, configured string) string {
	return cmp.Or(dir.ClusterID(), newClusterID(configured))
}
