package units

import (
	"strings"
	"time"
)

// Time is a timestamp, a date or a time of day, with what its text has said.
type Time struct {
	time.Time
	HasDate, HasClock, HasZone bool
	// Truncated is set if the text has digits beyond the nanoseconds.
	Truncated bool
}

// Valid reports whether the text was a time.
func (t Time) Valid() bool { return t.HasDate || t.HasClock }

// Instant reports whether the text has said everything: the date, the time of day and the zone.
func (t Time) Instant() bool { return t.HasDate && t.HasZone }

// ParseTime reads ISO 8601 as programs write it, or its date or its time of day alone: 2026-12-18T10:00:00.5+01:00. A blank may stand
// for the T, and before the zone. The zone may be Z, UTC, +01, +0100 or +01:00. The seconds and the zone may be left out; the time is
// then in the given zone, and a date is its midnight. For any other text the result is not valid.
func ParseTime(text string, in *time.Location) (t Time) {
	const bytesMax = 80 // with the name of a zone, which Java appends to the offset
	if len(text) < len("15:04") || len(text) > bytesMax || text[4] != '-' && !strings.Contains(text[:3], ":") {
		return Time{}
	}
	text, _, named := strings.Cut(strings.ToUpper(text), "[")
	if rest, ok := strings.CutSuffix(text, "UTC"); ok {
		text = rest + "Z"
	}
	layout, clock := "", text
	t.HasDate = len(text) >= len(time.DateOnly) && text[4] == '-' && text[7] == '-'
	if t.HasDate {
		layout, clock = time.DateOnly, text[len(time.DateOnly):]
		if strings.HasPrefix(clock, "T") || strings.HasPrefix(clock, " ") {
			layout, clock = layout+clock[:1], clock[1:]
		}
	}
	t.HasClock = layout != time.DateOnly
	if t.HasClock {
		zone := strings.TrimLeft(clock, "0123456789:.,")
		clock = strings.TrimSuffix(clock, zone)
		layout += "15:04"
		if strings.Count(clock, ":") > 1 {
			layout += ":05" // a fraction needs no layout
		}
		layout += zoneLayout(zone)
		_, fraction, _ := strings.Cut(strings.Replace(clock, ",", ".", 1), ".")
		t.HasZone, t.Truncated = zone != "", len(strings.TrimRight(fraction, "0")) > 9
	}
	var err error
	if t.Time, err = time.ParseInLocation(layout, text, in); err != nil || named && !t.HasZone {
		return Time{}
	}
	return t
}

func zoneLayout(zone string) string {
	switch {
	case zone == "":
		return ""
	case zone[0] == ' ':
		return " " + zoneLayout(zone[1:])
	case len(zone) == len("+01"):
		return "Z07"
	case len(zone) == len("+0100"):
		return "Z0700"
	}
	return "Z07:00"
}
