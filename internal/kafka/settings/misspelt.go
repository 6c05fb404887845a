package settings

import (
	"iter"
	"maps"
	"slices"
	"strings"
)

// Misspelt returns the broker setting that name is probably a typo of, or "". The match is strict, since a typo stops
// startup, and valid files contain settings of other software and of future Kafka releases.
//
//   - One letter may be wrong, missing, extra or swapped with its neighbour; two in a name of 8 or more characters, and
//     three from 16 on.
//   - A different word is not a typo: group.max.size is not group.min.size.
//   - Nor is a different unit: log.retention.mins must not suggest log.retention.ms.
//
// more lists additional candidates.
func Misspelt(name string, more ...string) string {
	return misspelt(name, func(yield func(string) bool) {
		for _, names := range []iter.Seq[string]{slices.Values(more), brokerNames} {
			for known := range names {
				if !yield(known) {
					return
				}
			}
		}
	})
}

func misspelt(name string, names iter.Seq[string]) string {
	if rest, ok := strings.CutPrefix(name, listenerPrefix); ok {
		i := strings.Index(rest, ".ssl.")
		if i < 0 {
			return ""
		}
		if known := misspelt(rest[i+1:], names); strings.HasPrefix(known, "ssl.") {
			return listenerPrefix + rest[:i+1] + known
		}
		return ""
	}
	written := normalizeName(name)
	best, bestTypos := "", typosMax(name)+1
	for known := range names {
		typos := editDistance(written, known, bestTypos)
		if typos < bestTypos && sameWords(written, known) {
			best, bestTypos = known, typos
		}
	}
	return best
}

// MisspeltForListener is Misspelt for the part of a name after its listener prefix and optional mechanism.
func MisspeltForListener(name string) string {
	if !strings.HasPrefix(name, listenerPrefix) {
		return ""
	}
	for i := len(listenerPrefix); i < len(name); i++ {
		if name[i] != '.' {
			continue
		}
		if d, ok := LookupBroker(Misspelt(name[i+1:])); ok && d.PerListener {
			return name[:i+1] + d.Name
		}
	}
	return ""
}

func typosMax(name string) int { return min(1+len(name)/8, 3) }

// brokerNames yields every name that a broker's file may contain, supported or not, except those that have a successor.
func brokerNames(yield func(string) bool) {
	for name := range namesOf(brokerTable, processTable) {
		if !yield(name) {
			return
		}
	}
	for _, table := range [][]reasonGroup{unusedTable, obsoleteTable} {
		for _, r := range table {
			for _, name := range r.names {
				if successors[name] == "" && !yield(name) {
					return
				}
			}
		}
	}
}

// units maps common spellings of units to Kafka's.
var units = map[string]string{
	"byte": "bytes", "hour": "hours", "hr": "hours", "hrs": "hours", "millis": "ms", "milliseconds": "ms", "min": "minutes",
	"mins": "minutes", "minute": "minutes", "msec": "ms", "msecs": "ms", "sec": "seconds", "second": "seconds", "secs": "seconds",
}

var dots = strings.NewReplacer("_", ".", "-", ".")

// normalizeName writes a name as Kafka would: in lower case, with dots between the words, and Kafka's spelling of the unit.
func normalizeName(name string) string {
	name = dots.Replace(strings.ToLower(name))
	i := strings.LastIndexByte(name, '.') + 1
	if unit, ok := units[name[i:]]; ok {
		return name[:i] + unit
	}
	return name
}

// sameWords reports whether two names differ only in letters, and not in a whole word or unit.
func sameWords(a, b string) bool {
	as, bs := strings.Split(a, "."), strings.Split(b, ".")
	if len(as) != len(bs) {
		return true // a dot is missing or extra
	}
	for i := range as {
		longer := max(len(as[i]), len(bs[i]))
		if as[i] != bs[i] && (2*editDistance(as[i], bs[i], longer+1) > longer || isUnit(as[i]) && isUnit(bs[i])) {
			return false
		}
	}
	return true
}

func isUnit(word string) bool { return slices.Contains(slices.Collect(maps.Values(units)), word) }
