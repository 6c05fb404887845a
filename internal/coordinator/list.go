package coordinator

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// ListLed calls list for each partition of a coordinator's topic that a node leads, and returns the first error. topic returns the topic
// in the node's newest metadata, or nil.
//
// Clients merge the lists of all nodes, so an answer without an error has to be complete. A partition is left out only if the metadata
// names another leader by now. If it still names this node, which has no shard yet or may not serve the partition, the result is ErrLoading.
// That is the one error which all clients retry, for both groups and transactions.
func ListLed(node model.NodeID, topic func() *meta.Topic, list func(model.Partition) error) error {
	leads := func(t *meta.Topic, i int) bool {
		return t != nil && i < len(t.Partitions) && t.Partitions[i].Leader == node
	}
	began := topic()
	if began == nil {
		return nil
	}
	for i := range began.Partitions {
		if !leads(began, i) {
			continue
		}
		switch err := list(model.Partition(i)); {
		case err == nil:
		case !errors.Is(CodeOf(err), kerr.NotCoordinator):
			return err
		case leads(topic(), i):
			return ErrLoading
		}
	}
	return nil
}
