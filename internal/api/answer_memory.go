package api

import (
	"context"
	"reflect"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/meta"
	"github.com/chronik/chronik/internal/nodeinfo"
	"github.com/chronik/chronik/internal/server"
)

// Large answers count against a budget of memory (server.Request.ReserveAnswer). What can be
// told from the request and the metadata is taken before there is anything; of an answer
// that turns out to be larger, and for which there is no room, nothing is kept while it
// waits: it is made again.

const (
	// answerFree is what an answer may take without being counted.
	answerFree = 64 << 10
	// answerPerRequestByte is about what an answer takes at most, that says something of each
	// thing which the request names: a partition is four bytes there.
	answerPerRequestByte = 24

	// fetchUncounted is the largest fetch whose answer is not counted, but for its records:
	// consumers ask for some thousand partitions, and wait for a while.
	keyOfFetch     = 1
	fetchUncounted = 1 << 20

	// What parts of answers take, while they are made.
	partitionBytes     = 256
	topicBytes         = 512
	plainConfigsBytes  = 2 << 10
	topicConfigsBytes  = 16 << 10
	brokerConfigsBytes = 96 << 10
	configBytes        = 512
)

// made is an answer, and how many bytes of a response it is at most; 0: few.
type made struct {
	resp  kmsg.Response
	bytes int
}

// makeAnswer makes an answer when there is memory for it.
func makeAnswer[R kmsg.Request](ctx context.Context, h *Handler, req *server.Request, r R, f func(*Handler, context.Context, call, R) (kmsg.Response, error)) (made, error) {
	reserved := int64(0)
	if n := h.newCall(req).quietly().expected(r); n > answerFree {
		if err := req.ReserveAnswer(ctx, n); err != nil {
			return made{}, err
		}
		reserved = n
	}
	for {
		resp, err := f(h, ctx, h.newCall(req), r)
		if err != nil || resp == nil || reserved == 0 && foreseen(r) {
			return made{resp: resp}, err
		}
		var w weight
		w.add(reflect.ValueOf(resp).Elem())
		if foreseen(r) {
			return made{resp, int(w.wire)}, nil
		}
		missing := w.memory + w.wire - reserved
		if w.memory+w.wire <= answerFree || missing <= 0 || req.TryReserveAnswer(missing) {
			return made{resp, int(w.wire)}, nil
		}
		if !repeatable(r) {
			return made{resp, int(w.wire)}, req.ReserveAnswer(ctx, missing)
		}
		if err := req.ReserveAnswer(ctx, missing); err != nil {
			return made{}, err
		}
		reserved += missing
	}
}

// counted is a Reply that waits for the memory of what the request names.
func counted(req *server.Request, reply server.Reply) server.Reply {
	return func(ctx context.Context, dst []byte) ([]byte, error) {
		if err := req.ReserveAnswer(ctx, int64(len(req.Body))*answerPerRequestByte); err != nil {
			return nil, err
		}
		return reply(ctx, dst)
	}
}

// foreseen: an answer does not turn out to be larger than expected. These are what clients
// ask all the time; weighing the answer would cost as much as making it.
func foreseen(r kmsg.Request) bool {
	switch r.(type) {
	case *kmsg.OffsetCommitRequest, *kmsg.FindCoordinatorRequest, *kmsg.HeartbeatRequest, *kmsg.LeaveGroupRequest,
		*kmsg.ApiVersionsRequest, *kmsg.InitProducerIDRequest, *kmsg.ListOffsetsRequest, *kmsg.OffsetForLeaderEpochRequest,
		*kmsg.MetadataRequest, *kmsg.DescribeConfigsRequest, *kmsg.CreateTopicsRequest, *kmsg.ShareAcknowledgeRequest:
		return true
	}
	return false
}

// repeatable: the request changes nothing, and may be carried out twice.
func repeatable(r kmsg.Request) bool {
	switch r.(type) {
	case *kmsg.ListOffsetsRequest, *kmsg.MetadataRequest, *kmsg.OffsetFetchRequest, *kmsg.DescribeGroupsRequest,
		*kmsg.ListGroupsRequest, *kmsg.DescribeConfigsRequest, *kmsg.DescribeLogDirsRequest, *kmsg.ListPartitionReassignmentsRequest,
		*kmsg.DescribeProducersRequest, *kmsg.ListConfigResourcesRequest, *kmsg.DescribeTopicPartitionsRequest,
		*kmsg.DescribeACLsRequest, *kmsg.DescribeClientQuotasRequest, *kmsg.DescribeUserSCRAMCredentialsRequest, *kmsg.DescribeDelegationTokenRequest,
		*kmsg.DescribeShareGroupOffsetsRequest, *kmsg.DescribeClusterRequest:
		return true
	}
	return false
}

// expected is what an answer will take, as far as that can be told before it is made.
func (c call) expected(kreq kmsg.Request) int64 {
	n := int64(len(c.Body)) * answerPerRequestByte
	switch r := kreq.(type) {
	case *kmsg.JoinGroupRequest, *kmsg.SyncGroupRequest:
		return 0 // they wait for other members, who would wait for the memory
	case *kmsg.ShareAcknowledgeRequest:
		return 0 // see reserveShareParts
	case *kmsg.ProduceRequest: // one that is refused; its records are not repeated
		n = 0
		for i := range r.Topics {
			n += topicBytes + int64(len(r.Topics[i].Partitions))*partitionBytes
		}
	case *kmsg.MetadataRequest:
		if r.Topics == nil {
			for t := range c.image.Topics.All() {
				n += describedBytes(t)
			}
		}
		for i := range r.Topics {
			if t, err := c.topicAsked(r.Topics[i]); err == nil {
				n += describedBytes(t)
			}
		}
	case *kmsg.DescribeConfigsRequest:
		for i := range r.Resources {
			_, plain := c.plainTopic(&r.Resources[i])
			switch names := r.Resources[i].ConfigNames; {
			case len(names) > 0:
				n += int64(len(names)) * configBytes
			case plain: // it has little of its own but what is sent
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
		if q, ok := nodeinfo.Asked(r); ok {
			n += c.reportBytes(q)
		}
	case *kmsg.CreateTopicsRequest:
		n += int64(len(r.Topics)) * topicConfigsBytes
	}
	return n
}

func describedBytes(t *meta.Topic) int64 {
	return topicBytes + int64(len(t.Partitions))*partitionBytes
}

// weight is what a response takes: as a structure, and on the wire at most.
type weight struct {
	memory, wire int64
	// shared is what parts take on the wire that have been seen: an answer may have the same
	// list in many places, once in memory.
	shared map[list]int64
}

// list is a slice's place in memory.
type list struct {
	at     uintptr
	length int
}

// sharedMin is the shortest list that is worth looking for.
const sharedMin = 16

// add adds a value and all that it has. It knows every API's, for it asks Go what they are.
func (w *weight) add(v reflect.Value) {
	const tagBytes, lengthBytes = 2, 4
	switch v.Kind() {
	case reflect.Struct:
		w.wire += tagBytes
		for i := range v.NumField() {
			w.add(v.Field(i))
		}
	case reflect.Slice:
		each := v.Type().Elem()
		w.wire += lengthBytes
		if each.Kind() == reflect.Uint8 { // it is somebody else's
			w.wire += int64(v.Len())
			return
		}
		if each.Kind() < reflect.Array { // numbers
			w.memory += int64(v.Cap()) * int64(each.Size())
			w.wire += int64(v.Len()) * int64(each.Size())
			return
		}
		place := list{v.Pointer(), v.Len()}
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
				w.shared = make(map[list]int64)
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
