package rules

import (
	"strconv"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// A point is written every hour, and the clock is a year ahead in the hours [from, to). No point expires early, and from a
// retention after the clock's return none is kept too long.
func TestPointsExpireOnTimeAroundAJumpOfTheClock(t *testing.T) {
	const hours, hour = 24, model.Timestamp(3_600_000)
	f := func(from, to int) {
		t.Helper()
		var clock ExpiryClock
		var history History
		var newest, oldest meta.RestorePoint
		before := 0
		for n := range 200 {
			wall := model.Timestamp(n) * hour
			if from <= n && n < to {
				wall += 365 * 24 * hour
			}
			newest = meta.RestorePoint{Key: strconv.Itoa(n), Time: PointTime(wall, newest)}
			history = history.With(newest, oldest, hours*time.Hour)
			oldest = history.Oldest(oldest, clock.read(wall, time.Duration(n)*time.Hour, hours*time.Hour), hours*time.Hour)
			got, _ := strconv.Atoi(oldest.Key)
			if want := max(n-hours, 0); got < before || got > want || got < want && (n < to || n >= to+hours) {
				t.Fatalf("ahead in [%d, %d): in hour %d the oldest point goes from %d to %d", from, to, n, before, got)
			}
			before = got
		}
	}
	f(0, 3)
	f(50, 51)
	f(50, 100)
	f(50, 200)
}

func TestALastPointFromTheFutureExpires(t *testing.T) {
	var clock ExpiryClock
	now := time.Unix(1e9, 0)
	last := meta.RestorePoint{Key: "k", Time: model.TimestampOf(now.AddDate(1, 0, 0))}
	if clock.Expired(last, now, time.Hour) || !clock.Expired(last, now.Add(time.Hour), time.Hour) {
		t.Error("the point does not expire after one retention")
	}
}
