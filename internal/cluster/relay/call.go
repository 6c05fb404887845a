package relay

import (
	"bytes"
	"context"
	"encoding/gob"
	"encoding/json"
	"fmt"

	"github.com/chronik/chronik/internal/cluster/peer"
	"github.com/chronik/chronik/internal/kafka/model"
)

// Call describes both ends of one kind of request between nodes, with requests of type Q and responses of type A.
//
// A request to this node goes straight to Serve. Nothing is encoded or copied then, and an error keeps its type; that of
// another node arrives as a *peer.RemoteError.
type Call[Q, A any] struct {
	Relay  *Relay
	Kind   peer.Kind
	Format Format[Q, A]
	Serve  func(context.Context, Q) (A, error)
}

// Send has a node serve a request, and waits for the response. The node may be this one.
func (c Call[Q, A]) Send(ctx context.Context, node model.NodeID, request Q) (none A, _ error) {
	if node == c.Relay.Node {
		return c.Serve(ctx, request)
	}
	body, err := c.Format.encodeRequest(request)
	if err != nil {
		return none, err
	}
	if body, err = c.Relay.Send(ctx, node, c.Kind, body); err != nil {
		return none, err
	}
	return c.Format.decodeResponse(request, body)
}

// Ask is Send to a partition's leader. It stops waiting for another node when the partition gets another leader.
func (c Call[Q, A]) Ask(ctx context.Context, to Target, request Q) (A, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if to.Leader != c.Relay.Node {
		defer CancelWhenReplaced(ctx, cancel, c.Relay, to).Stop()
	}
	return c.Send(ctx, to.Leader, request)
}

// Handle serves the body that another node has sent, and returns the body of the response.
func (c Call[Q, A]) Handle(ctx context.Context, body []byte) ([]byte, error) {
	request, err := c.Format.decodeRequest(body)
	if err != nil {
		return nil, err
	}
	response, err := c.Serve(ctx, request)
	if err != nil {
		return nil, err
	}
	return c.Format.encodeResponse(response)
}

// Format is the encoding of a Call. It adds no bytes of its own. Nodes of older releases read and write it too, so a
// kind of request keeps its format for good.
type Format[Q, A any] struct {
	encodeRequest  func(Q) ([]byte, error)
	decodeRequest  func([]byte) (Q, error)
	encodeResponse func(A) ([]byte, error)
	decodeResponse func(Q, []byte) (A, error)
}

// Binary returns a format of the caller's own. decodeResponse gets the request too, to check that the response fits it.
func Binary[Q, A any](
	encodeRequest func(Q) []byte, decodeRequest func([]byte) (Q, error),
	encodeResponse func(A) []byte, decodeResponse func(Q, []byte) (A, error),
) Format[Q, A] {
	return Format[Q, A]{
		func(q Q) ([]byte, error) { return encodeRequest(q), nil }, decodeRequest,
		func(a A) ([]byte, error) { return encodeResponse(a), nil }, decodeResponse,
	}
}

// JSON returns the format in which each body is one JSON value.
func JSON[Q, A any]() Format[Q, A] { return marshalled[Q, A](json.Marshal, json.Unmarshal) }

// Gob returns the format in which each body is a gob stream of one value.
func Gob[Q, A any]() Format[Q, A] {
	return marshalled[Q, A](func(v any) ([]byte, error) {
		var body bytes.Buffer
		err := gob.NewEncoder(&body).Encode(v)
		return body.Bytes(), err
	}, func(body []byte, v any) error { return gob.NewDecoder(bytes.NewReader(body)).Decode(v) })
}

func marshalled[Q, A any](marshal func(any) ([]byte, error), unmarshal func([]byte, any) error) Format[Q, A] {
	return Format[Q, A]{
		func(q Q) ([]byte, error) { return marshal(q) }, func(body []byte) (Q, error) { return decode[Q](unmarshal, body) },
		func(a A) ([]byte, error) { return marshal(a) }, func(_ Q, body []byte) (A, error) { return decode[A](unmarshal, body) },
	}
}

func decode[T any](unmarshal func([]byte, any) error, body []byte) (v T, _ error) {
	if err := unmarshal(body, &v); err != nil {
		return v, fmt.Errorf("decode %T: %w", v, err)
	}
	return v, nil
}
