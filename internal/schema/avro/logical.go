package avro

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
	"uuid"

	"github.com/chronik/chronik/internal/platform/units"
)

// uncheckedKey is that of the object {"unchecked": value}, in which a value need not be one that its logical type allows.
// Such values are in topics, and must be copied; but when someone writes one plain, it is a mistake.
const uncheckedKey = "unchecked"

const bigDecimal = "big-decimal"

// logical is a logical type. The zero value is none.
type logical struct {
	name string
	// layout is that of a date or a time, which counts units since 1970 or since midnight.
	layout           string
	unit             time.Duration
	precision, scale int // of a decimal that is shown as a number
	// declared is the precision and the scale of any decimal.
	declared struct{ precision, scale int }
}

const (
	day            = 24 * time.Hour
	dateTimeLayout = "2006-01-02T15:04:05"
)

// logicalOf ignores a logical type that is unknown or invalid, as the specification demands.
func logicalOf(n *node, v *value) logical {
	name := v.getString("logicalType")
	if name == nil {
		return logical{}
	}
	l := logical{name: *name}
	family, unit, _ := strings.Cut(strings.TrimPrefix(l.name, "local-"), "-")
	fraction := map[string]string{"millis": ".000", "micros": ".000000", "nanos": ".000000000"}[unit]
	l.unit = map[string]time.Duration{"millis": time.Millisecond, "micros": time.Microsecond, "nanos": time.Nanosecond}[unit]
	switch {
	case l.name == "uuid" && (n.kind == kindString || n.kind == kindFixed && n.size == 16):
	case l.name == "decimal" && (n.kind == kindBytes || n.kind == kindFixed):
		l.precision, _ = integer(v.get("precision"))
		l.scale, _ = integer(v.get("scale"))
		if l.precision < 1 || l.scale < 0 || l.scale > l.precision {
			return logical{}
		}
		l.declared.precision, l.declared.scale = l.precision, l.scale
		if l.precision > digitsMax || n.size > digitsMax {
			l.precision, l.scale = 0, 0
		}
	case l.name == bigDecimal && n.kind == kindBytes:
		l.precision = digitsMax
	case l.name == "duration" && n.kind == kindFixed && n.size == 12:
	case l.name == "date" && n.kind == kindInt:
		l.layout, l.unit = time.DateOnly, day
	case l.name == "time-millis" && n.kind == kindInt, l.name == "time-micros" && n.kind == kindLong:
		l.layout = time.TimeOnly + fraction
	case family == "timestamp" && l.unit != 0 && n.kind == kindLong:
		l.layout = dateTimeLayout + fraction
		if !strings.HasPrefix(l.name, "local-") {
			l.layout += "Z07:00"
		}
	default:
		return logical{}
	}
	return l
}

func (l logical) isDecimal() bool { return l.name == "decimal" || l.name == bigDecimal }

// String describes the type in a message.
func (l logical) String() string {
	if l.declared.precision > 0 {
		return fmt.Sprintf("decimal(%d, %d)", l.declared.precision, l.declared.scale)
	}
	return l.name
}

func (l logical) timeOfDay() bool { return strings.HasPrefix(l.layout, time.TimeOnly) }

// time returns the time that a count of units stands for, if the layout can show it.
func (l logical) time(count int64) (time.Time, bool) {
	const year0, year10000 = -62167219200, 253402300800
	if l.layout == "" {
		return time.Time{}, false
	}
	if l.unit == day {
		seconds := count * int64(day/time.Second)
		return time.Unix(seconds, 0).UTC(), seconds >= year0 && seconds < year10000
	}
	perSecond := int64(time.Second / l.unit)
	t := time.Unix(count/perSecond, count%perSecond*int64(l.unit)).UTC()
	if l.timeOfDay() {
		return t, count >= 0 && count < int64(day/l.unit)
	}
	return t, t.Unix() >= year0 && t.Unix() < year10000
}

func (l logical) appendInteger(dst []byte, count int64) []byte {
	if t, ok := l.time(count); ok {
		return append(t.AppendFormat(append(dst, '"'), l.layout), '"')
	}
	return strconv.AppendInt(dst, count, 10)
}

// parseTime returns the count of units for a date or a time. Its fraction of a second may have any length.
func (l logical) parseTime(v *value) (int64, *fault) {
	given := units.ParseTime(v.text, time.UTC)
	if given.HasDate == l.timeOfDay() || given.HasClock == (l.unit == day) || given.HasZone != strings.Contains(l.layout, "Z") {
		return 0, l.refuse(v)
	}
	t := given.Time
	if l.timeOfDay() {
		t = t.AddDate(1970, 0, 0)
	}
	count := t.Unix() / int64(day/time.Second)
	if l.unit != day {
		count = t.Unix()*int64(time.Second/l.unit) + int64(t.Nanosecond())/int64(l.unit)
	}
	if back, ok := l.time(count); !ok || !back.Equal(t) || given.Truncated {
		return 0, faultf("%s is beyond the precision or the range of %s", v, l.name)
	}
	return count, nil
}

// allowsCount is false of a count that stands for no time which can be shown, since it is likely of another unit. Those near
// the ends of the integer's range are allowed: databases use them for infinity.
func (l logical) allowsCount(count int64) bool {
	if _, shown := l.time(count); shown || l.layout == "" {
		return true
	}
	infinite := int64(math.MaxInt64 / 100 * 99)
	if l.unit == day {
		infinite = math.MaxInt32 / 100 * 99
	}
	return !l.timeOfDay() && (count >= infinite || count <= -infinite)
}

func (l logical) allowsString(text string) bool {
	if l.name != "uuid" {
		return true
	}
	_, ok := parseUUID(text)
	return ok
}

func (l logical) allowsBytes(b []byte) bool {
	if l.precision == 0 {
		return true
	}
	_, valid := l.decimal(b)
	return valid
}

// refuse says how to write a value of the type.
func (l logical) refuse(v *value) *fault {
	switch {
	case l.layout != "":
		return faultf("%s is no %s: write it like %s", v, l.name, l.appendInteger(nil, 0))
	case l.name == "uuid":
		return faultf(`%s is no uuid: write it like "123e4567-e89b-12d3-a456-426614174000"`, v)
	case l.precision > 0:
		return faultf("%s is no %s: write a number like 12.5, without quotes", v, l.name)
	}
	return faultf(`%s is text, and this %s is written as its bytes: if those are meant, write {%q: ...}`, v, l.name, uncheckedKey)
}

// appendBytes also reports whether the encoder takes what it has appended without uncheckedKey.
func (l logical) appendBytes(dst, b []byte) ([]byte, bool) {
	if l.name == "uuid" {
		return fmt.Appendf(dst, `"%s"`, uuid.UUID(b)), true
	}
	if l.precision == 0 {
		return appendLatin1(dst, b), l.name == "" || !isText(b)
	}
	if number, valid := l.decimal(b); number != "" {
		return append(dst, number...), valid
	}
	return appendLatin1(dst, b), false
}

// parseUUID returns the bytes of a UUID in its usual form.
func parseUUID(text string) ([]byte, bool) {
	id, err := uuid.Parse(text)
	return id[:], err == nil && len(text) == 36 // Parse takes other forms too, which Java does not
}
