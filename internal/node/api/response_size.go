package api

import (
	"context"
	"reflect"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/node/server"
	"github.com/chronik/chronik/internal/schema/rest"
)

// Large responses count against a memory budget (server.Request.ReserveResponse). The size that can be estimated from
// the request and the metadata is reserved before the response is built. If a response turns out larger and there is no
// room, it is discarded while the request waits, and then built again.

const (
	// uncountedResponseBytes is the size up to which a response is not counted.
	uncountedResponseBytes = 64 << 10
	// responseBytesPerRequestByte is about the largest ratio of a response to its request, if the response has an entry
	// for each item that the request names. A partition takes four bytes in a request.
	responseBytesPerRequestByte = 24

	// uncountedFetchBytes is the largest Fetch request for whose response only the records are counted. Consumers ask
	// for some thousand partitions, and their requests wait for a while.
	uncountedFetchBytes = 1 << 20

	// The memory that parts of a response take while it is built.
	partitionBytes     = 256
	topicBytes         = 512
	plainConfigsBytes  = 2 << 10
	topicConfigsBytes  = 16 << 10
	brokerConfigsBytes = 104 << 10
	configBytes        = 512
)

// sizedResponse is a response with an upper bound of its encoded size. The size is 0 for a small response.
type sizedResponse struct {
	resp  kmsg.Response
	bytes int
}

// buildResponse calls the handler f once there is memory for its response.
func buildResponse[R kmsg.Request](
	ctx context.Context, h *Handler, req *server.Request, r R, f func(*Handler, context.Context, call, R) (kmsg.Response, error),
) (sizedResponse, error) {
	dropRepeats(r)
	reserved := int64(0)
	if n := h.newCall(req).quietly().estimateResponseBytes(r); n > uncountedResponseBytes {
		if err := req.ReserveResponse(ctx, n); err != nil {
			return sizedResponse{}, err
		}
		reserved = n
	}
	for {
		resp, err := f(h, ctx, h.newCall(req), r)
		if err != nil || resp == nil || reserved == 0 && hasPredictableSize(r) {
			return sizedResponse{resp: resp}, err
		}
		var w responseSize
		w.add(reflect.ValueOf(resp).Elem())
		if hasPredictableSize(r) {
			return sizedResponse{resp, int(w.wire)}, nil
		}
		missing := w.memory + w.wire - reserved
		if w.memory+w.wire <= uncountedResponseBytes || missing <= 0 || req.TryReserveResponse(missing) {
			return sizedResponse{resp, int(w.wire)}, nil
		}
		if !isReadOnly(r) {
			return sizedResponse{resp, int(w.wire)}, req.ReserveResponse(ctx, missing)
		}
		if err := req.ReserveResponse(ctx, missing); err != nil {
			return sizedResponse{}, err
		}
		reserved += missing
	}
}

// withResponseMemory wraps a Reply, so that it first waits for memory in proportion to the size of the request.
func withResponseMemory(req *server.Request, reply server.Reply) server.Reply {
	return func(ctx context.Context, dst []byte) ([]byte, error) {
		if err := req.ReserveResponse(ctx, int64(len(req.Body))*responseBytesPerRequestByte); err != nil {
			return nil, err
		}
		return reply(ctx, dst)
	}
}

// hasPredictableSize reports whether the response never exceeds estimateResponseBytes. Clients send these requests all
// the time, and measuring the response would cost as much as building it.
func hasPredictableSize(r kmsg.Request) bool {
	switch r.(type) {
	case *kmsg.ListOffsetsRequest:
		return r.GetVersion() > 0 // v0 may list all segments
	case *kmsg.OffsetCommitRequest, *kmsg.FindCoordinatorRequest, *kmsg.HeartbeatRequest, *kmsg.LeaveGroupRequest,
		*kmsg.ApiVersionsRequest, *kmsg.InitProducerIDRequest, *kmsg.OffsetForLeaderEpochRequest,
		*kmsg.MetadataRequest, *kmsg.DescribeConfigsRequest, *kmsg.CreateTopicsRequest, *kmsg.ShareAcknowledgeRequest:
		return true
	}
	return false
}

// isReadOnly reports whether the request changes nothing, and may therefore be carried out twice.
func isReadOnly(r kmsg.Request) bool {
	switch r := r.(type) {
	case *kmsg.DescribeClusterRequest:
		asked, err := rest.ParseRequest(r)
		return err != nil || asked.Method == "GET" //nolint:usestdlibvars // net/http is not imported here
	case *kmsg.ListOffsetsRequest, *kmsg.MetadataRequest, *kmsg.OffsetFetchRequest, *kmsg.DescribeGroupsRequest,
		*kmsg.ListGroupsRequest, *kmsg.DescribeConfigsRequest, *kmsg.DescribeLogDirsRequest, *kmsg.ListPartitionReassignmentsRequest,
		*kmsg.DescribeProducersRequest, *kmsg.ListConfigResourcesRequest, *kmsg.DescribeTopicPartitionsRequest,
		*kmsg.DescribeACLsRequest, *kmsg.DescribeClientQuotasRequest, *kmsg.DescribeUserSCRAMCredentialsRequest,
		*kmsg.DescribeDelegationTokenRequest, *kmsg.DescribeShareGroupOffsetsRequest, *kmsg.ConsumerGroupDescribeRequest,
		*kmsg.ShareGroupDescribeRequest, *kmsg.StreamsGroupDescribeRequest, *kmsg.DescribeTransactionsRequest, *kmsg.ListTransactionsRequest:
		return true
	}
	return false
}

// estimateResponseBytes estimates the memory of a response before it is built.
func (c call) estimateResponseBytes(kreq kmsg.Request) int64 {
	n := int64(len(c.Body)) * responseBytesPerRequestByte
	switch r := kreq.(type) {
	case *kmsg.JoinGroupRequest, *kmsg.SyncGroupRequest:
		return 0 // they wait for other members, who would wait for the memory
	case *kmsg.ShareAcknowledgeRequest:
		return 0 // see reserveShareParts
	case *kmsg.ProduceRequest: // only a rejected one gets here; the response does not repeat the records
		n = 0
		for i := range r.Topics {
			n += topicBytes + int64(len(r.Topics[i].Partitions))*partitionBytes
		}
	case *kmsg.MetadataRequest:
		if r.Topics == nil {
			for t := range c.image.Topics.All() {
				n += topicMetadataBytes(t)
			}
		}
		for i := range r.Topics {
			if t, err := c.requestedTopic(r.Topics[i]); err == nil {
				n += topicMetadataBytes(t)
			}
		}
	case *kmsg.DescribeConfigsRequest:
		for i := range r.Resources {
			_, plain := c.hasDefaultConfigs(&r.Resources[i])
			switch names := r.Resources[i].ConfigNames; {
			case len(names) > 0:
				n += int64(len(names)) * configBytes
			case plain: // its settings are shared in memory, so mostly the encoding counts
				n += plainConfigsBytes
				if r.IncludeSynonyms {
					n += plainConfigsBytes
				}
				if r.IncludeDocumentation {
					n += 2 * plainConfigsBytes
				}
			case r.Resources[i].ResourceType == kmsg.ConfigResourceTypeBroker:
				n += brokerConfigsBytes
			default:
				n += topicConfigsBytes
			}
		}
	case *kmsg.DescribeClusterRequest:
		if q, ok := nodeinfo.ParseRequest(r); ok {
			n += c.reportBytes(q)
		} else if rest.IsCarrier(r) {
			return 0 // its size says nothing of the response's, and it may wait for a leader
		}
	case *kmsg.DescribeProducersRequest:
		n += c.producersBytes(r)
	case *kmsg.CreateTopicsRequest:
		n += int64(len(r.Topics)) * topicConfigsBytes
	}
	return n
}

func topicMetadataBytes(t *meta.Topic) int64 {
	return topicBytes + int64(len(t.Partitions))*partitionBytes
}

// responseSize is the size of a response in memory, and an upper bound of its size on the wire.
type responseSize struct {
	memory, wire int64
	// shared has the wire size of the slices that were measured already. A response may refer to one slice in many
	// places, which then takes memory only once.
	shared map[sliceIdentity]int64
}

// sliceIdentity identifies a slice by its place in memory.
type sliceIdentity struct {
	at     uintptr
	length int
}

// sharedMin is the shortest slice that is worth remembering in responseSize.shared.
const sharedMin = 16

// add adds the size of a value and of all that it refers to. It uses reflection, so it works for every API.
func (w *responseSize) add(v reflect.Value) {
	const tagBytes, lengthBytes = 2, 4
	switch v.Kind() {
	case reflect.Struct:
		w.wire += tagBytes
		for _, field := range v.Fields() {
			w.add(field)
		}
	case reflect.Slice:
		each := v.Type().Elem()
		w.wire += lengthBytes
		if each.Kind() == reflect.Uint8 { // the memory is not the response's own
			w.wire += int64(v.Len())
			return
		}
		if each.Kind() < reflect.Array { // numbers
			w.memory += int64(v.Cap()) * int64(each.Size())
			w.wire += int64(v.Len()) * int64(each.Size())
			return
		}
		place := sliceIdentity{v.Pointer(), v.Len()}
		if known, ok := w.shared[place]; ok {
			w.wire += known
			return
		}
		w.memory += int64(v.Cap()) * int64(each.Size())
		before := w.wire
		for i := range v.Len() {
			w.add(v.Index(i))
		}
		if v.Len() >= sharedMin {
			if w.shared == nil {
				w.shared = make(map[sliceIdentity]int64)
			}
			w.shared[place] = w.wire - before
		}
	case reflect.Pointer:
		w.wire++
		if !v.IsNil() {
			w.memory += int64(v.Type().Elem().Size())
			w.add(v.Elem())
		}
	case reflect.String:
		w.wire += lengthBytes + int64(v.Len())
	case reflect.Map: // chronik's own tagged fields
		if v.Len() == 0 {
			return
		}
		for fields := v.MapRange(); fields.Next(); {
			n := int64(fields.Value().Len())
			w.memory, w.wire = w.memory+n, w.wire+tagBytes+lengthBytes+n
		}
	default:
		w.wire += int64(v.Type().Size())
	}
}
