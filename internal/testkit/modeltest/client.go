package modeltest

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"reflect"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/node/api"
	"github.com/chronik/chronik/internal/testkit/inprocess"
)

const (
	// requestTimeoutMillis is how long a node may wait before it answers a request.
	requestTimeoutMillis = 1000
	// clientTimeout is how long a client waits for a response.
	clientTimeout = 3 * time.Second
)

var (
	errNotSent  = errors.New("no node takes the request")
	errNoAnswer = errors.New("no answer")
)

const clientID = "model"

// requester sends one request at a time and never retries, because the model has to know of each attempt.
type requester struct {
	id   string // the client id, if it is not the usual one
	host *inprocess.Host
	// plain has the connections that name no library. They take Produce, since the model's producers have their own way to give out
	// sequence numbers, and the requests with a chosen id. Each connection in drawn appears as a client of its own.
	plain, drawn [inprocess.Machines]connection
}

// connection is a requester's connection to a node.
type connection struct {
	net.Conn
	to *process // at the other end; nil: there is no connection
	as api.KnownClient
}

// drawClient returns a row of the nodes' table of clients' habits, or a library that has none. So the observer sees the answers to each.
func (w *world) drawClient() api.KnownClient {
	all := append(api.KnownClients(), api.KnownClient{Software: "unknown"})
	drawn := w.nextNumber() + uint64(time.Since(w.began).Milliseconds()) // the time differs between seeds
	return all[drawn%uint64(len(all))]
}

// connect returns the connection that takes a request to a node.
func (w *world) connect(n *node, req kmsg.Request) (*connection, error) {
	plain := w.client.id != "" || req.Key() == kmsg.Produce.Int16()
	c := &w.client.drawn[n.id]
	if plain {
		c = &w.client.plain[n.id]
	}
	if c.to == n.process {
		return c, nil
	}
	conn, err := w.client.host.Dial(context.Background(), inprocess.ClientAddress(n.id))
	if err != nil {
		return nil, err
	}
	*c = connection{Conn: w.observer.Wrap(conn)}
	if !plain {
		c.as = w.drawClient()
	}
	if c.as.Software != "" {
		versions := &kmsg.ApiVersionsRequest{Version: 3, ClientSoftwareName: c.as.Software, ClientSoftwareVersion: "v1.0.0"}
		if _, err := exchange(c, clientID, versions); err != nil {
			c.Close()
			return nil, err
		}
	}
	c.to = n.process
	return c, nil
}

// ask sends a request to a node. The error is errNotSent, errNoAnswer, or the response's top-level error code.
func ask[Response kmsg.Response](w *world, n *node, version int16, req kmsg.Request) (none Response, _ error) {
	if n == nil || !n.process.Serving() {
		return none, errNotSent
	}
	c, err := w.connect(n, req)
	if err != nil {
		return none, errNotSent
	}
	req.SetVersion(version)
	body, err := exchange(c, cmp.Or(w.client.id, c.as.ID, clientID), req)
	if err != nil {
		c.Close()
		c.to = nil
		return none, fmt.Errorf("%w from node %d: %w", errNoAnswer, n.id, err)
	}
	resp := req.ResponseKind()
	if err := resp.ReadFrom(body); err != nil {
		w.fail(kindNode, "node %d has sent a %T that cannot be read: %v", n.id, resp, err)
	}
	if code := reflect.ValueOf(resp).Elem().FieldByName("ErrorCode"); code.IsValid() {
		err = kerr.ErrorForCode(int16(code.Int()))
	}
	return resp.(Response), err
}

// send sends a request over a new connection, and does not wait for the response.
func (w *world) send(n *node, version int16, req kmsg.Request) {
	if n == nil {
		return
	}
	conn, err := w.client.host.Dial(context.Background(), inprocess.ClientAddress(n.id))
	if err != nil {
		return
	}
	req.SetVersion(version)
	go func() {
		defer conn.Close()
		_, _ = exchange(w.observer.Wrap(conn), clientID, req)
	}()
}

// exchange sends a request, and returns the body of its response.
func exchange(conn net.Conn, id string, req kmsg.Request) ([]byte, error) {
	if err := conn.SetDeadline(time.Now().Add(clientTimeout)); err != nil {
		return nil, err
	}
	if _, err := conn.Write(kmsg.NewRequestFormatter(kmsg.FormatterClientID(id)).AppendRequest(nil, req, 0)); err != nil {
		return nil, err
	}
	var size [4]byte
	if _, err := io.ReadFull(conn, size[:]); err != nil {
		return nil, err
	}
	frame := make([]byte, binary.BigEndian.Uint32(size[:]))
	if _, err := io.ReadFull(conn, frame); err != nil {
		return nil, err
	}
	if req.IsFlexible() {
		return frame[5:], nil // the correlation id, and no tags
	}
	return frame[4:], nil
}

// operatorOptions returns the options of a real client on the operator's machine.
func (w *world) operatorOptions(bootstrap ...*node) client.Options {
	return w.optionsOn(w.network.Attach(operatorMachine), bootstrap)
}

func (w *world) optionsOn(host *inprocess.Host, bootstrap []*node) client.Options {
	return client.Options{
		Servers: clientAddresses(bootstrap), Timeout: clientTimeout,
		Dial: func(ctx context.Context, _, address string) (net.Conn, error) {
			ctx, cancel := context.WithTimeout(ctx, clientTimeout) // as the default dialer does, so that a silent node is passed over
			defer cancel()
			conn, err := host.Dial(ctx, address)
			if err != nil {
				return nil, err
			}
			return w.observer.Wrap(conn), nil
		},
	}
}

func clientAddresses(nodes []*node) (all []string) {
	for _, n := range nodes {
		all = append(all, inprocess.ClientAddress(n.id))
	}
	return all
}

// anyNode returns one of the serving nodes in turn, preferring those without faults; nil if none serves.
func (w *world) anyNode() *node {
	var found *node
	first := int(w.nextNumber())
	for i := range w.nodes {
		n := w.node(first + i)
		if !n.process.Serving() {
			continue
		}
		found = n
		if !slices.Contains(w.faulty, n) {
			break
		}
	}
	return found
}

// Types of keys in FindCoordinator.
const (
	groupKey       = 0
	transactionKey = 1
)

// coordinator returns the coordinator of a group or a transactional id, or nil if none is known.
func (w *world) coordinator(keyType int8, key string) *node {
	resp, err := ask[*kmsg.FindCoordinatorResponse](w, w.anyNode(), 4,
		&kmsg.FindCoordinatorRequest{CoordinatorType: keyType, CoordinatorKeys: []string{key}})
	if err != nil || resp.Coordinators[0].ErrorCode != 0 {
		return nil
	}
	return w.node(int(resp.Coordinators[0].NodeID))
}

// isAny reports whether err is one of some errors.
func isAny(err error, some ...error) bool {
	return slices.ContainsFunc(some, func(e error) bool { return errors.Is(err, e) })
}

// fatal reports whether a node has answered with an error that clients do not retry.
func fatal(err error) bool {
	code, answered := errors.AsType[*kerr.Error](err)
	return answered && !code.Retriable && !errors.Is(err, kerr.ConcurrentTransactions)
}
