package service

import (
	"encoding/hex"
	"errors"
	"math"
	"reflect"
	"testing"

	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/kafka/codec"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/producers"
)

// encodedAs returns a test that a message has exactly these bytes, and is refused with fewer or more.
func encodedAs[T any](want string, m T, encode func(T) []byte, decode func([]byte) (T, error)) func(*testing.T) {
	return func(t *testing.T) {
		b := encode(m)
		if got := hex.EncodeToString(b); got != want {
			t.Errorf("%+v is written as %s, want %s", m, got, want)
		}
		if got, err := decode(b); err != nil || !reflect.DeepEqual(got, m) {
			t.Errorf("%+v is read as %+v: %v", m, got, err)
		}
		for n := range b {
			if _, err := decode(b[:n]); !errors.Is(err, errCorrupt) {
				t.Errorf("%d bytes of %d: %v", n, len(b), err)
			}
		}
		if _, err := decode(append(b, 0)); !errors.Is(err, errCorrupt) {
			t.Errorf("with a byte too many: %v", err)
		}
	}
}

// The nodes of the previous release send and expect these bytes.
func TestBytesOfMessages(t *testing.T) {
	producer := transaction.Producer{ID: math.MaxInt64, Epoch: math.MaxInt16}
	txn := producers.TxnID{CoordinatorEpoch: math.MaxInt32, Number: math.MinInt64}
	name := model.TopicPartition{Topic: "a", Partition: 300}
	t.Run("add", encodedAs("0e6dfc6e6368656efeffffffffffffffff01feff030402040261d804026200", transaction.Add{
		ID: "m\xfcnchen", Producer: producer, Version: transaction.Version2, VerifyOnly: true,
		Partitions: []model.TopicPartition{name, {Topic: "b"}},
	}, encodeAdd, decodeAdd))
	t.Run("add response", encodedAs("feffffff0fffffffffffffffffff0101", addResponse{Txn: txn, Code: -1}, encodeAddResponse,
		decodeAddResponse))
	t.Run("markers response", encodedAs("06020002", markersResponse{true, false, true}, encodeMarkersResponse, decodeMarkersResponse))

	t.Run("markers", encodedAs("000000020000040261d8040e0261d804100100000000000000000000000000000000000000000000000000000000000002",
		markersRequest{Raised: true, Partitions: []markerTarget{{name, 7, model.TopicID{1}}, {name, 8, model.TopicID{15: 2}}}},
		encodeMarkers, decodeMarkers))
	q := transaction.Inquiry{Producer: producer, Partition: name, Topic: model.TopicID{3}, Abort: true}
	t.Run("inquiry", encodedAs("62feffffffffffffffff01feff03020261d8040300000000000000000000000000000004000000000000000000000000000000",
		inquiryRequest{Inquiry: q, Shard: 49, StateTopic: model.TopicID{4}}, encodeInquiry, decodeInquiry))
	t.Run("inquiry after a recovery", func(t *testing.T) {
		want := inquiryRequest{Inquiry: q}
		want.Recovered = true
		if got, err := decodeInquiry(encodeInquiry(want)); err != nil || got != want {
			t.Errorf("got %+v, %v", got, err)
		}
	})
	t.Run("inquiry response", encodedAs("061e",
		inquiryResponse{State: transaction.PrepareAbort, Code: 15}, encodeInquiryResponse, decodeInquiryResponse))
}

// Whatever another node sends is read or refused, and a length that it claims costs no memory.
func FuzzMessages(f *testing.F) {
	f.Add(encodeAdd(transaction.Add{ID: "id", Partitions: []model.TopicPartition{{Topic: "a", Partition: 1}}}))
	f.Add(encodeMarkers(markersRequest{Partitions: []markerTarget{{Epoch: 1}}}))
	f.Add(encodeMarkersResponse(markersResponse{true}))
	f.Add([]byte(codec.Writer(nil).Varints(math.MaxInt64)))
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
		_, _ = decodeAddResponse(b)
		_, _ = decodeMarkersResponse(b)
		_, _ = decodeInquiry(b)
		_, _ = decodeInquiryResponse(b)
	})
}
