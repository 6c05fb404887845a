package api

import (
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
)

// connectionBytes estimates the memory of a connection in a report, as a structure and as JSON.
const connectionBytes = 1 << 10

// reportConnections lists the connections to this node. The caller has checked DESCRIBE on the cluster.
func (c call) reportConnections(q *nodeinfo.ConnectionQuery) *nodeinfo.Connections {
	return q.Select(func(yield func(nodeinfo.Connection) bool) {
		for open := range c.h.Report.Connections {
			if !yield(nodeinfo.Connection{
				Node: int32(c.h.Node), Number: open.Number, ClientID: open.ClientID, User: open.User, Mechanism: open.Mechanism,
				Address: open.Address(), Listener: open.Listener, SoftwareName: open.Software.Name, SoftwareVersion: open.Software.Version,
				Since: open.Opened.UnixMilli(), Active: open.Active.UnixMilli(),
				Requests: open.Requests, BytesIn: open.BytesRead, BytesOut: open.BytesWritten,
			}) {
				return
			}
		}
	})
}
