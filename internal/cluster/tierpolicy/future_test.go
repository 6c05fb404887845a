package tierpolicy

import (
	"math"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

const future = model.Timestamp(math.MaxInt64)

func TestAnObjectFromTheFutureAgesFromItsUpload(t *testing.T) {
	f := func(want model.Offset, manifestWritten model.Timestamp, uploaded ...model.Timestamp) {
		t.Helper()
		log, objects := tiers()
		objects[0].MaxTimestamp = future
		log.Remote.Oldest, log.Remote.MaxTimestamp, log.Remote.Written = objects[0], future, manifestWritten
		dated := DatedObjects(func(yield func(model.RemoteObject, model.Timestamp) bool) {
			for i := 0; i < len(uploaded) && yield(objects[i], uploaded[i]); i++ {
			}
		}, 100)
		if got := RetentionStart(Limit{-1, 65 * time.Millisecond}, log, dated, 100); got != want {
			t.Errorf("uploaded at %v: the log starts at %d, want %d", uploaded, got, want)
		}
	}
	f(30, 99, 10, 20, 30, 40)
	f(30, 99, future, 0, 30, 40)
	f(0, 99, 90, 91, 92, 93) // although the records after it have old timestamps
	f(0, 99, 0, 0, 0, 0)
	f(40, 30)
	f(0, future)
}

func TestASegmentFromTheFutureAgesFromItsLastWrite(t *testing.T) {
	f := func(written, nextWritten model.Timestamp, wantLocalStart, wantDue, wantStart model.Offset) {
		t.Helper()
		log, _ := tiers()
		log.Segments[0].Newest, log.Segments[0].Written, log.Segments[1].Written = future, written, nextWritten
		limit, none := Limit{-1, 20 * time.Millisecond}, Limit{-1, -1}
		local, _ := LocalStart(&Settings{Copy: true, Local: limit, Total: none}, log, 100)
		_, due := LocalStart(&Settings{Copy: true, Local: none, Total: none, Delayed: true, Lag: limit}, log, 100)
		log.Start, log.Remote.MaxTimestamp = log.LocalStart, future
		if start := RetentionStart(limit, log, nil, 100); local != wantLocalStart || due != wantDue || start != wantStart {
			t.Errorf("written at %d: local start %d, due %d, start %d", written, local, due, start)
		}
	}
	f(35, 0, 35, 50, 50)
	f(90, 0, 25, 0, 25)
	f(future, 50, 35, 50, 50)
	f(future, future, 35, 50, 25)
}
