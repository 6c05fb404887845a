// Package forward tells a node for whom a gateway has opened a connection, so that ACLs, the limits by address and the
// audit log see that user.
//
// No node believes an address or a name that arrives at a client listener. The gateway sends a random ticket instead, and
// the receiver gets the User from the gateway's node, over the cluster port:
//
//	gateway ── ApiVersions with a ticket ──▶ any node
//	Tickets ◀──────────── Redeem ─────────── that node
//	gateway ◀──── accepted, or no tag ────── that node; SASL follows unless the User is logged in
//
// A ticket works once, and only while the gateway waits for that response. The package keeps no
// goroutine.
package forward

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/extension"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/security/acl"
)

const (
	// RedeemMax is how long a node waits for the one that has issued a ticket.
	RedeemMax = time.Second
	// presentMax is how long the gateway waits for the response to a ticket.
	presentMax = 3 * RedeemMax
)

// Ticket is the id of the issuing node in four bytes, big-endian, and then 16 random bytes.
type Ticket [20]byte

// Issuer returns the node that can redeem the ticket.
func (t Ticket) Issuer() model.NodeID { return model.NodeID(binary.BigEndian.Uint32(t[:])) }

// TicketOf returns the ticket of a request, if it has one.
func TicketOf(r *kmsg.ApiVersionsRequest) (t Ticket, found bool) {
	value, _ := wire.Tagged(&r.UnknownTags, extension.GatewayTicketTag)
	copy(t[:], value)
	return t, len(value) == len(t)
}

// Accepted returns the response to a ticket that was redeemed.
func Accepted(version int16) *kmsg.ApiVersionsResponse {
	resp := kmsg.NewPtrApiVersionsResponse()
	resp.Version = version
	resp.UnknownTags.Set(extension.GatewayTicketTag, nil)
	return resp
}

// User is whom a ticket stands for.
type User struct {
	Address netip.Addr
	// Principal is set if the gateway's node has authenticated the user.
	Principal model.Principal
	Claim     acl.Claim `json:",omitempty"` // of the token that the user has logged in with
}

// IsLoggedIn reports whether the connection gets the principal, without a login of its own.
func (u User) IsLoggedIn() bool { return u.Principal != model.Principal{} }

// Tickets holds the tickets that one node's gateways are presenting. The zero value is ready, and may be used concurrently.
type Tickets struct {
	users sync.Map // Ticket → User
}

// Redeem returns the user, and voids the ticket. The user's address is invalid if the ticket is.
func (ts *Tickets) Redeem(t Ticket) User {
	found, _ := ts.users.LoadAndDelete(t)
	user, _ := found.(User)
	return user
}

// Present tells the node at the other end of a new connection who the user is, and reports whether it has accepted
// that. After an error the connection is useless.
func (ts *Tickets) Present(ctx context.Context, conn net.Conn, issuer model.NodeID, user User) (accepted bool, _ error) {
	var t Ticket
	binary.BigEndian.PutUint32(t[:], uint32(issuer))
	_, _ = rand.Read(t[4:]) // never fails
	ts.users.Store(t, user)
	defer ts.users.Delete(t)

	ctx, cancel := context.WithTimeout(ctx, presentMax)
	defer cancel()
	keep := context.AfterFunc(ctx, func() { conn.Close() })
	req := kmsg.NewPtrApiVersionsRequest()
	req.Version, req.ClientSoftwareName, req.ClientSoftwareVersion = 3, "chronik-gateway", "unknown" // the first version with tags
	req.UnknownTags.Set(extension.GatewayTicketTag, t[:])
	resp, err := client.Ask[*kmsg.ApiVersionsResponse](conn, req)
	if !keep() {
		err = ctx.Err()
	}
	if err != nil {
		return false, &net.OpError{Op: "dial", Net: "tcp", Addr: conn.RemoteAddr(), Err: err}
	}
	_, accepted = wire.Tagged(&resp.UnknownTags, extension.GatewayTicketTag)
	return accepted, conn.SetDeadline(time.Time{})
}
