package verify

import (
	"errors"
	"strings"
	"testing"
	"time"
)

func TestContentsAreComparedWithAcknowledgements(t *testing.T) {
	acked := func(pairs ...int64) []Ack {
		var acks []Ack
		for i := 0; i < len(pairs); i += 2 {
			acks = append(acks, Ack{Number: pairs[i], Offset: pairs[i+1], At: time.Now()})
		}
		return acks
	}
	read := func(numbers ...int64) []stored {
		var records []stored
		for offset, number := range numbers {
			records = append(records, stored{number: number, offset: int64(offset)})
		}
		return records
	}
	f := func(acks []Ack, records []stored, want ...string) {
		t.Helper()
		c := Contents{partitions: map[Partition][]stored{{}: records}}
		var got []string
		if err := errors.Join(c.CheckOrder(), c.CheckAcknowledged(acks)); err != nil {
			got = strings.Split(err.Error(), "\n")
		}
		if len(got) != len(want) {
			t.Errorf("got %q, want %q", got, want)
			return
		}
		for i := range want {
			if !strings.Contains(got[i], want[i]) {
				t.Errorf("got %q, want %q", got[i], want[i])
			}
		}
	}
	f(nil, nil)
	f(acked(0, 0), read(7), "is lost")                             // overwritten
	f([]Ack{{Partition: Partition{Index: 1}}}, read(0), "is lost") // in another partition
	f(acked(0, 0, 1, 1), read(0, 1))
	f(acked(1, 1, 0, 0), read(0, 1, 2)) // acknowledged out of order; one is unacknowledged
	f(acked(0, 0, 1, 1), read(0), "record 1, acknowledged at offset 1")
	f(acked(0, 0, 1, 1), read(0, 1, 1), "record 1 is duplicated, at offsets 1 and 2")
	f(acked(0, 1, 1, 0), read(1, 0), "record 0, at offset 1, comes after 1")
	f(acked(0, 5), read(0), "record 0, acknowledged at offset 5, is at 0")
	f(nil, []stored{{number: -1}}, "offset 0 has a value that nobody sent")
}
