package restorepoint

import (
	"errors"
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/cluster/restorepoint/point"
	"github.com/chronik/chronik/internal/kafka/codec"
	"github.com/chronik/chronik/internal/kafka/model"
)

// step is a kind of request. The numbers are sent.
type step int8

const (
	stepSurvey step = iota + 1
	stepHold
	stepRead
	stepRelease
	stepUpload
	stepReport
)

// request is what the controller sends to a node in one step of a round. A node keeps nothing between the steps but its
// closed gate.
type request struct {
	step step
	// index is that of the round's image.
	index uint64
	// name is that of the round's point, without the key. stepUpload needs it.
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
	// from is how far the partition is in the store, and tailEpoch is point.Partition.Epoch if that is by a tail.
	from      model.Offset
	tailEpoch model.LeaderEpoch
	// to is the cut: the new one in stepUpload, and that of the newest point in stepReport. In stepSurvey it is
	// model.NoOffset if the partition is to join the cut, and the node has to say whether it is behind.
	to model.Offset
}

// answer is a node's answer to a request.
type answer struct {
	// marks has an entry for each task, except in stepUpload and stepReport.
	marks   []mark
	uploads []upload
	// problem is why a task has failed, the first if there are several.
	problem string
}

// mark is a leader's answer about one partition.
type mark struct {
	// offset is model.NoOffset if the node cannot answer as the leader.
	offset model.Offset
	// diverged is set if the log does not continue the tail that was uploaded.
	diverged bool
	// behind is set if too much of the log is not in the store yet.
	behind bool
}

// upload is a tail object that a node has written.
type upload struct {
	key      string
	bytes    int64
	small    bool
	advances []advance
}

// advance says how far an object continues the tail of the task with an index. epoch is that of the offset before end.
type advance struct {
	task  int
	end   model.Offset
	epoch model.LeaderEpoch
}

// The encodings have varints, and texts with their lengths. A later release may append fields.
//
//	request  int16 0 | step | index | generation | time | failing for, ms | folder | failure | count | for each task:
//	         uuid topic | partition | leader epoch | from | tail epoch | to
//	answer   int16 0 | problem | count | for each mark: offset | diverged | behind
//	         | count | for each upload: key | bytes | small | count | for each advance: task | end | epoch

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
	r.name.Generation, r.name.Time, r.failingFor = f.Varint(), model.Timestamp(f.Varint()), time.Duration(f.Varint())*time.Millisecond
	r.name.Folder, r.failure = f.VarintText(), f.VarintText()
	for n := f.VarintCount(); n > 0 && f.Err() == nil; n-- {
		r.tasks = append(r.tasks, task{
			partitionID: partitionID{f.UUID(), model.Partition(f.Varint())}, leaderEpoch: model.LeaderEpoch(f.Varint()),
			from: model.Offset(f.Varint()), tailEpoch: model.LeaderEpoch(f.Varint()), to: model.Offset(f.Varint()),
		})
	}
	if err := f.Err(); err != nil {
		return nil, fmt.Errorf("read a request about a restore point: %w", err)
	}
	return r, nil
}

func (a *answer) encode() []byte {
	w := codec.Value().VarintText(a.problem).Varints(int64(len(a.marks)))
	for _, m := range a.marks {
		w = w.Varints(int64(m.offset), flag(m.diverged), flag(m.behind))
	}
	w = w.Varints(int64(len(a.uploads)))
	for _, u := range a.uploads {
		w = w.VarintText(u.key).Varints(u.bytes, flag(u.small), int64(len(u.advances)))
		for _, to := range u.advances {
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

// decodeAnswer decodes the answer to a request with a number of tasks.
func decodeAnswer(body []byte, tasks int) (answer, error) {
	f := codec.ReadValue(body)
	a := answer{problem: f.VarintText()}
	for n := f.VarintCount(); n > 0 && f.Err() == nil; n-- {
		a.marks = append(a.marks, mark{offset: model.Offset(f.Varint()), diverged: f.Varint() != 0, behind: f.Varint() != 0})
	}
	if len(a.marks) > tasks {
		f.Fail(errUnasked)
	}
	for n := f.VarintCount(); n > 0 && f.Err() == nil; n-- {
		u := upload{key: f.VarintText(), bytes: f.Varint(), small: f.Varint() != 0}
		for n := f.VarintCount(); n > 0 && f.Err() == nil; n-- {
			to := advance{task: int(f.Varint()), end: model.Offset(f.Varint()), epoch: model.LeaderEpoch(f.Varint())}
			if to.task < 0 || to.task >= tasks {
				f.Fail(errUnasked)
			}
			u.advances = append(u.advances, to)
		}
		a.uploads = append(a.uploads, u)
	}
	if err := f.Err(); err != nil {
		return answer{}, fmt.Errorf("read its answer: %w", err)
	}
	return a, nil
}

var errUnasked = errors.New("it is about a partition that was not asked for")

// fail notes a problem, unless there is one already.
func (a *answer) fail(err error) {
	if err != nil && a.problem == "" {
		a.problem = err.Error()
	}
}
