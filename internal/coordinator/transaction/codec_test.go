package transaction

import (
	"errors"
	"math"
	"reflect"
	"testing"

	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/storage"
)

// reads returns a check that a message is read as it was sent, and not at all where bytes are missing
// or too many.
func reads[T any](m T, encode func(T) []byte, decode func([]byte) (T, error)) func(*testing.T) {
	return func(t *testing.T) {
		b := encode(m)
		if got, err := decode(b); err != nil || !reflect.DeepEqual(got, m) {
			t.Errorf("%+v is read as %+v: %v", m, got, err)
		}
		for n := range b {
			if _, err := decode(b[:n]); !errors.Is(err, errMessage) {
				t.Errorf("%d bytes of %d: %v", n, len(b), err)
			}
		}
		if _, err := decode(append(b, 0)); !errors.Is(err, errMessage) {
			t.Errorf("with a byte too many: %v", err)
		}
	}
}

func TestNodesReadWhatOthersSend(t *testing.T) {
	producer := Producer{math.MaxInt64, math.MaxInt16}
	txn := storage.TxnID{CoordinatorEpoch: math.MaxInt32, Number: math.MinInt64}
	name := model.TopicPartition{Topic: "a", Partition: 300}
	t.Run("add", reads(Add{
		ID: "m\xfcnchen", Producer: producer, Generation: Raising, VerifyOnly: true, Partitions: []model.TopicPartition{name, {Topic: "b"}},
	}, encodeAdd, decodeAdd))
	t.Run("admission", reads(admission{Txn: txn, Code: -1}, encodeAdmission, decodeAdmission))
	t.Run("markers", reads(markers{
		Producer: producer, Commit: true, Raised: true, Txn: txn, Partitions: []led{{Name: name, Epoch: 7}},
	}, encodeMarkers, decodeMarkers))
	t.Run("written", reads(written{true, false, true}, encodeWritten, decodeWritten))
}

// Whatever another node sends is read or refused, and a length that it claims costs no memory.
func FuzzMessages(f *testing.F) {
	f.Add(encodeAdd(Add{ID: "id", Partitions: []model.TopicPartition{{Topic: "a", Partition: 1}}}))
	f.Add(encodeMarkers(markers{Partitions: []led{{Epoch: 1}}}))
	f.Add(encodeWritten(written{true}))
	f.Add(appendNumbers(nil, math.MaxInt64))
	f.Fuzz(func(t *testing.T, b []byte) {
		if r, err := decodeAdd(b); err == nil {
			if again, err := decodeAdd(encodeAdd(r)); err != nil || !reflect.DeepEqual(again, r) {
				t.Errorf("%+v is read as %+v: %v", r, again, err)
			}
		}
		if m, err := decodeMarkers(b); err == nil {
			if again, err := decodeMarkers(encodeMarkers(m)); err != nil || !reflect.DeepEqual(again, m) {
				t.Errorf("%+v is read as %+v: %v", m, again, err)
			}
		}
		_, _ = decodeAdmission(b)
		_, _ = decodeWritten(b)
	})
}
