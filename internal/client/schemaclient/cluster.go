// Package schemaclient takes requests to a schema registry: that of a chronik cluster, by Kafka's protocol, or any
// other, by HTTP. Package rest has the requests. Only idle HTTP connections have goroutines.
package schemaclient

import (
	"context"
	"fmt"
	"net/http"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/schema/rest"
)

// ErrUnsupported means that the node which has answered is Kafka.
const ErrUnsupported client.NeedsChronik = "the cluster has no schema registry of its own, since it is Apache Kafka: name the URL of a registry"

// Over returns a transport to a cluster's own registry, with the client's login. It does not need http.addr. The
// cluster is a *client.Cluster, or one of its nodes.
func Over(cluster kmsg.Requestor) rest.Transport {
	return func(ctx context.Context, r rest.Request) (rest.Response, error) {
		carrier, err := send(ctx, cluster, r)
		if err == nil {
			err = client.ResponseError(carrier.ErrorCode, carrier.ErrorMessage)
		}
		if err != nil {
			return rest.Response{}, fmt.Errorf("ask the cluster's schema registry: %w", err)
		}
		response, ok := rest.ParseResponse(carrier)
		if !ok {
			return rest.Response{}, ErrUnsupported
		}
		return response, nil
	}
}

// send sends a DELETE to one node. kgo would otherwise repeat it if a connection ends, and "latest" may be another
// version by then.
func send(ctx context.Context, to kmsg.Requestor, r rest.Request) (*kmsg.DescribeClusterResponse, error) {
	if cluster, ok := to.(*client.Cluster); ok && r.Method == http.MethodDelete {
		nodes, err := cluster.BrokerMetadata(ctx)
		if err != nil {
			return nil, err
		}
		to = cluster.Seed()
		if nodes.Controller >= 0 {
			to = cluster.Broker(nodes.Controller)
		}
	}
	return r.Encode().RequestWith(ctx, to)
}
