package api

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/wire"
)

// checkStoreFor refuses a setting that switches tiered storage on if this node has no object store. The controller does
// not see the nodes' configuration.
func (h *Handler) checkStoreFor(name string, value *string) error {
	if name != "remote.storage.enable" && name != "log.remote.storage.enable" || h.Static["remote.storage.url"] != "" ||
		value == nil || !strings.EqualFold(strings.TrimSpace(*value), "true") {
		return nil
	}
	return wire.Errorf(kerr.InvalidConfig, "%s needs an object store, and node %d has none. Set remote.storage.url on all nodes, "+
		"and restart them.", name, h.Node)
}
