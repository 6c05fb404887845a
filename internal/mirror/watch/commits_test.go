package watch

import (
	"errors"
	"testing"
)

// Each case has a group's sum at the promotion, and the positions that the source reports, one after another.
func TestWhichGroupsHaveCommittedSinceThePromotion(t *testing.T) {
	absent, unreadable := position{sum: -1}, position{sum: -2}
	at := func(sum int64) position { return position{sum: sum, copyable: sum} }
	f := func(atPromotion map[string]int64, want bool, positions ...position) {
		t.Helper()
		var c commits
		for _, p := range positions {
			switch p {
			case absent:
				c = c.after(atPromotion, nil, nil)
			case unreadable:
				c = c.after(atPromotion, nil, map[string]error{"g": errors.New("no coordinator")})
			default:
				c = c.after(atPromotion, map[string]position{"g": p}, nil)
			}
		}
		if c.late["g"] != want {
			t.Errorf("got %+v", c)
		}
	}
	five := map[string]int64{"g": 5}
	f(five, false, at(5), unreadable, at(5))
	f(five, false, at(3), at(3))                  // the source has deleted a partition's offset
	f(five, false, position{sum: 9, copyable: 5}) // beyond the log's end
	f(five, true, at(6))
	f(five, true, at(5), at(2))
	f(five, true, at(6), unreadable)
	f(five, false, at(6), absent)
	f(map[string]int64{}, true, at(1))
	f(map[string]int64{"g": -1}, false, at(7))
	f(map[string]int64{"g": -1}, true, position{sum: 7, ran: true})
	f(nil, false, unreadable, at(7))
	f(nil, true, at(7), at(8))
	f(nil, true, absent, at(1))
}
