package copyback

import (
	"cmp"
	"slices"
)

// offsetRun maps Count records with consecutive offsets in both clusters. Chronik and Kafka are the first record's
// offsets.
type offsetRun struct {
	Chronik int64 `json:"chronik"`
	Kafka   int64 `json:"kafka"`
	Count   int64 `json:"count,omitempty"`
}

// offsetMap maps the chronik offsets of a partition's copied records to their Kafka offsets.
type offsetMap struct {
	common int64       // both logs are equal below this offset
	runs   []offsetRun // ascending in both offsets
}

// appendRun appends r to runs. If r continues the last run in both clusters, the two are merged.
func appendRun(runs []offsetRun, r offsetRun) []offsetRun {
	if n := len(runs) - 1; n >= 0 && runs[n].Chronik+runs[n].Count == r.Chronik && runs[n].Kafka+runs[n].Count == r.Kafka {
		runs[n].Count += r.Count
		return runs
	}
	return append(runs, r)
}

// next returns the offsets that follow the last copied record, in chronik and in Kafka.
func (m *offsetMap) next() (chronik, kafka int64) {
	if len(m.runs) == 0 {
		return m.common, m.common
	}
	last := m.runs[len(m.runs)-1]
	return last.Chronik + last.Count, last.Kafka + last.Count
}

// shifted reports whether any record has a different offset in Kafka than in chronik.
func (m *offsetMap) shifted() bool {
	return slices.ContainsFunc(m.runs, func(r offsetRun) bool { return r.Chronik != r.Kafka })
}

// records counts the copied records.
func (m *offsetMap) records() (n int64) {
	for _, r := range m.runs {
		n += r.Count
	}
	return n
}

// below returns the lowest Kafka offset below which lie all records that are below an offset in chronik.
func (m *offsetMap) below(offset int64) int64 {
	i, _ := slices.BinarySearchFunc(m.runs, offset, func(r offsetRun, o int64) int { return cmp.Compare(r.Chronik, o) })
	if i == 0 {
		return min(offset, m.common)
	}
	last := m.runs[i-1]
	return last.Kafka + min(offset-last.Chronik, last.Count)
}

// translate converts a consumer's offset in chronik to an offset in Kafka, whose log ends at end. The same copied
// records lie before both offsets, so the consumer neither skips nor repeats one. If several Kafka offsets qualify,
// translate returns the one nearest to offset.
//
// Example: the records 100 and 101 have kept their offsets, and 105 and 106 have become 102 and 103. Then 101
// translates to 101, all of 102 to 105 translate to 102, and 106 to 103.
func (m *offsetMap) translate(offset, end int64) int64 {
	if offset <= m.common {
		return offset
	}
	i, _ := slices.BinarySearchFunc(m.runs, offset, func(r offsetRun, o int64) int { return cmp.Compare(r.Chronik, o) })
	// For an offset between two runs, every Kafka offset in [low, high] qualifies.
	low := m.common
	high := end
	if i < len(m.runs) {
		high = m.runs[i].Kafka
	}
	if i > 0 {
		before := m.runs[i-1]
		if offset < before.Chronik+before.Count {
			return before.Kafka + offset - before.Chronik
		}
		low = before.Kafka + before.Count
	}
	return min(max(offset, low), high)
}
