package record

import (
	"errors"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/chronik/chronik/internal/kafka/model"
)

// oneRecord returns a batch with one record.
func oneRecord(o BuildOptions, key, value []byte) Batch {
	b := NewBuilder(o)
	b.Append(1, key, value)
	return b.Build()
}

func TestMarkerIsTheInverseOfControlBatch(t *testing.T) {
	for _, kind := range []ControlType{ControlAbort, ControlCommit} {
		want := Marker{Type: kind, BaseOffset: 2, LeaderEpoch: 3, Timestamp: 4, ProducerID: 5, ProducerEpoch: 6, CoordinatorEpoch: 7}
		b := ControlBatch(want)
		if got, ok, err := b.Marker(); got != want || !ok || err != nil || b.Aborts() != (kind == ControlAbort) {
			t.Errorf("%s: %+v, %t, %v; aborts: %t", kind, got, ok, err, b.Aborts())
		}
	}
}

func TestOtherBatchesAreNoMarkers(t *testing.T) {
	control := BuildOptions{Control: true, Transactional: true, Producer: &Producer{ID: 1}}
	compressed := control
	compressed.Codec = CodecGzip
	emptied := NewBuilder(control)
	emptied.SetLastOffset(0)
	abort, value := make([]byte, controlKeySize), make([]byte, controlValueSize)
	for name, c := range map[string]struct {
		batch Batch
		err   error
	}{
		"data that looks like one": {oneRecord(BuildOptions{}, abort, value), nil},
		"emptied":                  {emptied.Build(), nil},
		"another type":             {oneRecord(control, []byte{0, 0, 0, byte(ControlLeaderChange)}, value), nil},
		"without a value":          {oneRecord(control, abort, nil), ErrCorrupt},
		"huge":                     {oneRecord(compressed, abort, make([]byte, 2*markerBytesMax)), ErrTooLarge},
	} {
		if _, ok, err := c.batch.Marker(); ok || !errors.Is(err, c.err) || c.batch.Aborts() {
			t.Errorf("%s: %t, %v; aborts: %t", name, ok, err, c.batch.Aborts())
		}
	}
}

// Three producers write a random log. A read from any offset must admit exactly the data that was not aborted.
func TestCommittedFilterAdmitsWhatWasNotAborted(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var log []Batch
		var visible []bool
		var aborted []Aborted
		open := make(map[model.ProducerID][]model.Offset)
		end := rapid.IntRange(1, 60).Draw(t, "end")
		from := rapid.IntRange(0, end-1).Draw(t, "from")
		for at := range model.Offset(end) {
			id := model.ProducerID(rapid.IntRange(0, 2).Draw(t, "producer"))
			step := rapid.SampledFrom([]string{"transactional", "plain", "commit", "abort"}).Draw(t, "step")
			b := oneRecord(BuildOptions{BaseOffset: at, Producer: &Producer{ID: id}, Transactional: step != "plain"}, nil, nil)
			switch step {
			case "transactional":
				open[id] = append(open[id], at)
			case "commit":
				b, open[id] = ControlBatch(Marker{Type: ControlCommit, BaseOffset: at, ProducerID: id}), nil
			case "abort":
				for _, offset := range open[id] {
					visible[offset] = false
				}
				if len(open[id]) > 0 && int(at) >= from {
					aborted = append(aborted, Aborted{id, open[id][0]})
				}
				b, open[id] = ControlBatch(Marker{Type: ControlAbort, BaseOffset: at, ProducerID: id}), nil
			}
			log, visible = append(log, b), append(visible, !b.Attributes().Control())
		}
		slices.Reverse(aborted)
		filter := NewCommittedFilter(aborted)
		for at := from; at < end; at++ {
			if got := filter.Admits(log[at]); got != visible[at] {
				t.Fatalf("offset %d is admitted: %t", at, got)
			}
		}
	})
}

func TestCommittedFilterAllocatesNothing(t *testing.T) {
	data := oneRecord(BuildOptions{BaseOffset: 5, Producer: &Producer{ID: 1}, Transactional: true}, nil, nil)
	marker := ControlBatch(Marker{BaseOffset: 6, ProducerID: 1})
	aborted := make([]Aborted, 2)
	if n := testing.AllocsPerRun(10, func() {
		aborted[0], aborted[1] = Aborted{2, 0}, Aborted{1, 5}
		if filter := NewCommittedFilter(aborted); filter.Admits(data) || filter.Admits(marker) {
			t.Error("an aborted batch or its marker is admitted")
		}
	}); n != 0 {
		t.Errorf("%v allocations", n)
	}
}
