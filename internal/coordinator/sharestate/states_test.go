package sharestate

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/cluster/relay"
	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/coordinatortest"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/testkit/require"
)

// driver sends requests to a machine.
type driver struct {
	*coordinatortest.Driver[*States]
}

func newDriver(t testing.TB) *driver {
	d := &driver{coordinatortest.NewDriver(t, NewStates())}
	d.Now = time.UnixMilli(0x99)
	return d
}

func keyOf(n int) Key {
	return Key{Topic: model.TopicID{byte(1 + n/2)}, Partition: model.Partition(n % 2)}
}

// do sends the request and its reply through their encodings.
func (d *driver) do(r request) reply {
	d.T.Helper()
	sent, err := decodeRequest(r.encode())
	require.NoError(d.T, err)
	response := coordinatortest.Send[any](d.Driver, nil, func(w *coordinator.Waiter) coordinator.Outcome {
		return sent.decide(d.M, d.Now, w)
	})
	got, err := r.decodeReply(replyOf(response.Get()).encode())
	require.NoError(d.T, err)
	return got
}

func (d *driver) one(op operation, s State) reply {
	d.T.Helper()
	return d.do(request{op: op, group: "g", keys: []Key{s.Key}, states: []State{s}})
}

// reload compacts the log below end, tombstones too, and loads it into a new machine.
func (d *driver) reload(end int) {
	d.T.Helper()
	d.Compact(end, end)
	d.Load(NewStates())
}

// The bytes follow Kafka's ShareSnapshotValue.json and ShareUpdateValue.json.
func TestRecordsMatchKafka(t *testing.T) {
	batches := []Batch{{6, 7, Acknowledged, 1}}
	e := &entry{snapshotEpoch: 2, created: 0x88, changed: batches}
	e.State = State{Key: keyOf(1), StateEpoch: 3, LeaderEpoch: 4, Start: 5, Complete: 2, Batches: batches}
	f := func(r coordinator.Record, kind, fields string) {
		t.Helper()
		want := kind + "0001 67 01000000000000000000000000000000 00000001 = 0000" + fields +
			"02 0000000000000006 0000000000000007 02 0001 00 01 00 04 00000002"
		if got := fmt.Sprintf("%x=%x", r.Key, r.Value); got != strings.ReplaceAll(want, " ", "") {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	f(snapshotRecord(time.UnixMilli(0x99), "g", e), "0000", "00000002 00000003 00000004 0000000000000005 0000000000000088 0000000000000099")
	f(updateRecord("g", e), "0001", "00000002 00000004 0000000000000005")
}

func everyOther(n int) (batches []Batch) {
	for i := range model.Offset(n) {
		batches = append(batches, Batch{2 * i, 2 * i, Acknowledged, 1})
	}
	return batches
}

func TestInvalidStateIsRejectedWithoutARecord(t *testing.T) {
	d := newDriver(t)
	d.one(opInitialize, State{})
	for _, batches := range [][]Batch{
		{{-1, 0, Available, 0}}, {{2, 1, Available, 0}}, {{0, math.MaxInt64, Archived, 0}}, {{0, 0, 1, 0}},
		{{0, 0, Available, -1}}, everyOther(BatchesMax + 1),
	} {
		if got := d.one(opWrite, State{StateEpoch: 1, Batches: batches}).results[0]; got.Err != kerr.InvalidRequest {
			t.Errorf("%v: %v", batches[0], got.Err)
		}
	}
	for _, group := range []string{"", strings.Repeat("g", 1<<15)} {
		if got := d.do(request{op: opInitialize, group: group, keys: []Key{{}}}); got.err != kerr.InvalidGroupID {
			t.Errorf("an id of %d bytes: %v", len(group), got.err)
		}
	}
	if got := d.one(opAlter, State{Start: -2}); got.err != kerr.InvalidRequest || len(d.Log) != 1 {
		t.Errorf("%v, %d records", got.err, len(d.Log))
	}
}

func TestAWriteThatChangesNothingHasARecord(t *testing.T) {
	d := newDriver(t)
	d.one(opInitialize, State{})
	d.one(opWrite, State{StateEpoch: 1})
	d.one(opWrite, State{StateEpoch: 1})
	if len(d.Log) != 3 {
		t.Errorf("%d records", len(d.Log))
	}
}

// A snapshot for each write would take 10 KB on average here.
func TestALargeStateIsNotWrittenEachTime(t *testing.T) {
	d := newDriver(t)
	d.one(opInitialize, State{})
	size := 0
	for i, b := range everyOther(1000) {
		d.one(opWrite, State{StateEpoch: 1, Batches: []Batch{b}})
		size += len(d.Log[i+1].Value)
	}
	d.reload(len(d.Log))
	if size > 1000*1000 || len(d.Log) != 2 {
		t.Errorf("%d bytes were written, %d records are left", size, len(d.Log))
	}
}

func TestOnlyLargeEventsAreDivided(t *testing.T) {
	for partitions, want := range map[int]bool{1000: false, 20000: true} {
		if o := NewStates().Alter(time.Time{}, nil, "g", make([]State, partitions)); o.Divisible != want {
			t.Errorf("%d partitions: %t", partitions, o.Divisible)
		}
	}
}

func TestLag(t *testing.T) {
	f := func(s State, start, end model.Offset, want int64) {
		t.Helper()
		if got := s.Lag(relay.Bounds{Start: start, End: end}); got != want {
			t.Errorf("got %d, want %d", got, want)
		}
	}
	f(State{Start: 2, Complete: 3}, 0, 10, 5)
	f(State{Start: 2, Complete: 3}, 8, 10, 2)
	f(State{Start: math.MaxInt64, Complete: 3}, 0, 0, 0)
	f(State{Start: NoStart}, 0, 10, -1)
	f(State{}, model.NoOffset, model.NoOffset, -1)
}
