package verify

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/tools/bench/result"
)

// Offset n was written in second n. Offsets 0 and 1 are old enough for retention, and 4 has the key of 3.
func TestWhatMustRemainAfterCleanup(t *testing.T) {
	record := func(offset int64) *kgo.Record {
		return &kgo.Record{Key: []byte{"abcdde"[offset]}, Offset: offset, Timestamp: time.Unix(offset, 0)}
	}
	for offsets, want := range map[string]result.Verified{
		"012345": {},
		"245":    {Expired: 2, Compacted: 1},
		"02345":  {Expired: 1},
		"345":    {Expired: 2, Missing: 1},
		"0123":   {Missing: 2},
	} {
		c, now := NewCleanup(5*time.Second), time.Unix(6, 0)
		for offset := int64(5); offset >= 0; offset-- { // producers learn of their records in any order
			c.Acknowledge(record(offset))
		}
		for _, digit := range offsets {
			c.read(record(int64(digit-'0')), now)
		}
		var got result.Verified
		c.judge(&got, now)
		if got != want {
			t.Errorf("%s: %+v", offsets, got)
		}
	}
}
