package broker

import (
	"fmt"

	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/metadata/quorum"
)

// checkMigration refuses to migrate old metadata on a node with a setting that the old release has ignored, and that would now keep
// clients out. It changes no file, so the old release still starts.
func (b *Broker) checkMigration() error {
	deniesByDefault := b.config.Authorizer != nil && !b.config.Authorizer.AllowIfNoACL
	controllerWithClients := b.config.Cluster != nil && b.config.Cluster.ControllerOnly && len(b.config.Listeners) > 0
	if !deniesByDefault && !controllerWithClients {
		return nil
	}
	image, err := quorum.ReadImage(b.fs, b.config.DataDir, b.config.NodeID)
	if err != nil || !image.Version.NeedsMigration() {
		return nil //nolint:nilerr // metadata that cannot be read is reported, or replaced, when the quorum is opened
	}
	switch self := image.Brokers.ByID(b.config.NodeID); {
	case self == nil:
	case deniesByDefault && image.Version < meta.Version3:
		return fmt.Errorf("authorizer.class.name is set, and the data in %s has %s %s, which has no ACLs: after its migration, all "+
			"clients but super.users would be refused. Nothing has been changed. Start the nodes with allow.everyone.if.no.acl.found=true, "+
			"create the ACLs that your clients need, and then remove that setting", b.config.DataDir, meta.Feature, image.Version)
	case controllerWithClients && !self.ControllerOnly():
		return errBrokerAsController
	}
	return nil
}
