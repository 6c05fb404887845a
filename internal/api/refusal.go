package api

import (
	"context"
	"reflect"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/server"
)

// refuse answers a request of which nothing is carried out.
func (h *Handler) refuse(req *server.Request, r kmsg.Request, why error) (server.Reply, error) {
	if p, ok := r.(*kmsg.ProduceRequest); ok && p.Acks == 0 {
		return nil, why // closing the connection is the only way to tell it
	}
	return func(ctx context.Context, dst []byte) ([]byte, error) {
		answer, err := makeAnswer(ctx, h, req, r, func(*Handler, context.Context, call, kmsg.Request) (kmsg.Response, error) {
			return refusal(r, why), nil
		})
		if err != nil {
			return nil, err
		}
		h.answered(req)
		return appendResponse(req.Grow(dst, answer.bytes), req, answer.resp), nil
	}, nil
}

// refusal is the response that has an error wherever clients look for one: at the top, and else at
// each thing that the request names.
func refusal(kreq kmsg.Request, why error) kmsg.Response {
	resp := kreq.ResponseKind()
	e := echo{code: wireCode(why), message: message(why)}
	from, to := reflect.ValueOf(kreq).Elem(), reflect.ValueOf(resp).Elem()
	atTop := e.mark(to)
	switch r := kreq.(type) {
	case *kmsg.AlterReplicaLogDirsRequest:
		for i := range r.Dirs {
			e.lists(to, reflect.ValueOf(r.Dirs[i]))
		}
	case *kmsg.CreateACLsRequest:
		e.list(to.FieldByName("Results"), reflect.ValueOf(r.Creations))
	case *kmsg.DeleteACLsRequest:
		e.list(to.FieldByName("Results"), reflect.ValueOf(r.Filters))
	case *kmsg.AlterUserSCRAMCredentialsRequest:
		resp.(*kmsg.AlterUserSCRAMCredentialsResponse).Results = e.users(r)
	case *kmsg.AddPartitionsToTxnRequest, *kmsg.ElectLeadersRequest, *kmsg.AlterPartitionAssignmentsRequest:
		e.list(to.FieldByName("Topics"), from.FieldByName("Topics")) // older versions have no error at the top
	case *kmsg.StreamsGroupHeartbeatRequest:
		resp.(*kmsg.StreamsGroupHeartbeatResponse).Status = []kmsg.StreamsGroupHeartbeatResponseStatus{}
	case *kmsg.InitProducerIDRequest:
		resp.(*kmsg.InitProducerIDResponse).ProducerEpoch = int16(model.NoProducerEpoch)
	default:
		if !atTop {
			e.lists(to, from)
		}
	}
	return resp
}

// echo repeats in a response what a request names, each with an error. It goes by the names of
// kmsg's fields, which are the same in both.
type echo struct {
	code    int16
	message *string
}

// mark sets the error of a structure, and reports whether that has one.
func (e echo) mark(to reflect.Value) bool {
	if f := to.FieldByName("ErrorMessage"); f.IsValid() {
		f.Set(reflect.ValueOf(e.message))
	}
	if f := to.FieldByName("BaseOffset"); f.IsValid() {
		f.SetInt(int64(model.NoOffset))
	}
	f := to.FieldByName("ErrorCode")
	if f.IsValid() {
		f.SetInt(int64(e.code))
	}
	return f.IsValid()
}

// lists repeats the fields that both structures have.
func (e echo) lists(to, from reflect.Value) {
	for i := range to.NumField() {
		field, same := to.Field(i), from.FieldByName(to.Type().Field(i).Name)
		switch {
		case !same.IsValid(), same.Kind() == reflect.Struct: // the latter are unknown tags
		case same.Type() == field.Type():
			field.Set(same)
		case same.Kind() == reflect.Slice:
			e.list(field, same)
		}
	}
}

// list appends an answer for each element, which is a structure or a partition's number.
func (e echo) list(to, from reflect.Value) {
	for i := range from.Len() {
		one := reflect.New(to.Type().Elem())
		one.Interface().(interface{ Default() }).Default()
		e.mark(one.Elem())
		if asked := from.Index(i); asked.Kind() == reflect.Struct {
			e.lists(one.Elem(), asked)
		} else {
			one.Elem().FieldByName("Partition").Set(asked)
		}
		to.Set(reflect.Append(to, one.Elem()))
	}
}

// users answers once for each user of a request.
func (e echo) users(r *kmsg.AlterUserSCRAMCredentialsRequest) (all []kmsg.AlterUserSCRAMCredentialsResponseResult) {
	var names []string
	for _, d := range r.Deletions {
		names = append(names, d.Name)
	}
	for _, u := range r.Upsertions {
		names = append(names, u.Name)
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		all = append(all, kmsg.AlterUserSCRAMCredentialsResponseResult{User: name, ErrorCode: e.code, ErrorMessage: e.message})
	}
	return all
}
