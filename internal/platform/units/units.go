// Package units parses durations, times and sizes as people write them, such as 7d and 20MiB, also in flags.
package units

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
	"unicode"
)

const day = 24 * time.Hour

var sizes = map[string]int64{
	"b": 1, "kb": 1e3, "mb": 1e6, "gb": 1e9, "tb": 1e12,
	"kib": 1 << 10, "mib": 1 << 20, "gib": 1 << 30, "tib": 1 << 40,
	"ki": 1 << 10, "mi": 1 << 20, "gi": 1 << 30, "ti": 1 << 40, // as in Kubernetes
}

// ParseDuration is like time.ParseDuration, but the text may begin with weeks (w) and days (d) of 24 hours.
func ParseDuration(text string) (time.Duration, error) {
	if d, err := time.ParseDuration(text); err == nil {
		return d, nil
	}
	rest, negative := strings.CutPrefix(text, "-")
	var total time.Duration
	valid := rest != ""
	for _, unit := range []struct {
		name   string
		length time.Duration
	}{{"w", 7 * day}, {"d", day}} {
		if number, after, found := strings.Cut(rest, unit.name); found {
			n, ok := times(number, int64(unit.length))
			total, rest = total+time.Duration(n), after
			valid = valid && ok && total >= 0
		}
	}
	if rest != "" {
		d, err := time.ParseDuration(rest)
		total += d
		valid = valid && err == nil && unicode.IsDigit(rune(rest[0])) && total >= 0
	}
	if !valid {
		return 0, fmt.Errorf("%.40q is no duration; write a number with ms, s, m, h, d or w, such as 7d or 1h30m, below 292 years", text)
	}
	if negative {
		total = -total
	}
	return total, nil
}

// ParseBytes parses a size with a unit, in any case: B, KiB to TiB, or kB to TB, which are powers of 1,000. A rate may
// end in /s. A bare K, M or G is refused, because programs disagree on what it means.
func ParseBytes(text string) (int64, error) {
	size := strings.TrimSuffix(strings.ToLower(text), "/s")
	number := strings.TrimRightFunc(size, unicode.IsLetter)
	unit, known := sizes[size[len(number):]]
	if n, ok := times(strings.TrimSuffix(number, " "), unit); ok && known {
		return n, nil
	}
	return 0, fmt.Errorf("%.40q is no size; write a number with B, KiB, MiB, GiB or TiB, or kB, MB, GB or TB, such as 20MiB", text)
}

// times multiplies an unsigned decimal number by a unit, and reports whether the result fits. Only 0 gives 0, which often
// means "no limit".
func times(number string, unit int64) (int64, bool) {
	n, err := strconv.ParseFloat(number, 64)
	product := math.Round(n * float64(unit))
	return int64(product), err == nil && strings.Trim(number, "0123456789.") == "" && product < math.MaxInt64 && (product > 0 || n == 0)
}
