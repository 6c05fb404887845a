package watch

import (
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
)

// A partition was promoted at 100. Each case has the ends that the source reports, one after another.
func TestWritesAreCountedFromTheSourcesEnds(t *testing.T) {
	f := func(failedOver bool, wantWritten, wantTail int64, ends ...model.Offset) {
		t.Helper()
		var w writes
		for _, end := range ends {
			w = w.after(sighting{expected: []model.Offset{100}, failedOver: failedOver, ends: []model.Offset{end}})
		}
		if s := w.Spans[0]; s.written() != wantWritten || s.tail() != wantTail {
			t.Errorf("%d written, with a tail of %d", s.written(), s.tail())
		}
	}
	f(false, 0, 0, 100)
	f(false, 3, 0, 103, model.NoOffset)
	f(true, 3, 3, model.NoOffset, 103)
	f(true, 5, 3, 103, 105)
	f(true, 2, 0, 100, 102)
	f(true, 2, 0, 40, 40, 42)    // the source has returned without its last records
	f(false, 0, 0, 40, 100)      // a deposed leader has answered
	f(true, 0, 0, 103, 100, 100) // the tail was truncated
}

func TestAllRecordsOfNewPartitionsAndOfANewTopicCount(t *testing.T) {
	s := sighting{expected: []model.Offset{100}, ends: []model.Offset{100, 4}}
	w := writes{}.after(s)
	if w.total() != 4 {
		t.Errorf("with a new partition: %+v", w)
	}
	s.sourceID = "other"
	s.ends = []model.Offset{7}
	w = w.after(s)
	if w.total() != 7 || w.after(sighting{}).total() != 0 {
		t.Errorf("with a new topic: %+v", w)
	}
}
