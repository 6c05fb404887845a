package broker

import (
	"github.com/chronik/chronik/internal/bucket/restore"
	"github.com/chronik/chronik/internal/coordinator/sharestate"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/node/audit"
)

// newRestores builds the service for restores and bucket verification. It requires b.relay. A node without an object
// store has the service too, to tell clients that tiered storage is off.
func (b *Broker) newRestores() *restore.Service {
	o := restore.Options{
		Relay: b.relay, Submit: b.router.Submit, Voters: func() []model.NodeID { return b.quorum.Members().Voters },
		Open: b.openStore, Secret: b.config.Remote.SecretKey, Static: b.config.Static, Settings: b.settings, FS: b.fs, Dir: b.config.DataDir,
		AuditsToTopic: b.config.Audit.Destination == audit.Topic, Logger: b.logger, LowerShares: sharestate.Lower,
	}
	if store := b.config.Remote.Store; store != nil {
		o.Copier = b.copier
		o.URL, o.Store = store.URL, b.tiered.store
		o.Folder = b.tiered.folder
	}
	return restore.New(o)
}
