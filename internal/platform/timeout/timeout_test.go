package timeout

import (
	"testing"
	"time"
)

func TestNoTimeoutExpiresAsAPauseEnds(t *testing.T) {
	at := func(s int) time.Time { return time.Unix(int64(s), 0) }
	f := func(length, pausedFrom, pausedUntil, want int) {
		t.Helper()
		wait := Start(at(0), time.Duration(length)*time.Second)
		now := 0
		for pausedFrom <= now && now < pausedUntil || now < int(wait.Due().Unix()) || !wait.Expired(at(now)) {
			now++
		}
		if now != want {
			t.Errorf("%d s, paused from %d to %d: expired at %d, want %d", length, pausedFrom, pausedUntil, now, want)
		}
		if !wait.Expired(at(now + 100)) {
			t.Errorf("%d s, paused from %d to %d: it has not stayed expired", length, pausedFrom, pausedUntil)
		}
	}
	f(10, 0, 0, 10)
	f(10, 1, 4, 10)
	f(10, 2, 9, 14)
	f(10, 2, 60, 65)
	f(10, 6, 60, 65)
	f(10, 8, 12, 14)
	f(0, 0, 0, 0)
	f(-10, 0, 0, 0)
	if !new(Timeout).Expired(at(0)) {
		t.Error("the zero value has not expired")
	}
}
