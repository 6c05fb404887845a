package api

import (
	"context"
	"net"
	"net/netip"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/node/registry"
	"github.com/chronik/chronik/internal/schema/rest"
)

// Registry is the schema registry. It checks the caller's rights, and records denials and changes.
type Registry interface {
	Serve(context.Context, registry.Caller, rest.Request) rest.Response
}

// askRegistry answers chronik's tagged field of DescribeCluster for the schema registry.
func (c call) askRegistry(ctx context.Context, carrier *kmsg.DescribeClusterRequest) kmsg.Response {
	resp := kmsg.NewPtrDescribeClusterResponse()
	r, err := rest.ParseRequest(carrier)
	if err != nil {
		resp.ErrorCode, resp.ErrorMessage = kerr.InvalidRequest.Code, new("the request for the schema registry is malformed")
		return resp
	}
	var port uint16
	if remote, ok := c.Conn.Remote.(*net.TCPAddr); ok {
		port = uint16(remote.Port)
	}
	caller := registry.Caller{
		Principal: c.Conn.Principal, Claim: c.Conn.Claim, Address: netip.AddrPortFrom(c.Conn.IP, port),
		Listener: c.Conn.Listener, ClientID: c.ClientID,
	}
	ctx, cancel := context.WithCancel(ctx) // which stops the stopwatch: the registry charges its work itself
	defer cancel()
	defer context.AfterFunc(c.h.Stopping, cancel)()
	c.h.Registry.Serve(ctx, caller, r).Put(resp)
	return resp
}
