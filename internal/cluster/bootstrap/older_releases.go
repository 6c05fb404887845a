package bootstrap

import (
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/cluster/peer"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// MetObsolete is peer.Options.Obsolete. While the metadata is not migrated, the old node may belong to a cluster that serves. This
// node then stops before it can migrate anything, so the old release can be put back on it. Once the metadata is migrated, the
// old node can never serve again, and this node goes on without it.
func (n *Node) MetObsolete(obsolete *peer.ObsoleteError) {
	if n.quorum.Applied().Version < meta.Required {
		if n.halted.CompareAndSwap(false, true) {
			n.o.Fail(fmt.Errorf("%w. Or start the old release on this node again: its data is not migrated", obsolete))
		}
	} else if _, logged := n.obsolete.LoadOrStore(*obsolete, nil); !logged {
		n.logger.Warn("A node's release is too old for this cluster: upgrade that node", "node", obsolete.Node, "release", obsolete.Release())
	}
}

// explainUnmigrated rewrites the refusal of a registration by a controller that does not migrate metadata. Its own advice is to
// start an older release here. Other errors are returned as they are.
func explainUnmigrated(err error) error {
	refused, ok := errors.AsType[*wire.Error](err)
	if !ok || refused.Code != wire.CodeOf(kerr.UnsupportedVersion) {
		return err
	}
	for v := meta.Oldest; v < meta.Required; v++ {
		if strings.Contains(refused.Error(), v.String()+" is in force") {
			return fmt.Errorf("the cluster runs an earlier release with %s %s, and this release needs %s: "+
				"run chronik cluster upgrade, and then start this node again", meta.Feature, v, meta.Required)
		}
	}
	return err
}
