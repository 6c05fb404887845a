package api

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/security/acl"
)

// DescribeCluster (key 60), v0–v2 (KIP-700).
//
// Behaviour: returns the cluster's id and its brokers, with their addresses on the client's listener. A tagged field of chronik's
// asks for what the console shows of this node: traffic, disks, changes, connections, and since when partitions are
// under-replicated. Another tagged field carries a request to the schema registry.
// Versions: v1 endpoint type (KIP-919); v2 fenced brokers.
// Divergence: chronik's controllers have no address for Kafka clients, so the endpoint
// type of controllers is refused.

// Endpoint types (KIP-919).
const (
	brokerEndpoints     = 1
	controllerEndpoints = 2
)

func (h *Handler) describeCluster(ctx context.Context, c call, r *kmsg.DescribeClusterRequest) (kmsg.Response, error) {
	if rest.IsCarrier(r) {
		return c.askRegistry(ctx, r), nil
	}
	resp := kmsg.NewPtrDescribeClusterResponse()
	resp.ControllerID, resp.EndpointType = -1, brokerEndpoints
	if r.Version >= 1 && r.EndpointType != brokerEndpoints {
		resp.ErrorCode = kerr.UnsupportedEndpointType.Code
		if r.EndpointType == controllerEndpoints {
			resp.ErrorCode = kerr.MismatchedEndpointType.Code
		}
		resp.ErrorMessage = new("this is a broker's address: ask for brokers")
		return resp, nil
	}
	resp.ClusterAuthorizedOperations = c.authorizedOperations(r.IncludeClusterAuthorizedOperations, acl.Cluster, acl.ClusterName)
	resp.ClusterID, resp.ControllerID = c.image.ClusterID, int32(h.controllerID(c.image))
	for b := range c.image.Brokers.All() {
		endpoint, ok := h.endpoint(c.image, b, c.Conn)
		if !ok || b.Fenced && !r.IncludeFencedBrokers {
			continue
		}
		resp.Brokers = append(resp.Brokers, describeBroker(b, endpoint))
	}
	slices.SortFunc(resp.Brokers, func(a, b kmsg.DescribeClusterResponseBroker) int { return int(a.NodeID - b.NodeID) })
	if q, ok := nodeinfo.ParseRequest(r); ok {
		report := c.report(q)
		if q.DeadLetters != nil {
			report.DeadLetters = c.reportDeadLetters(ctx, q.DeadLetters)
		}
		nodeinfo.PutReport(resp, report)
	}
	return resp, nil
}

func describeBroker(b *meta.Broker, endpoint meta.Endpoint) kmsg.DescribeClusterResponseBroker {
	out := kmsg.NewDescribeClusterResponseBroker()
	out.NodeID, out.Host, out.Port = int32(b.ID), endpoint.Host, int32(endpoint.Port)
	out.Rack, out.IsFenced = rackOf(b), b.Fenced
	return out
}
