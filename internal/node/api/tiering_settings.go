package api

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/wire"
)

// checkStoreFor rejects a setting that enables tiered storage if this node has no object store. The controller cannot
// check that, because it does not see the nodes' static configuration.
func (h *Handler) checkStoreFor(name string, value *string) error {
	isTieringSwitch := name == "remote.storage.enable" || name == "log.remote.storage.enable"
	enablesTiering := isTieringSwitch && value != nil && strings.EqualFold(strings.TrimSpace(*value), "true")
	if !enablesTiering || h.Static["remote.storage.url"] != "" {
		return nil
	}
	return wire.Errorf(kerr.InvalidConfig, "%s needs an object store, and node %d has none. Set remote.storage.url on all nodes, "+
		"and restart them.", name, h.Node)
}
