package restorepoint

import (
	"reflect"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/kafka/model"
)

// What decodes has the same value after it is encoded again. The seeds must come back as they were.
func FuzzMessages(f *testing.F) {
	r := &request{
		step: stepUpload, index: 1, name: point.Name{Folder: "f", Generation: 2, Time: 3}, failure: "why", failingFor: 4 * time.Second,
		tasks: []task{{partitionID{model.TopicID{5}, 6}, 7, 8, model.NoLeaderEpoch, 9, false}},
	}
	a := response{problem: "why", offsets: []offsetReport{{model.NoOffset, true, false}, {1, false, true}}, uploads: []upload{{"key", 2, true, []tailExtension{{1, 3, 4}}}}}
	gotRequest, _ := decodeRequest(r.encode())
	gotAnswer, _ := decodeResponse(a.encode(), 2)
	if _, err := decodeResponse(a.encode(), 1); err == nil || !reflect.DeepEqual(gotRequest, r) || !reflect.DeepEqual(gotAnswer, a) {
		f.Fatalf("got %+v and %+v; with too few tasks %v", gotRequest, gotAnswer, err)
	}
	f.Add(r.encode())
	f.Add(a.encode())
	f.Fuzz(func(t *testing.T, body []byte) {
		if r, err := decodeRequest(body); err == nil {
			if again, err := decodeRequest(r.encode()); err != nil || !reflect.DeepEqual(again.tasks, r.tasks) {
				t.Errorf("%+v became %+v, %v", r, again, err)
			}
		}
		if a, err := decodeResponse(body, 2); err == nil {
			if again, err := decodeResponse(a.encode(), 2); err != nil || !reflect.DeepEqual(again, a) {
				t.Errorf("%+v became %+v, %v", a, again, err)
			}
		}
	})
}
