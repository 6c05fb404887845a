package sharestate

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/cluster/relay"
	"github.com/chronik/chronik/internal/kafka/codec"
	"github.com/chronik/chronik/internal/kafka/model"
)

// operation is the event that a request asks for. The numbers are part of the protocol between nodes.
type operation int8

const (
	opInitialize operation = iota
	opRead
	opWrite
	opAlter
	opDescribe
	opDelete
	opDeleteGroup
	operationsEnd
)

// creates reports whether the operation can make a state where there was none.
func (o operation) creates() bool { return o == opInitialize || o == opAlter }

// request is a request to a group's share coordinator, from this node or another.
type request struct {
	op     operation
	group  string
	keys   []Key   // of opInitialize and opDelete
	states []State // of opRead, opWrite and opAlter
	// user is whose memory new states count as, or nil.
	user *model.Principal
}

func (r *request) decide(s *States, now time.Time, w *waiter) outcome {
	switch r.op {
	case opInitialize:
		return s.Initialize(now, w, r.group, r.keys)
	case opRead:
		return s.Read(now, w, r.group, r.states)
	case opWrite:
		return s.Write(now, w, r.group, r.states)
	case opAlter:
		return s.Alter(now, w, r.group, r.states)
	case opDescribe:
		return s.Describe(w, r.group)
	case opDelete:
		return s.Delete(now, w, r.group, r.keys)
	case opDeleteGroup:
		return s.DeleteGroup(now, w, r.group)
	default:
		panic(fmt.Sprintf("BUG: operation %d on the state of a share group", r.op))
	}
}

// reply is the answer to a request.
type reply struct {
	err     *kerr.Error // of the whole request
	results []Result
}

// replyOf converts a response of the machine or the runtime.
func replyOf(response any) (r reply) {
	r.err, _ = response.(*kerr.Error)
	r.results, _ = response.([]Result)
	return r
}

// Between nodes they are encoded as the values of records are:
//
//	request  int16 0 | int8 operation | string group | keys | states | optional: string principal type | string name
//	reply    int16 0 | int16 error code | results | optional, for each result: int64 waiting
//	         | then for each result: recent offset
//	result   state | int16 error code
//	state    key | int32 state epoch | int32 leader epoch | int64 start | int32 complete | batches | ends
//	end      int32 leader epoch | int64 offset

func (r *request) encode() []byte {
	w := codec.AppendArray(codec.Value().Int8(int8(r.op)).Text(r.group), r.keys, appendKey)
	w = codec.AppendArray(w, r.states, appendState)
	if r.user != nil {
		w = w.Text(r.user.Type).Text(r.user.Name)
	}
	return w
}

func decodeRequest(body []byte) (*request, error) {
	r := codec.ReadValue(body)
	read := &request{op: operation(r.Int8()), group: r.Text(), keys: codec.ReadArray(r, readKey), states: codec.ReadArray(r, readState)}
	if r.More() {
		read.user = &model.Principal{Type: r.Text(), Name: r.Text()}
	}
	if read.op < 0 || read.op >= operationsEnd {
		r.Fail(fmt.Errorf("operation %d is not known", read.op))
	}
	return read, r.Err()
}

func (r reply) encode() []byte {
	w := codec.AppendArray(appendCode(codec.Value(), r.err), r.results, func(w codec.Writer, result Result) codec.Writer {
		return appendCode(appendState(w, result.State), result.Err)
	})
	if slices.ContainsFunc(r.results, func(result Result) bool { return result.HasRecent }) {
		for _, result := range r.results {
			w = w.Int64(result.Waiting)
		}
		for _, result := range r.results {
			w = relay.AppendRecent(w, result.Recent)
		}
	}
	return w
}

// decodeReply also checks that there is a result for each state that needs one.
func (r *request) decodeReply(body []byte) (reply, error) {
	fields := codec.ReadValue(body)
	read := reply{err: readCode(fields), results: codec.ReadArray(fields, func(r *codec.Reader) Result {
		return Result{State: readState(r), Err: readCode(r)}
	})}
	for i := 0; i < len(read.results) && fields.More(); i++ {
		read.results[i].Waiting = fields.Int64()
	}
	for i := 0; i < len(read.results) && fields.More(); i++ {
		read.results[i].Recent, read.results[i].HasRecent = relay.ReadRecent(fields), true
	}
	if (r.op == opRead || r.op == opWrite) && read.err == nil && len(read.results) != len(r.states) {
		fields.Fail(fmt.Errorf("%d results for %d partitions", len(read.results), len(r.states)))
	}
	return read, fields.Err()
}

func appendState(w codec.Writer, s State) codec.Writer {
	w = appendKey(w, s.Key).Int32(s.StateEpoch).Int32(int32(s.LeaderEpoch)).Int64(int64(s.Start)).Int32(s.Complete)
	return codec.AppendArray(codec.AppendArray(w, s.Batches, appendBatch), s.Ends, func(w codec.Writer, e EpochEnd) codec.Writer {
		return w.Int32(int32(e.Epoch)).Int64(int64(e.End))
	})
}

func readState(r *codec.Reader) State {
	return State{
		Key: readKey(r), StateEpoch: r.Int32(), LeaderEpoch: model.LeaderEpoch(r.Int32()),
		Start: model.Offset(r.Int64()), Complete: r.Int32(), Batches: codec.ReadArray(r, readBatch),
		Ends: codec.ReadArray(r, func(r *codec.Reader) EpochEnd {
			return EpochEnd{Epoch: model.LeaderEpoch(r.Int32()), End: model.Offset(r.Int64())}
		}),
	}
}

func appendCode(w codec.Writer, err *kerr.Error) codec.Writer {
	if err == nil {
		return w.Int16(0)
	}
	return w.Int16(err.Code)
}

func readCode(r *codec.Reader) *kerr.Error { return kerr.TypedErrorForCode(r.Int16()) }
