package rest

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/codec"
	"github.com/chronik/chronik/internal/kafka/extension"
	"github.com/chronik/chronik/internal/kafka/wire"
)

// The limits of a request's and a response's size, on every transport.
const (
	TargetBytesMax = 8 << 10
	// RequestBytesMax has room for the largest schema even if JSON escapes every byte of it.
	RequestBytesMax  = 8 << 20
	ResponseBytesMax = 48 << 20
)

// Append appends: text method | text target | bytes body | int8 new fields.
func (r Request) Append(w codec.Writer) codec.Writer {
	w = w.Text(r.Method).Text(r.Target).Bytes(r.Body)
	if r.NewFields {
		return w.Int8(1)
	}
	return w.Int8(0)
}

// ReadRequest reads what Request.Append has appended.
func ReadRequest(r *codec.Reader) Request {
	return Request{Method: r.Text(), Target: r.Text(), Body: r.Bytes(), NewFields: r.Int8() != 0}
}

// Append appends: int16 status | bytes body.
func (r Response) Append(w codec.Writer) codec.Writer {
	return slices.Grow(w, len(r.Body)+32).Int16(int16(r.Status)).Bytes(r.Body)
}

// ReadResponse reads what Response.Append has appended.
func ReadResponse(r *codec.Reader) Response { return Response{Status: int(r.Int16()), Body: r.Bytes()} }

// Encode returns the carrier of r: a DescribeCluster request that has r in a tagged field.
func (r Request) Encode() *kmsg.DescribeClusterRequest {
	carrier := kmsg.NewPtrDescribeClusterRequest()
	carrier.UnknownTags.Set(extension.SchemaRegistryTag, r.Append(nil))
	return carrier
}

// IsCarrier reports whether a request of Kafka's protocol is for the registry.
func IsCarrier(carrier *kmsg.DescribeClusterRequest) bool {
	_, found := wire.Tagged(&carrier.UnknownTags, extension.SchemaRegistryTag)
	return found
}

// ParseRequest returns the request in a carrier. It ignores what a later release may append.
func ParseRequest(carrier *kmsg.DescribeClusterRequest) (Request, error) {
	field, _ := wire.Tagged(&carrier.UnknownTags, extension.SchemaRegistryTag)
	r := codec.NewReader(field)
	return ReadRequest(r), r.Err()
}

// Put stores r in a tagged field of a DescribeCluster response.
func (r Response) Put(carrier *kmsg.DescribeClusterResponse) {
	carrier.UnknownTags.Set(extension.SchemaRegistryTag, r.Append(nil))
}

// ParseResponse returns the registry's response from a DescribeCluster response. ok is false if the tagged field is missing
// or malformed.
func ParseResponse(carrier *kmsg.DescribeClusterResponse) (_ Response, ok bool) {
	field, found := wire.Tagged(&carrier.UnknownTags, extension.SchemaRegistryTag)
	r := codec.NewReader(field)
	return ReadResponse(r), found && r.Err() == nil
}
