package transaction

import (
	"encoding/hex"
	"strings"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/testkit/require"
)

// The values are Apache Kafka 4.4.0's, of a producer of KIP-890 that commits a record in
// partition 0 of the topic "t".
func TestRecordsMatchKafka(t *testing.T) {
	want := []string{
		"00010000000000000000000000009c400000000001a2a2376e40ffffffffffffffff0100080000000000000000",
		"00010000000000000000000000009c4001020274020000000000000001a2a2376f29000001a2a2376f29020008000000000000000002020002",
		"00010000000000000000000100009c4002020274020000000000000001a2a2376f80000001a2a2376f29020008000000000000000002020002",
		"00010000000000000000000100009c400401000001a2a2376f8f000001a2a2376f29020008000000000000000002020002",
	}
	// A record with partitions has a third tagged field, which Kafka skips: extension.TransactionTopicsTag, with 20 bytes for the topic.
	const kafkaTags = "0008000000000000000002020002"
	for _, i := range []int{1, 2} {
		want[i] = strings.TrimSuffix(want[i], "02"+kafkaTags) + "03" + kafkaTags + "a84e14" + strings.Repeat("00", topicBytes)
	}
	d := newDriver(t)
	d.Now = time.UnixMilli(0x1a2a2376e40)
	first := send[Producer](d, func(w *waiter) outcome {
		return d.M.Init(d.Now, w, Init{ID: "id", Timeout: 40 * time.Second, Expected: NoProducer(), NewProducerID: 0})
	}).ok()
	d.Now = time.UnixMilli(0x1a2a2376f29)
	send[any](d, func(w *waiter) outcome {
		return d.M.Add(d.Now, w, Add{ID: "id", Producer: first, Partitions: inTopic("t", 0), Version: Version2})
	}).ok()
	d.Now = time.UnixMilli(0x1a2a2376f80)
	send[Producer](d, func(w *waiter) outcome {
		return d.M.End(d.Now, w, End{ID: "id", Producer: first, Commit: true, Version: Version2})
	}).ok()
	d.Now = time.UnixMilli(0x1a2a2376f8f)
	d.markersWritten()
	d.Advance(staleMax)
	if len(d.Log) != len(want) {
		t.Fatalf("%d records", len(d.Log))
	}
	for i, r := range d.Log {
		if got := hex.EncodeToString(r.Value); got != want[i] {
			t.Errorf("record %d is\n%s, Kafka's\n%s", i, got, want[i])
		}
		if string(r.Key) != "\x00\x00\x00\x02id" {
			t.Errorf("key %x", r.Key)
		}
	}
}

// A malformed record is rejected, and changes nothing.
func TestRecordsThatCannotBeRead(t *testing.T) {
	value := func(text string) []byte {
		b, err := hex.DecodeString(text)
		require.NoError(t, err)
		return b
	}
	const empty = "00010000000000000000000000009c400000000001a2a2376e40ffffffffffffffff0100080000000000000000"
	for what, r := range map[string]coordinator.Record{
		"no key":           {Key: nil, Value: value(empty)},
		"half a key":       {Key: []byte{0, 0, 0, 9, 'x'}, Value: value(empty)},
		"no version":       {Key: keyOf("x"), Value: []byte{0}},
		"a later version":  {Key: keyOf("x"), Value: value("0002" + empty[4:])},
		"half a value":     {Key: keyOf("x"), Value: value(empty[:40])},
		"an unknown state": {Key: keyOf("x"), Value: value(strings.Replace(empty, "9c4000", "9c4007", 1))},
		"a negative epoch": {Key: keyOf("x"), Value: value(strings.Replace(empty, "0000000000009c40", "0000ffff00009c40", 1))},
	} {
		s := NewTransactions(DefaultConfig(), 1)
		if err := s.Replay(r); err == nil || len(s.ids) != 0 {
			t.Errorf("%s: %v, with %v", what, err, s.ids)
		}
	}
	s := NewTransactions(DefaultConfig(), 1)
	if err := s.Replay(coordinator.Record{Key: []byte{0, 9, 1, 2}, Value: []byte{1}}); err != nil {
		t.Errorf("a record of something else: %v", err)
	}
	if err := s.Replay(coordinator.Record{Key: keyOf("x"), Value: value(empty)}); err != nil ||
		s.ids["x"].producer != (Producer{model.ProducerID(0), 0}) {
		t.Errorf("%v, %v", err, s.ids["x"])
	}
}
