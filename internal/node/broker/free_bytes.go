package broker

import (
	"context"
	"encoding/json"

	"github.com/chronik/chronik/internal/cluster/membership"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/balance"
)

// freeBytesOf returns the disk space that a node has for new replicas; negative if it does not know.
func (b *Broker) freeBytesOf(ctx context.Context, node model.NodeID) (int64, error) {
	if node == b.config.NodeID {
		return b.loadReport().FreeBytes, nil
	}
	var report balance.Report
	answer, err := b.relay.Send(ctx, node, membership.KindLoadReport, nil)
	if err == nil {
		err = json.Unmarshal(answer, &report)
	}
	return report.FreeBytes, err
}
