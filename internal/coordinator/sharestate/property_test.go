package sharestate

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/model"
)

const modelOffsets = 200

// plain is the model of a state: a batch for every single offset.
type plain struct {
	epoch   int32
	leader  model.LeaderEpoch
	start   model.Offset
	offsets map[model.Offset]Batch
}

func (p *plain) write(change State) *kerr.Error {
	switch {
	case p != nil && change.LeaderEpoch < p.leader:
		return kerr.FencedLeaderEpoch
	case p == nil || change.StateEpoch != p.epoch:
		return kerr.FencedStateEpoch
	}
	p.leader, p.start = change.LeaderEpoch, max(p.start, change.Start)
	rank := map[Delivery]int{Archiving: 1, Acknowledged: 2, Archived: 2}
	for _, b := range change.Batches {
		for at := b.First; at <= b.Last; at++ {
			one := p.offsets[at]
			if rank[b.State] > rank[one.State] {
				one.State = b.State
			}
			p.offsets[at] = Batch{at, at, one.State, max(one.Deliveries, b.Deliveries)}
		}
	}
	maps.DeleteFunc(p.offsets, func(at model.Offset, _ Batch) bool { return at < p.start })
	return nil
}

func (p *plain) read(key Key, leader model.LeaderEpoch, end model.Offset) Result {
	switch {
	case p == nil:
		return refused(key, kerr.UnknownTopicOrPartition)
	case leader < p.leader:
		return refused(key, kerr.FencedLeaderEpoch)
	case leader > p.leader && p.leader >= 0:
		p.start = min(p.start, end)
		maps.DeleteFunc(p.offsets, func(at model.Offset, _ Batch) bool { return at >= end })
	}
	p.leader = leader
	s := State{Key: key, StateEpoch: p.epoch, LeaderEpoch: leader, Start: p.start}
	for _, at := range slices.Sorted(maps.Keys(p.offsets)) {
		one := p.offsets[at]
		if one.State == Acknowledged || one.State == Archived {
			s.Complete++
		}
		if p.offsets[at-1] == (Batch{at - 1, at - 1, one.State, one.Deliveries}) {
			s.Batches[len(s.Batches)-1].Last = at
		} else {
			s.Batches = append(s.Batches, one)
		}
	}
	return Result{State: s}
}

// trial gives the same random events to the machine and to the model.
type trial struct {
	*driver
	random *rand.Rand
	plains map[Key]*plain
	epochs int32
}

// rarely is mostly 0, else -1 or 1.
func (r *trial) rarely() int32 { return (r.random.Int32N(21) - 10) / 10 }

func (r *trial) change() State {
	s := State{Key: keyOf(r.random.IntN(3)), Start: NoStart}
	if p := r.plains[s.Key]; p != nil {
		s.StateEpoch, s.LeaderEpoch = p.epoch+r.rarely(), max(p.leader+model.LeaderEpoch(r.rarely()), 0)
		s.Start = max(p.start+model.Offset(5*r.rarely()), NoStart)
	}
	for range r.random.IntN(4) {
		first, state := model.Offset(r.random.IntN(modelOffsets)), []Delivery{Available, Acknowledged, Archiving, Archived}[r.random.IntN(4)]
		s.Batches = append(s.Batches, Batch{first, first + model.Offset(r.random.IntN(8)), state, int16(1 + r.random.IntN(3))})
	}
	return s
}

func (r *trial) begin(key Key, start model.Offset) {
	r.epochs++
	r.plains[key] = &plain{epoch: r.epochs, leader: model.NoLeaderEpoch, start: start, offsets: make(map[model.Offset]Batch)}
}

func (r *trial) step() {
	switch s, n := r.change(), r.random.IntN(200); {
	case n == 0:
		r.one(opDeleteGroup, s)
		clear(r.plains)
	case n == 1:
		r.one(opDelete, s)
		delete(r.plains, s.Key)
	case n == 2:
		r.append(r.deleteTopics(r.now, map[model.TopicID]bool{s.Topic: true}).Records)
		maps.DeleteFunc(r.plains, func(k Key, _ *plain) bool { return k.Topic == s.Topic })
	case n == 3:
		r.one(opAlter, s)
		r.begin(s.Key, s.Start)
	case n < 25:
		if r.one(opInitialize, s); r.plains[s.Key] == nil {
			r.begin(s.Key, NoStart)
		}
	case n < 45:
		r.reload(min(r.random.IntN(2*len(r.log)+1), len(r.log)))
	case n < 90:
		end := model.Offset(r.random.IntN(modelOffsets))
		s.Ends = []EpochEnd{{s.LeaderEpoch, 2 * modelOffsets}, {s.LeaderEpoch - 1, end}, {s.LeaderEpoch - 2, 0}}
		if got, want := r.one(opRead, s).results[0], r.plains[s.Key].read(s.Key, s.LeaderEpoch, end); !reflect.DeepEqual(got, want) {
			r.t.Fatalf("read\n%v, want\n%v", got, want)
		}
	default:
		changes := []State{s, r.change()}
		for i, got := range r.do(request{op: opWrite, group: "g", states: changes}).results {
			if want := r.plains[changes[i].Key].write(changes[i]); got.Err != want {
				r.t.Fatalf("write %v: %v, want %v", changes[i], got.Err, want)
			}
		}
	}
}

// Goal: the machine answers as a model without runs and records does, although its log is compacted
// up to any offset and loaded again. When all is deleted, one record is left.
func TestStatesFollowTheirModel(t *testing.T) {
	for seed := range uint64(20) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := trial{driver: newDriver(t), random: rand.New(rand.NewPCG(seed, 0)), plains: make(map[Key]*plain)}
			for range 1000 {
				r.step()
			}
			r.one(opDeleteGroup, State{})
			if r.reload(len(r.log)); len(r.log) != 1 || len(r.groups) != 0 {
				t.Errorf("%d records and %d groups are left", len(r.log), len(r.groups))
			}
		})
	}
}
