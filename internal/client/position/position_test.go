package position

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

func TestOffsetsStayWithinThePartition(t *testing.T) {
	for text, want := range map[string]int64{
		"start": 10, "beginning": 10, "end": 20, "15": 15, "3": 10, "99": 20, "+2": 12, "-2": 18, "-0": 20,
		"+9223372036854775807": 20, "-9223372036854775807": 10,
	} {
		if p, err := Parse(text, time.Time{}); err != nil || p.within(10, 20) != want {
			t.Errorf("%s: %d, %v; want %d", text, p.within(10, 20), err, want)
		}
	}
}

func TestTimesAndRanges(t *testing.T) {
	want := time.Date(2026, 12, 18, 0, 0, 0, 0, time.FixedZone("", 3600))
	now := want.Add(48 * time.Hour)
	for _, text := range []string{
		"@2026-12-18", "@2026-12-18T00:00", "@2026-12-18 00:00:00", "@2026-12-17T23:00Z", "@2026-12-18T01:00:00.000+02:00",
		"@-2d", "@-48h", "@48h", "@1797548400", "s@1797548400000",
	} {
		if from, to, err := ParseRange(text, now); err != nil || from != At(want) || to != nil {
			t.Errorf("%s: %v, %v, %v", text, from, to, err)
		}
		for prefix, first := range map[string]Position{":": Start(), "end:": End(), text + ":": At(want)} {
			if from, to, err := ParseRange(prefix+text, now); err != nil || from != first || to == nil || *to != At(want) {
				t.Errorf("%s: %v, %v, %v", prefix+text, from, to, err)
			}
		}
	}
}

func TestOnlyWhatActsOnATimeRefusesAnUnlikelyOne(t *testing.T) {
	now := time.Date(2026, 12, 31, 12, 0, 0, 0, time.UTC)
	for text, want := range map[string]string{
		"1798104600000000": "microseconds; write 1798104600000 or 2026-12-24T09:30:00Z", "1798104600000000000": "nanoseconds",
		"20261224093000": "write 2026-12-24T09:30:00", "202612240930": "write 2026-12-24T09:30", "20261224": "write 2026-12-24",
		"2026122409": "write 2026-12-24T09:00", "20261224093000000": "in the future", "2062-12-24": "in 35 years", "9999999999": "in 259 years",
	} {
		if got, err := ParsePast("@"+text, now); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, %v; want %q", text, got, err, want)
		}
		if _, _, err := ParseRange(":@"+text, now); err != nil {
			t.Errorf("%q cannot be read up to: %v", text, err)
		}
	}
}

func TestEarlyTimesAreValid(t *testing.T) {
	for text, want := range map[string]int64{
		"2000": 2000, "179810460": 179810460, "946684800000": 946684800000, "1900-01-01": 0, "-7000w": 0,
	} {
		if got, err := ParsePast("@"+text, time.Now()); err != nil || got != At(time.UnixMilli(want)) {
			t.Errorf("%q: %v, %v", text, got, err)
		}
	}
}

func TestWhatIsNoTimeIsRefusedWithItsCause(t *testing.T) {
	for text, want := range map[string]string{
		"-7": "no unit", "-0": "no unit", "1.5": "no unit", "99999999999999999999": "no unit",
		"+1h": "counts back", "--1h": "counts back", "": "no time", "-d": "no time", "-1M": "no time", "24.12.2026": "no time",
	} {
		if got, err := ParseTime(text, time.Now()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, %v; want %q", text, got, err, want)
		}
	}
	for _, text := range []string{"@+1h:end", "start:@+1h", "@-1h:@+1h"} {
		if _, _, err := ParseRange(text, time.Now()); err == nil || !strings.Contains(err.Error(), "counts back") {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestPositionsAreShownAsUnderstood(t *testing.T) {
	now := time.Date(2026, 12, 31, 12, 0, 0, 0, time.FixedZone("", 3600))
	for text, want := range map[string]string{
		"earliest": "the start", "-0": "the end", "7": "offset 7", "+1": "1 offset after the start", "-7": "7 offsets before the end",
		"@-7d": "2026-12-24T12:00:00+01:00 (7 days ago)", "@1m": "2026-12-31T11:59:00+01:00 (60 seconds ago)",
		"@-0s": "2026-12-31T12:00:00+01:00 (now)", "@0": "1970-01-01T01:00:00+01:00 (56 years ago)",
		"@1798104600250": "2026-12-24T10:30:00.25+01:00 (7 days ago)", "@2026-12-31T12:00Z": "2026-12-31T13:00:00+01:00 (in 60 minutes)",
		"@9999-06-01": "9999-06-01T00:00:00+01:00 (in 7973 years)",
	} {
		if p, err := Parse(text, now); err != nil || p.Describe(now) != want {
			t.Errorf("%s: %s, %v; want %s", text, p.Describe(now), err, want)
		}
		if _, err := ParsePast(text, now); (err != nil) != strings.Contains(want, "(in ") {
			t.Errorf("%s as a past position: %v", text, err)
		}
	}
}

func TestOnlyWantedPartitionsMustAnswer(t *testing.T) {
	listed, topics := kadm.ListedOffsets{"t": {0: {Offset: 7}}}, []string{"t"}
	if got, err := pick(listed, kerr.LeaderNotAvailable, []int32{0}, topics); err != nil || got["t"][0].At != 7 {
		t.Errorf("%v, %v", got, err)
	}
	for _, partitions := range [][]int32{nil, {0, 1}} {
		if _, err := pick(listed, kerr.LeaderNotAvailable, partitions, topics); !errors.Is(err, kerr.LeaderNotAvailable) {
			t.Errorf("partitions %v: %v", partitions, err)
		}
	}
}

func TestMistakesAreRefused(t *testing.T) {
	for _, text := range []string{
		"", "@", "@-", "-", "--1", "1:", ":", "1:2:3", "@+1h", "@-5", "@2026-13-01", "@2026-12-18T10:00:61", "9223372036854775808",
	} {
		if _, _, err := ParseRange(text, time.Now()); err == nil {
			t.Errorf("%q is taken", text)
		}
	}
}
