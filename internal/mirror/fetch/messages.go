package fetch

import (
	"errors"
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/kafka/codec"
	"github.com/chronik/chronik/internal/kafka/model"
)

// operation is a kind of request. The numbers are sent.
type operation int8

const (
	opReport operation = iota + 1
	opAwait
	opFinish
	opCheckCut
	opCut
	opCheckReversal
	opEnds
)

// request asks a node about partitions that it leads in the image with an index. The answer has an outcome for each item.
type request struct {
	op    operation
	index uint64
	items []item
}

type item struct {
	ID
	goal   Goal               // for opAwait; the checks and opCut use End
	commit []model.ProducerID // for opFinish
}

// verdict says whether a leader has done what was asked. The numbers are sent.
type verdict int8

const (
	again   verdict = iota // not yet; State.Error says why
	done                   // it has
	refused                // asking again will not help; State.Error says why
)

type outcome struct {
	State
	verdict verdict
	// node is the leader, and file is where opCut has saved records. End is the end before the cut then.
	node model.NodeID
	file string
}

// The encodings have varints, and texts with their lengths. A later release may append fields.
//
//	request  int16 0 | operation | index | count | for each item: uuid topic | partition | end | epoch | count | producers
//	answer   int16 0 | count | for each outcome: verdict | led | phase | start | last stable | high watermark | end | source's end
//	         | source's last stable | settled | source's epoch | lag, ms | bytes | lowest cut | error | file

func (r *request) encode() []byte {
	w := codec.Value().Varints(int64(r.op), int64(r.index), int64(len(r.items)))
	for _, it := range r.items {
		w = w.UUID(it.Topic).Varints(int64(it.Partition), int64(it.goal.End), int64(it.goal.SourceEpoch), int64(len(it.commit)))
		for _, producer := range it.commit {
			w = w.Varints(int64(producer))
		}
	}
	return w
}

func decodeRequest(body []byte) (*request, error) {
	f := codec.ReadValue(body)
	r := &request{op: operation(f.Varint()), index: uint64(f.Varint())}
	for n := f.VarintCount(); n > 0 && f.Err() == nil; n-- {
		it := item{ID: ID{f.UUID(), model.Partition(f.Varint())}, goal: Goal{model.Offset(f.Varint()), model.LeaderEpoch(f.Varint())}}
		for n := f.VarintCount(); n > 0 && f.Err() == nil; n-- {
			it.commit = append(it.commit, model.ProducerID(f.Varint()))
		}
		r.items = append(r.items, it)
	}
	if err := f.Err(); err != nil {
		return nil, fmt.Errorf("read a request about mirrored partitions: %w", err)
	}
	return r, nil
}

func encodeAnswer(all []outcome) []byte {
	w := codec.Value().Varints(int64(len(all)))
	for i := range all {
		o := &all[i]
		w = w.Varints(int64(o.verdict), flag(o.Led), int64(o.Phase), int64(o.Start), int64(o.LastStable), int64(o.HighWatermark), int64(o.End),
			int64(o.SourceEnd), int64(o.SourceStable), flag(o.Settled), int64(o.SourceEpoch), o.Lag.Milliseconds(), o.Bytes)
		w = w.Varints(int64(o.CutMin)).VarintText(o.Error).VarintText(o.file)
	}
	return w
}

func flag(set bool) int64 {
	if set {
		return 1
	}
	return 0
}

// decodeAnswer decodes the answer to a request with a number of items.
func decodeAnswer(body []byte, items int) ([]outcome, error) {
	f := codec.ReadValue(body)
	if f.VarintCount() != items {
		f.Fail(errors.New("it is not about the partitions that were asked for"))
	}
	offset := func() model.Offset { return model.Offset(f.Varint()) }
	all := make([]outcome, items)
	for i := range all {
		all[i].verdict = verdict(f.Varint())
		all[i].State = State{
			Led: f.Varint() != 0, Phase: model.MirrorPhase(f.Varint()),
			Start: offset(), LastStable: offset(), HighWatermark: offset(), End: offset(),
			SourceEnd: offset(), SourceStable: offset(), Settled: f.Varint() != 0, SourceEpoch: model.LeaderEpoch(f.Varint()),
			Lag: time.Duration(f.Varint()) * time.Millisecond, Bytes: f.Varint(), CutMin: offset(), Error: f.VarintText(),
		}
		all[i].file = f.VarintText()
	}
	if err := f.Err(); err != nil {
		return nil, fmt.Errorf("read its answer: %w", err)
	}
	return all, nil
}
