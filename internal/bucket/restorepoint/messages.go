package restorepoint

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/cluster/membership"
	"github.com/chronik/chronik/internal/cluster/relay"
	"github.com/chronik/chronik/internal/kafka/codec"
	"github.com/chronik/chronik/internal/kafka/model"
)

// step identifies the step of a round that a request asks for. The values are part of the wire format.
type step int8

const (
	stepSurvey step = iota + 1
	stepHold
	stepRead
	stepRelease
	stepUpload
	stepReport
	// stepUploadKept is stepUpload for kept tails.
	stepUploadKept
	// stepCopyAhead precedes a round, and has no tasks; see awaitRound.
	stepCopyAhead
)

// request is the controller's message to a node in one step of a round. A node keeps no state between the steps, except
// that its partition.Gate blocks the coordinators' appends from stepHold to stepRelease.
type request struct {
	step step
	// index is the metadata index of the round's image.
	index uint64
	// name is the name of the round's point, from which stepUpload derives the keys of tail objects. Its Key is not sent.
	name point.Name
	// failure and failingFor are for stepReport: see Status.
	failure    string
	failingFor time.Duration
	tasks      []task
}

// task is a partition that the node leads in the round's image.
type task struct {
	partitionID
	leaderEpoch model.LeaderEpoch
	// from is the offset up to which the partition is in the store, in its remote log or in tail objects.
	from model.Offset
	// tailEpoch is the leader epoch of offset from-1 if that offset is in a tail object, else model.NoLeaderEpoch.
	tailEpoch model.LeaderEpoch
	// to depends on the step:
	//   - stepSurvey: model.NoOffset if the partition is about to join the cut, which asks for offsetReport.behind;
	//   - stepUpload: the partition's offset in the new cut, so that the node uploads [from, to);
	//   - stepUploadKept: the end of the kept tail, likewise;
	//   - stepReport: the offset up to which the newest point has the partition's records.
	to model.Offset
	// kept is set by the node in stepUploadKept, and is not sent.
	kept bool
}

// response is a node's response to a request.
type response struct {
	// offsets has an entry for each task, in order. It is empty in stepUpload and stepReport.
	offsets []offsetReport
	uploads []upload
	// problem is the text of the first error, or "".
	problem string
}

// offsetReport is a leader's report on one partition.
type offsetReport struct {
	// offset is the log end in stepHold and stepRelease, and otherwise the high watermark. It is model.NoOffset if the
	// node cannot answer as the leader.
	offset model.Offset
	// diverged is set if the log no longer matches the uploaded tail, as after an unclean election.
	diverged bool
	// behind is set if the partition cannot join the cut yet: its backlog exceeds backlogBytesMax, or its remote log
	// has to be rewritten.
	behind bool
}

// upload is a tail object that a node has written.
type upload struct {
	key        string
	bytes      int64
	small      bool
	extensions []tailExtension
}

// tailExtension says that an uploaded object extends one partition's tail up to end.
type tailExtension struct {
	task  int // index into request.tasks
	end   model.Offset
	epoch model.LeaderEpoch // the leader epoch of offset end-1
}

// Numbers are encoded as varints, and strings with a length prefix. A later release may append fields.
//
//	request    int16 0 | step | index | generation | time | failing for, ms | folder | failure | count | for each task:
//	           uuid topic | partition | leader epoch | from | tail epoch | to
//	response   int16 0 | problem | count | for each offset report: offset | diverged | behind
//	           | count | for each upload: key | bytes | small | count | for each extension: task | end | epoch

func (r *request) encode() []byte {
	w := codec.Value().Varints(int64(r.step), int64(r.index), r.name.Generation, int64(r.name.Time), r.failingFor.Milliseconds())
	w = w.VarintText(r.name.Folder).VarintText(r.failure).Varints(int64(len(r.tasks)))
	for _, t := range r.tasks {
		w = w.UUID(t.topic).Varints(int64(t.partition), int64(t.leaderEpoch), int64(t.from), int64(t.tailEpoch), int64(t.to))
	}
	return w
}

func decodeRequest(body []byte) (*request, error) {
	f := codec.ReadValue(body)
	r := &request{step: step(f.Varint()), index: uint64(f.Varint())}
	r.name.Generation = f.Varint()
	r.name.Time = model.Timestamp(f.Varint())
	r.failingFor = time.Duration(f.Varint()) * time.Millisecond
	r.name.Folder = f.VarintText()
	r.failure = f.VarintText()
	for n := f.VarintCount(); n > 0 && f.Err() == nil; n-- {
		r.tasks = append(r.tasks, task{
			partitionID: partitionID{f.UUID(), model.Partition(f.Varint())}, leaderEpoch: model.LeaderEpoch(f.Varint()),
			from: model.Offset(f.Varint()), tailEpoch: model.LeaderEpoch(f.Varint()), to: model.Offset(f.Varint()),
		})
	}
	if err := f.Err(); err != nil {
		return nil, fmt.Errorf("decode restore point request: %w", err)
	}
	return r, nil
}

func (resp *response) encode() []byte {
	w := codec.Value().VarintText(resp.problem).Varints(int64(len(resp.offsets)))
	for _, m := range resp.offsets {
		w = w.Varints(int64(m.offset), flag(m.diverged), flag(m.behind))
	}
	w = w.Varints(int64(len(resp.uploads)))
	for _, u := range resp.uploads {
		w = w.VarintText(u.key).Varints(u.bytes, flag(u.small), int64(len(u.extensions)))
		for _, to := range u.extensions {
			w = w.Varints(int64(to.task), int64(to.end), int64(to.epoch))
		}
	}
	return w
}

func flag(set bool) int64 {
	if set {
		return 1
	}
	return 0
}

// decodeResponse decodes a response, and checks that it refers only to the request's tasks, whose number is given.
func decodeResponse(body []byte, tasks int) (response, error) {
	f := codec.ReadValue(body)
	resp := response{problem: f.VarintText()}
	for n := f.VarintCount(); n > 0 && f.Err() == nil; n-- {
		resp.offsets = append(resp.offsets, offsetReport{
			offset: model.Offset(f.Varint()), diverged: f.Varint() != 0, behind: f.Varint() != 0,
		})
	}
	if len(resp.offsets) > tasks {
		f.Fail(errUnrequested)
	}
	for n := f.VarintCount(); n > 0 && f.Err() == nil; n-- {
		u := upload{key: f.VarintText(), bytes: f.Varint(), small: f.Varint() != 0}
		for n := f.VarintCount(); n > 0 && f.Err() == nil; n-- {
			to := tailExtension{task: int(f.Varint()), end: model.Offset(f.Varint()), epoch: model.LeaderEpoch(f.Varint())}
			if to.task < 0 || to.task >= tasks {
				f.Fail(errUnrequested)
			}
			u.extensions = append(u.extensions, to)
		}
		resp.uploads = append(resp.uploads, u)
	}
	if err := f.Err(); err != nil {
		return response{}, fmt.Errorf("decode restore point response: %w", err)
	}
	return resp, nil
}

var errUnrequested = errors.New("the response refers to a partition that was not requested")

// fail records err if it is the response's first error. A nil err is ignored.
func (resp *response) fail(err error) {
	if err != nil && resp.problem == "" {
		resp.problem = err.Error()
	}
}

// result is a node's response, or the error of the call.
type result struct {
	response
	err error
}

// callAll sends a request concurrently to each node in tasks, with that node's tasks, and waits for all results.
func (s *Service) callAll(ctx context.Context, r request, tasks map[model.NodeID][]task) map[model.NodeID]result {
	timeout := callTimeout
	if r.step == stepUpload || r.step == stepUploadKept || r.step == stepCopyAhead {
		timeout += uploadTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var mu sync.Mutex
	var calls sync.WaitGroup
	results := make(map[model.NodeID]result, len(tasks))
	for node := range tasks {
		own := r
		own.tasks = tasks[node]
		calls.Go(func() {
			resp, err := s.peerCall().Send(ctx, node, &own)
			mu.Lock()
			defer mu.Unlock()
			results[node] = result{resp, err}
		})
	}
	calls.Wait()
	return results
}

func (s *Service) peerCall() relay.Call[*request, response] {
	return relay.Call[*request, response]{
		Relay: s.Relay, Kind: membership.KindRestorePoint, Serve: s.serve,
		Format: relay.Binary((*request).encode, decodeRequest, func(resp response) []byte { return resp.encode() },
			func(r *request, body []byte) (response, error) { return decodeResponse(body, len(r.tasks)) }),
	}
}
