package storage

import (
	"testing"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/vfs"
)

func TestAFollowerThatCatchesUpRollsBySegmentAge(t *testing.T) {
	for apart, want := range map[time.Duration]int{time.Minute: 1, 25 * time.Minute: 3} {
		b := newFixture(t, vfs.NewMem(), Config{SegmentBytes: 1 << 20, SegmentAge: time.Hour})
		var batches []byte
		for i := range 9 {
			batches = append(batches, valuesAt(testNow+model.Timestamp(i)*model.Timestamp(apart.Milliseconds()))...)
		}
		assignOffsets(batches, 0, 0, model.NoTimestamp)
		_, err := b.log.AppendFollower(batches)
		b.must(err)
		if got := len(b.log.segments); got != want {
			t.Errorf("nine batches that are %v apart are in %d segments, want %d", apart, got, want)
		}
	}
}
