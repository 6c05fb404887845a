package controller

import (
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// forgetAddresses returns the records that end the registrations of all other brokers, if the quorum has come up at new addresses
// (Env.MovedFrom). The nodes that have moved register again anyway. The others may be those of the cluster that this one is a copy of,
// so no node must dial them (ADR 41).
//
// It applies to the first registration after the move, which changes the controller's own address too. A node uses the registered
// addresses only after it has applied a registration since the move, and so never sees the old ones.
func (c RegisterBroker) forgetAddresses(image *meta.Image, env Env) []meta.Record {
	if self := image.Brokers.ByID(env.Node); env.MovedFrom == "" || self == nil || self.ClusterAddress != env.MovedFrom {
		return nil
	}
	var records []meta.Record
	for _, b := range image.Brokers.Sorted() {
		if b.ID == c.Node {
			continue
		}
		ended := *b
		ended.Incarnation, ended.Epoch, ended.ClusterAddress = env.NewID(), model.BrokerEpoch(env.Index), ""
		ended.Fenced, ended.Leaving, ended.RelaxedBefore = true, false, b.Relaxed || b.RelaxedBefore
		records = append(append(records, electAfter(image, b.ID, true)...), &meta.RegisterBrokerRecord{Broker: ended})
	}
	return records
}
