package copyback

import (
	"cmp"
	"slices"
)

// run is a sequence of records whose offsets are consecutive in both clusters.
type run struct {
	From  int64 `json:"chronik"`
	To    int64 `json:"kafka"`
	Count int64 `json:"count,omitempty"`
}

// offsetMap says where a partition's records are in Kafka.
type offsetMap struct {
	common int64 // below it both logs are equal
	runs   []run // ascending in both offsets
}

// appendRun adds a run to a list, or extends the list's last one.
func appendRun(runs []run, r run) []run {
	if n := len(runs) - 1; n >= 0 && runs[n].From+runs[n].Count == r.From && runs[n].To+runs[n].Count == r.To {
		runs[n].Count += r.Count
		return runs
	}
	return append(runs, r)
}

// next returns the offsets that follow the last copied record, in chronik and in Kafka.
func (m *offsetMap) next() (from, to int64) {
	if len(m.runs) == 0 {
		return m.common, m.common
	}
	last := m.runs[len(m.runs)-1]
	return last.From + last.Count, last.To + last.Count
}

// shifted reports whether any record has another offset in Kafka.
func (m *offsetMap) shifted() bool {
	return slices.ContainsFunc(m.runs, func(r run) bool { return r.From != r.To })
}

// translate returns the position in Kafka's log, which ends at end, that has the same copied records before and after
// it as a position in chronik's. Of several such positions it takes the nearest.
func (m *offsetMap) translate(offset, end int64) int64 {
	if offset <= m.common {
		return offset
	}
	i, _ := slices.BinarySearchFunc(m.runs, offset, func(r run, o int64) int { return cmp.Compare(r.From, o) })
	low, high := m.common, end
	if i < len(m.runs) {
		high = m.runs[i].To
	}
	if i > 0 {
		before := m.runs[i-1]
		if offset < before.From+before.Count {
			return before.To + offset - before.From
		}
		low = before.To + before.Count
	}
	return min(max(offset, low), high)
}
