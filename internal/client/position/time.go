package position

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/platform/units"
)

const (
	day  = 24 * time.Hour
	year = 365*day + 6*time.Hour

	// The digits that a time of these decades has.
	secondsDigits, millisDigits = 10, 13

	// shownLayout is a form that ParseTime reads.
	shownLayout = "2006-01-02T15:04:05.999Z07:00"
)

// ParseTime reads a date, a date and time, a time ago such as -90m or -7d, or seconds (10 digits) or milliseconds (any other
// number) since 1970. A time without a zone is in the zone of now. However unlikely the time is, a search for it does no harm,
// so callers that only read show it with DescribeTime.
func ParseTime(text string, now time.Time) (time.Time, error) {
	if n, err := strconv.ParseUint(text, 10, 63); err == nil {
		if len(text) == secondsDigits {
			return time.Unix(int64(n), 0), nil
		}
		return time.UnixMilli(int64(n)), nil
	}
	ago := strings.TrimPrefix(text, "-")
	if _, err := strconv.ParseFloat(ago, 64); err == nil {
		return time.Time{}, fmt.Errorf("%.60q has no unit; write a time ago such as -90m, -12h or -7d, a date such as 2026-12-18, or whole "+
			"milliseconds since 1970", text)
	}
	if d, err := units.ParseDuration(ago); err == nil {
		if length := strings.TrimLeft(ago, "+-"); length != ago {
			return time.Time{}, fmt.Errorf("%.60q is no time: a duration counts back from now; write -%.60s, or a date", text, length)
		}
		return now.Add(-d), nil
	}
	if t := units.ParseTime(text, now.Location()); t.HasDate {
		return t.Time, nil
	}
	return time.Time{}, fmt.Errorf("%.60q is no time; write 2026-12-18, 2026-12-18T10:00, 2026-12-18T10:00:00Z, -1h, -7d or milliseconds "+
		"since 1970", text)
}

// ParseTimeStrictly is like ParseTime, but refuses a number that looks like a date without separators, or like a time in a smaller
// unit. It is for times that are stored or acted on.
func ParseTimeStrictly(text string, now time.Time) (time.Time, error) {
	t, err := ParseTime(text, now)
	if err != nil || strings.Trim(text, "0123456789") != "" || len(text) == secondsDigits && t.Sub(now) <= year {
		return t, err
	}
	for packed, layout := range map[string]string{
		"20060102": time.DateOnly, "2006010215": "2006-01-02T15:04", "200601021504": "2006-01-02T15:04", "20060102150405": "2006-01-02T15:04:05",
	} {
		if date, err := time.Parse(packed, text); err == nil && len(packed) == len(text) && date.Year()/100 == now.Year()/100 {
			return time.Time{}, fmt.Errorf("%s looks like a date without separators; write %s", text, date.Format(layout))
		}
	}
	if unit := map[int]string{16: "microseconds", 19: "nanoseconds"}[len(text)]; unit != "" {
		millis, _ := strconv.ParseInt(text[:millisDigits], 10, 64) // the whole number has parsed
		return time.Time{}, fmt.Errorf("%s looks like %s; write %d or %s", text, unit, millis,
			time.UnixMilli(millis).In(now.Location()).Format(shownLayout))
	}
	return t, nil
}

// ParsePastTime is like ParseTimeStrictly, but also refuses a time in the future. It is for what deletes or skips the records up
// to a time, which would then be all of them.
func ParsePastTime(text string, now time.Time) (time.Time, error) {
	t, err := ParseTimeStrictly(text, now)
	if err == nil && t.After(now) {
		return time.Time{}, fmt.Errorf("%s is in the future; check the date, the zone and this machine's clock", DescribeTime(t, now))
	}
	return t, err
}

// DescribeTime shows a time in the zone of now, with its distance from now: "2026-12-24T09:30:00+01:00 (7 days ago)".
func DescribeTime(t, now time.Time) string {
	distance, words := now.Sub(t).Abs(), "now"
	for _, unit := range []struct {
		name   string
		length time.Duration
	}{{"second", time.Second}, {"minute", time.Minute}, {"hour", time.Hour}, {"day", day}, {"year", year}} {
		if distance >= 2*unit.length || distance >= time.Second && unit.length == time.Second {
			words = count(int64(distance/unit.length), unit.name)
		}
	}
	if distance == math.MaxInt64 { // beyond a Duration's 292 years
		words = count(int64(max(t.Year(), now.Year())-min(t.Year(), now.Year())), "year")
	}
	switch {
	case distance < time.Second:
	case t.After(now):
		words = "in " + words
	default:
		words += " ago"
	}
	return fmt.Sprintf("%s (%s)", t.In(now.Location()).Format(shownLayout), words)
}

func count(n int64, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprint(n, " ", noun)
}
