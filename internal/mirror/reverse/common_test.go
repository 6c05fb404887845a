package reverse

import (
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
)

func TestCommonPoint(t *testing.T) {
	batch := func(base, next int64, epoch model.LeaderEpoch, crc uint32) header {
		return header{base: base, next: next, epoch: epoch, crc: crc}
	}
	a, b, c := batch(0, 4, 1, 1), batch(4, 8, 1, 2), batch(8, 10, 1, 3)
	thinned := b
	thinned.crc, thinned.rewritten = 9, true
	for name, test := range map[string]struct {
		ours, theirs []header
		oldEnd, want int64
	}{
		"equal":                         {[]header{a, b, c}, []header{a, b, c, batch(10, 12, 1, 4)}, 12, 10},
		"shorter":                       {[]header{a, b, c}, []header{a}, 4, 4},
		"truncated and written again":   {[]header{a, b, c}, []header{a, batch(4, 7, 2, 5), batch(7, 12, 2, 6)}, 12, 4},
		"the same bytes in a new epoch": {[]header{a, b, c}, []header{a, batch(4, 8, 2, 7), batch(8, 10, 2, 3)}, 10, 4},
		"other bytes in the same epoch": {[]header{a, b, c}, []header{a, b, batch(8, 10, 1, 7)}, 10, 8},
		"compacted there":               {[]header{a, b, c}, []header{thinned}, 10, 10},
		"compacted here, and truncated": {[]header{a}, []header{a, b, batch(8, 10, 2, 7)}, 10, 8},
		"nothing in common":             {[]header{a, b, c}, []header{batch(0, 10, 2, 7)}, 10, 0},
		"an old format":                 {[]header{a, b, c}, []header{batch(9, 10, -1, 7)}, 10, 10},
	} {
		s := &search{copied: model.MirroredLog{End: 10, Epochs: []model.EpochStart{{Epoch: 1}}}, common: min(10, test.oldEnd)}
		s.top = s.common
		for window := int64(1); !s.found; window *= 2 {
			from := max(s.top-window, 0)
			within := func(all []header) (some []header) {
				for _, h := range all {
					if h.next > from && h.base < s.top {
						some = append(some, h)
					}
				}
				return some
			}
			s.ours, s.theirs = within(test.ours), within(test.theirs)
			s.compare(from)
		}
		if s.common != test.want {
			t.Errorf("%s: %d, want %d", name, s.common, test.want)
		}
	}
}
