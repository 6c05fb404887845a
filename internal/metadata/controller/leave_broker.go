package controller

import (
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// LeaveBroker starts a broker's controlled shutdown. The broker gives up the partitions that others can lead, and
// leads the rest until it stops. Repeating the command also hands over partitions that others have since become able
// to lead.
type LeaveBroker struct {
	Node  model.NodeID
	Epoch model.BrokerEpoch
}

// Name implements Command.
func (LeaveBroker) Name() string { return "LeaveBroker" }

// Decide implements Command.
func (c LeaveBroker) Decide(image *meta.Image, _ Env) ([]meta.Record, any, error) {
	b, err := registered(image, c.Node, c.Epoch)
	if err != nil {
		return nil, nil, err
	}
	var records []meta.Record
	if !b.Leaving {
		records = append(records, &meta.BrokerChangeRecord{ID: c.Node, Epoch: c.Epoch, Fenced: b.Fenced, Leaving: true})
	}
	for t, i := range transferableLeaderships(image, c.Node) {
		records = append(records, &meta.PartitionChangeRecord{Topic: t.ID, Index: i, Elect: true, Leader: model.NoNode})
	}
	return records, BrokerChanged{}, nil
}
