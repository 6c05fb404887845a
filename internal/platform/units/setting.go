package units

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/platform/printable"
)

// Remove converts a duration or a size to a number in the unit that a setting's name implies. It goes by the name, since the
// cluster may have settings that this program does not know. Other values are left to the broker.
func Remove(name, value string) (string, error) {
	text := strings.TrimSpace(value)
	if _, err := strconv.ParseFloat(text, 64); err == nil || text == "" || text[0] < '0' || text[0] > '9' {
		return value, nil
	}
	if unit, word := timeUnit(name); unit > 0 {
		d, err := ParseDuration(text)
		if err == nil && d%unit != 0 {
			err = fmt.Errorf("%s is not a whole number of %s", text, word)
		}
		return strconv.FormatInt(int64(d/unit), 10), err
	}
	if isSize(name) || isRate(name) {
		n, err := ParseBytes(text)
		return strconv.FormatInt(n, 10), err
	}
	return value, nil
}

// Explain adds to the value of a setting or a quota what it means, as in "604800000 (7d)" and "-1 (no limit)". It returns a value
// unchanged if that is as easy to read as it is.
func Explain(name, value string) string {
	n, err := strconv.ParseInt(value, 10, 64)
	name = strings.TrimSuffix(strings.TrimSuffix(name, ".max"), ".min") // a policy's bound has the unit of its setting
	unit, _ := timeUnit(name)
	var meaning string
	switch general := strings.TrimPrefix(name, "log."); {
	case err != nil:
		return value
	case n == math.MaxInt64 && strings.HasPrefix(general, "flush."):
		meaning = "not in use"
	case n == math.MaxInt64, n == -1 && strings.HasPrefix(general, "retention."):
		meaning = "no limit"
	case n == -2 && strings.HasPrefix(general, "local.retention."):
		meaning = "as " + strings.Replace(name, "local.", "", 1)
	case unit > 0 && n <= math.MaxInt64/int64(unit) && n > 0 && time.Duration(n)*unit >= time.Second:
		meaning = formatDuration(time.Duration(n) * unit)
	case isSize(name) && n >= 1<<10:
		meaning = printable.Bytes(n)
	case isRate(name) && n >= 1<<10:
		meaning = printable.Bytes(n) + "/s"
	default:
		return value
	}
	return value + " (" + meaning + ")"
}

// formatDuration writes a positive duration as ParseDuration reads it, with days and without parts that are 0.
func formatDuration(d time.Duration) (text string) {
	for i, unit := range []time.Duration{day, time.Hour, time.Minute} {
		if d >= unit {
			text += fmt.Sprintf("%d%c", d/unit, "dhm"[i])
			d %= unit
		}
	}
	if d > 0 {
		text += d.String()
	}
	return text
}

// timeUnit returns the unit of a setting that is a duration, and the word of its name that says so. The unit of any other is 0.
func timeUnit(name string) (time.Duration, string) {
	last := name[strings.LastIndexByte(name, '.')+1:]
	return map[string]time.Duration{"ms": time.Millisecond, "seconds": time.Second, "minutes": time.Minute, "hours": time.Hour}[last], last
}

func isSize(name string) bool {
	return endsInAny(name, ".bytes", ".bytes.per.user", ".buffer.size", ".receive.size")
}

func isRate(name string) bool {
	return endsInAny(name, ".bytes.per.second", "_byte_rate", ".throttled.rate")
}

func endsInAny(name string, ends ...string) bool {
	return slices.ContainsFunc(ends, func(end string) bool { return strings.HasSuffix(name, end) })
}
