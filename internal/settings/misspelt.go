package settings

import (
	"iter"
	"slices"
	"strings"
)

// Misspelt finds the setting of a broker that a name is a slip of the finger away from; ""
// where there is none. It is strict, since such a name stops a start: files that Kafka
// takes have names of other people's software, and of releases to come.
//
//   - One letter in eight may be wrong, missing, too many or swapped with its neighbour,
//     three at most.
//   - A word that is another one is no slip: group.max.size is not group.min.size.
//   - A unit that is another one is none either: whoever writes log.retention.mins must
//     not be led to log.retention.ms.
//
// more are names that count as well.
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
	written := plainWords(name)
	best, bestSlips := "", slipsMax(name)+1
	for known := range names {
		slips := editDistance(written, known, bestSlips)
		if slips < bestSlips && sameWords(written, known) {
			best, bestSlips = known, slips
		}
	}
	return best
}

// MisspeltForListener is Misspelt for what follows a listener's name, and maybe a mechanism's.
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

func slipsMax(name string) int { return min(1+len(name)/8, 3) }

// brokerNames yields every name that a broker's file may have, served or not, but for
// those that nobody should write any more.
func brokerNames(yield func(string) bool) {
	for name := range namesOf(brokerTable[:], processTable[:]) {
		if !yield(name) {
			return
		}
	}
	for _, table := range [][]reasoned{unusedTable[:], formerTable[:]} {
		for _, r := range table {
			for _, name := range r.names {
				if successors[name] == "" && !yield(name) {
					return
				}
			}
		}
	}
}

// units are how people write those of Kafka's settings.
var units = map[string]string{
	"byte": "bytes", "hour": "hours", "hr": "hours", "hrs": "hours", "millis": "ms", "milliseconds": "ms", "min": "minutes",
	"mins": "minutes", "minute": "minutes", "msec": "ms", "msecs": "ms", "sec": "seconds", "second": "seconds", "secs": "seconds",
}

var dots = strings.NewReplacer("_", ".", "-", ".")

// plainWords writes a name as Kafka would: in lower case, dots between the words, and a
// unit at the end by its name.
func plainWords(name string) string {
	name = dots.Replace(strings.ToLower(name))
	i := strings.LastIndexByte(name, '.') + 1
	if unit, ok := units[name[i:]]; ok {
		return name[:i] + unit
	}
	return name
}

// sameWords reports whether two names differ by letters, and not by a whole word.
func sameWords(a, b string) bool {
	as, bs := strings.Split(a, "."), strings.Split(b, ".")
	if len(as) != len(bs) {
		return true // a dot is missing, or too many
	}
	for i := range as {
		longer := max(len(as[i]), len(bs[i]))
		if as[i] != bs[i] && (2*editDistance(as[i], bs[i], longer+1) > longer || isUnit(as[i]) && isUnit(bs[i])) {
			return false
		}
	}
	return true
}

func isUnit(word string) bool {
	for _, unit := range units {
		if word == unit {
			return true
		}
	}
	return false
}
