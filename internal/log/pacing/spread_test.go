package pacing

import (
	"testing"
	"time"
)

func TestASpreadFollowsTimeOrRoomWhicheverEndsFirst(t *testing.T) {
	began := time.Unix(1_000_000, 0)
	f := func(within, passed time.Duration, done, filled, earliest, latest float64) {
		t.Helper()
		w := Spread{began, within}.Window(began.Add(passed), done, filled)
		between(t, "the earliest second", w.Earliest.Sub(began).Seconds(), earliest-0.001, earliest+0.001)
		between(t, "the latest second", w.Latest.Sub(began).Seconds(), latest-0.001, latest+0.001)
	}
	const s = time.Second
	f(10*s, 0, 0, 0, 0, 1)
	f(10*s, 3*s, 0.5, 0, 3.5, 4.5)
	f(10*s, 3*s, 0.5, 0.1, 3.5, 4.5) // the room would last for 30 s
	f(10*s, 1*s, 0.5, 0.5, 0.7, 0.9) // and here for 2 s
	f(10*s, 1*s, 1, 1, 0.7, 0.8)     // without room, even the last step is late
	f(0, 0, 0.5, 0, 0, 0)
}

func TestAJobThatKeepsToItsWindowsIsNeverBehind(t *testing.T) {
	began := time.Unix(1_000_000, 0)
	for done := 0.0; done < 1; done += 0.01 {
		filled := Spread{began, time.Second}.Window(began, done, 0).Latest.Sub(began).Seconds()
		if Behind(done, filled) || !Behind(done, 0.96) {
			t.Fatalf("with %.2f done and %.2f of the room used", done, filled)
		}
	}
}
