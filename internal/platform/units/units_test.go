package units

import (
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"
)

func TestDurationsHaveDaysAndWeeks(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"0": 0, "90s": 90 * time.Second, "7d": 7 * day, "1.5d": 36 * time.Hour, "1w2d3h": 9*day + 3*time.Hour, "-1d12h": -36 * time.Hour,
	} {
		if got, err := ParseDuration(text); got != want || err != nil {
			t.Errorf("%q: %s, %v", text, got, err)
		}
	}
	for _, text := range []string{"", "-", "7", "d", "7days", "1d-1h", "1h1d", "1M", "1e3d", "1,5d", "200000d", "15000w9000d", "106751d99h"} {
		if got, err := ParseDuration(text); err == nil {
			t.Errorf("%q: %s", text, got)
		}
	}
}

func TestSizesAreBinaryOrDecimal(t *testing.T) {
	for text, want := range map[string]int64{
		"0B": 0, "20MiB": 20 << 20, "20 mib/s": 20 << 20, "1.5Gi": 3 << 29, "20MB": 20e6, "1kB": 1000,
	} {
		if got, err := ParseBytes(text); got != want || err != nil {
			t.Errorf("%q: %d, %v", text, got, err)
		}
	}
	for _, text := range []string{"", "20", "20M", "MiB", "-1MiB", "1,5GiB", "0.1B", "9000000TiB", "infB", "1d"} {
		if got, err := ParseBytes(text); err == nil {
			t.Errorf("%q: %d", text, got)
		}
	}
}

func TestFlagsAcceptUnitsAndBareNumbers(t *testing.T) {
	set := pflag.NewFlagSet("", pflag.ContinueOnError)
	set.Duration("wait", 0, "`time` to wait")
	set.Int64("throttle", 0, "in `bytes`")
	set.Uint32("rate", 0, "in `MiB`")
	set.Int("count", 0, "a `number`")
	Accept(set)
	if usage := set.FlagUsages(); strings.Contains(usage, "default") {
		t.Error(usage)
	}
	f := func(name, text, want string) {
		t.Helper()
		if err := set.Set(name, text); (err != nil) != (want == "") || err == nil && set.Lookup(name).Value.String() != want {
			t.Errorf("--%s %s: %s, %v", name, text, set.Lookup(name).Value, err)
		}
	}
	f("wait", "1d", "24h0m0s")
	f("wait", "5", "")
	f("throttle", "1024", "1024")
	f("throttle", "1MiB/s", "1048576")
	f("rate", "20", "20")
	f("rate", "1GiB", "1024")
	f("rate", "100KiB", "")
	f("count", "1KiB", "")
}

func TestValuesAreExplained(t *testing.T) {
	for setting, want := range map[string]string{
		"retention.ms=2592000000": " (30d)", "segment.ms=90061500": " (1d1h1m1.5s)", "log.retention.hours=168": " (7d)", "flush.ms=500": "",
		"retention.ms=-1": " (no limit)", "log.retention.bytes=-1": " (no limit)", "queued.max.request.bytes=-1": "",
		"max.compaction.lag.ms=9223372036854775807": " (no limit)", "flush.ms=9223372036854775807": " (not in use)",
		"retention.ms=9223372036854775806": "", "local.retention.ms=-2": " (as retention.ms)", "log.roll.hours=-2147483648": "",
		"segment.bytes=1073741824": " (1.00 GiB)", "producer_byte_rate=10485760": " (10.0 MiB/s)", "retention.bytes=100": "",
		"num.partitions=5000": "", "retention.ms.max=60000": " (1m)", "cleanup.policy=delete": "",
	} {
		name, value, _ := strings.Cut(setting, "=")
		if got := Explain(name, value); got != value+want {
			t.Errorf("%s: %s", name, got)
		}
	}
}
