package filter

import (
	"bytes"
	"strconv"
	"time"

	"github.com/chronik/chronik/internal/platform/units"
	"github.com/chronik/chronik/internal/schema/jsondoc"
)

// parseMoment reads a timestamp, a date or a time of day. Without a zone it is in UTC.
func parseMoment(text []byte) units.Time { return units.ParseTime(string(text), time.UTC) }

// The seconds since 1970 of the years 1990 and 2200. No number is between them in two units.
const epochMin, epochMax = 631_152_000, 7_258_118_400

// epochMoment takes a number for the seconds, milliseconds, microseconds or nanoseconds since 1970, whichever gives a time between
// epochMin and epochMax. The moment is not valid if none does, unless the number is 0.
func epochMoment(number jsondoc.Decimal) units.Time {
	for scale := 9; scale >= 0; scale -= 3 {
		digits, _ := number.Shifted(scale, 19)
		nanos, err := strconv.ParseInt(digits, 10, 64)
		if err == nil && (nanos == 0 || nanos >= epochMin*1e9 && nanos < epochMax*1e9) {
			return units.Time{Time: time.Unix(0, nanos).UTC(), HasDate: true, HasClock: true, HasZone: true}
		}
	}
	return units.Time{}
}

// parseSeconds reads a duration as Protobuf's JSON has it, such as "1.500s".
func parseSeconds(text []byte) (jsondoc.Decimal, bool) {
	if number, ok := bytes.CutSuffix(text, []byte("s")); ok {
		return parseNumber(number)
	}
	return jsondoc.Decimal{}, false
}

// parseDuration also reads one with other units, such as "1m30s".
func parseDuration(text []byte) (seconds jsondoc.Decimal, ok bool) {
	if seconds, ok = parseSeconds(text); ok {
		return seconds, true
	}
	d, err := time.ParseDuration(string(text))
	return jsondoc.ParseDecimal(append(strconv.AppendInt(nil, int64(d), 10), "e-9"...)), err == nil
}
