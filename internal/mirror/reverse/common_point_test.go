package reverse

import (
	"slices"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
)

func TestCommonPoint(t *testing.T) {
	batch := func(base, next int64, epoch model.LeaderEpoch, crc uint32) batchHeader {
		return batchHeader{base: base, next: next, epoch: epoch, crc: crc}
	}
	a, b, c := batch(0, 4, 1, 1), batch(4, 8, 1, 2), batch(8, 10, 1, 3)
	plain, placeholder := batch(0, 1, 2, 7), batch(0, 1, 1, 8)
	plain.producer.ID = model.NoProducerID
	placeholder.producer, placeholder.empty, placeholder.rewritten = plain.producer, true, true
	hasRecords := func(h batchHeader) bool { return !h.empty }
	thinned := b
	thinned.crc, thinned.rewritten = 9, true
	for name, test := range map[string]struct {
		ours, theirs []batchHeader
		oldEnd, want int64
	}{
		"equal":                               {[]batchHeader{a, b, c}, []batchHeader{a, b, c, batch(10, 12, 1, 4)}, 12, 10},
		"shorter":                             {[]batchHeader{a, b, c}, []batchHeader{a}, 4, 4},
		"truncated and written again":         {[]batchHeader{a, b, c}, []batchHeader{a, batch(4, 7, 2, 5), batch(7, 12, 2, 6)}, 12, 4},
		"the same bytes in a new epoch":       {[]batchHeader{a, b, c}, []batchHeader{a, batch(4, 8, 2, 7), batch(8, 10, 2, 3)}, 10, 4},
		"other bytes in the same epoch":       {[]batchHeader{a, b, c}, []batchHeader{a, b, batch(8, 10, 1, 7)}, 10, 8},
		"compacted there":                     {[]batchHeader{a, b, c}, []batchHeader{thinned}, 10, 10},
		"compacted here, and truncated":       {[]batchHeader{a}, []batchHeader{a, b, batch(8, 10, 2, 7)}, 10, 8},
		"nothing in common":                   {[]batchHeader{a, b, c}, []batchHeader{batch(0, 10, 2, 7)}, 10, 0},
		"written again below the first epoch": {[]batchHeader{c}, []batchHeader{batch(0, 1, 2, 7), batch(1, 2, 2, 8)}, 2, 0},
		"compacted here, without epochs":      {[]batchHeader{batch(10, 11, 5, 7)}, []batchHeader{a, b, c}, 10, 10},
		"written again at a placeholder":      {[]batchHeader{placeholder, c}, []batchHeader{plain}, 1, 0},
		"an old format":                       {[]batchHeader{a, b, c}, []batchHeader{batch(9, 10, -1, 7)}, 10, 10},
	} {
		epochs := []model.EpochStart{{Epoch: 1, Start: model.Offset(test.ours[slices.IndexFunc(test.ours, hasRecords)].base)}}
		s := &commonPointSearch{atPromotion: model.MirroredLog{End: 10, Epochs: epochs}, oldEnd: test.oldEnd}
		s.common = min(10, test.oldEnd)
		s.windowEnd = s.common
		for window := int64(1); !s.done; window *= 2 {
			from := max(s.windowEnd-window, 0)
			within := func(all []batchHeader) (some []batchHeader) {
				for _, h := range all {
					if h.next > from && h.base < s.windowEnd {
						some = append(some, h)
					}
				}
				return some
			}
			s.promotedBatches, s.oldBatches = within(test.ours), within(test.theirs)
			s.compare(from)
		}
		if s.common != test.want {
			t.Errorf("%s: %d, want %d", name, s.common, test.want)
		}
	}
}
