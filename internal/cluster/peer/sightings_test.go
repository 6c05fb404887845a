package peer

import (
	"context"
	"errors"
	"net"
	"strings"
	"syscall"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/testkit/require"
)

// startWithStaleDNS starts a node for which every name leads to an address where nobody listens.
func startWithStaleDNS(t *testing.T, node model.NodeID, where *addresses) *host {
	t.Helper()
	return startHost(t, hostOptions{node: node, where: where, ready: func(n *Network) {
		dial := n.dial
		n.dial = func(ctx context.Context, address string) (net.Conn, error) {
			if strings.HasPrefix(address, "pod:") {
				return nil, syscall.ECONNREFUSED
			}
			return dial(ctx, address)
		}
	}})
}

// useName replaces the host in a node's address by a name.
func (a *addresses) useName(node model.NodeID) {
	a.set(node, strings.Replace(a.one(node), "127.0.0.1", "pod", 1))
}

func (h *host) reach(ctx context.Context, node model.NodeID) error {
	conn, _, err := h.connect(ctx, node, PurposeStream, Shard{})
	if err == nil {
		h.drop(conn)
	}
	return err
}

func TestANodeWhoseNameIsStaleIsDialedWhereItWasSeen(t *testing.T) {
	where := new(addresses)
	old, replaced, other := startWithStaleDNS(t, 1, where), startWithStaleDNS(t, 2, where), startWithStaleDNS(t, 3, where)
	where.useName(2)
	refused := func(from *host) {
		t.Helper()
		if err := from.reach(t.Context(), 2); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Fatalf("node %d: %v", from.node, err)
		}
	}
	refused(old)
	refused(other)

	require.NoError(t, replaced.reach(t.Context(), 1))
	require.NoError(t, old.reach(t.Context(), 2))

	refused(other)
	require.NoError(t, other.reach(t.Context(), 1)) // which says where node 2 is
	require.NoError(t, other.reach(t.Context(), 2))

	replaced.stop()
	refused(old)
	if _, ok := old.sightings.instead(2, where.one(2)); ok {
		t.Error("a sighting that has failed is kept")
	}
}

// Behind NAT, a node's connections come from an address at which another node may listen.
func TestAnotherNodeAtASightingIsNoRejection(t *testing.T) {
	where := new(addresses)
	a, b := startWithStaleDNS(t, 1, where), startWithStaleDNS(t, 2, where)
	startWithStaleDNS(t, 3, where)
	require.NoError(t, b.reach(t.Context(), 1))
	where.set(2, where.one(3))
	where.useName(2)
	for range 2 {
		if err := a.reach(t.Context(), 2); !errors.Is(err, syscall.ECONNREFUSED) || len(a.got.rejected) > 0 {
			t.Fatalf("%v, and %d rejections", err, len(a.got.rejected))
		}
	}
}
