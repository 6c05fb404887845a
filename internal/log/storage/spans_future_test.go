package storage

import (
	"testing"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/platform/vfs"
)

func TestASegmentFromTheFutureRollsAndTellsWhenItWasWritten(t *testing.T) {
	c := smallSegments()
	c.SegmentAge, c.TimestampAfterMax, c.TimestampBeforeMax = time.Minute, never, never
	b := newFixture(t, vfs.NewMem(), c)
	ahead := record.NewBuilder(record.BuildOptions{})
	ahead.Append(model.TimestampOf(time.Now().AddDate(1, 0, 0)), nil, nil)
	b.mustAppend(ahead.Build(), Append{Now: testNow})
	b.mustAppend(values(1, "v"), Append{Now: testNow + 120_000})
	if spans, err := b.log.Spans(); err != nil || len(spans) != 2 || spans[0].Written <= 0 {
		t.Errorf("got %+v, %v", spans, err)
	}
}
