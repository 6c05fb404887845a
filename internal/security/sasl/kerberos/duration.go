package kerberos

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// The forms of a duration in MIT Kerberos besides plain seconds. Each captures days, hours, minutes and seconds.
var (
	withColons = regexp.MustCompile(`^(?:(\d+)-)?(\d+):(\d\d?)(?::(\d\d?))?$`)
	withUnits  = regexp.MustCompile(`^(?:(\d+)d)?\s*(?:(\d+)h)?\s*(?:(\d+)m)?\s*(?:(\d+)s?)?$`)
)

// parseClockSkew reads the value of clockskew, which a comment may follow.
func parseClockSkew(value string) (time.Duration, error) {
	text, _, _ := strings.Cut(strings.ReplaceAll(value, ";", "#"), "#")
	for _, form := range [...]string{strings.Trim(text, "\"* \t"), firstWord(value)} {
		if d := parseDuration(form); d > 0 {
			return d, nil
		}
	}
	return 0, fmt.Errorf("clockskew = %.40q is no positive duration; write seconds, as in 300, or 5m or 0:05:00", value)
}

// parseDuration returns 0 if the text is no duration, or one that MIT's 32 bits of seconds do not hold.
func parseDuration(text string) time.Duration {
	parts := withColons.FindStringSubmatch(text)
	if parts == nil {
		parts = withUnits.FindStringSubmatch(text)
	}
	if parts == nil {
		d, _ := time.ParseDuration(text) // such as 1.5m
		return d
	}
	var seconds int64
	for i, unit := range [...]int64{24 * 60 * 60, 60 * 60, 60, 1} {
		n, _ := strconv.ParseInt("0"+parts[i+1], 10, 33) // at most the largest of that size, which is too large below
		seconds += n * unit
	}
	if seconds > math.MaxInt32 {
		return 0
	}
	return time.Duration(seconds) * time.Second
}
