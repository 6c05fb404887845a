package units

import (
	"testing"
	"time"
)

func TestTimesAsProgramsWriteThem(t *testing.T) {
	local := time.FixedZone("", 2*60*60)
	for text, want := range map[string]string{
		"2026-12-03T10:00:00+01:00":                "2026-12-03T09:00:00Z",
		"2026-12-03T10:00:00+0100":                 "2026-12-03T09:00:00Z", // strftime's %z
		"2026-12-03T10:00-0330":                    "2026-12-03T13:30:00Z",
		"2026-12-03 10:00:00.25+01":                "2026-12-03T09:00:00.25Z", // PostgreSQL
		"2026-12-03 10:00:00 +0100":                "2026-12-03T09:00:00Z",    // git
		"2026-12-03T10:00:00,500000000+01:00":      "2026-12-03T09:00:00.5Z",  // date -Ins
		"2026-12-03 10:00:00 UTC":                  "2026-12-03T10:00:00Z",
		"2026-12-03t10:00:00z":                     "2026-12-03T10:00:00Z",
		"2026-12-03T10:00:00+01:00[Europe/Berlin]": "2026-12-03T09:00:00Z",
		"2026-12-03T10:00":                         "2026-12-03T08:00:00Z",
		"2026-12-03":                               "2026-12-02T22:00:00Z",
		"9:30:00":                                  "0000-01-01T07:30:00Z",
	} {
		if got := ParseTime(text, local); !got.Valid() || got.UTC().Format(time.RFC3339Nano) != want {
			t.Errorf("%s is %v, want %s", text, got.UTC(), want)
		}
	}
	for _, text := range []string{
		"", "12/03/2026", "2026-13-01", "2026-12-03T", "2026-12-03Z", "2026-12-03T10", "2026-12-03T10:00+100", "2026-12-03 10:00 CET",
		"2026-12-03T10:00[Europe/Berlin]", "2026-12-03T24:00", "1:[23", "2026-[",
	} {
		if got := ParseTime(text, local); got.Valid() {
			t.Errorf("%s is read as %v", text, got)
		}
	}
}
