package cli

import (
	"strconv"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/client/position"
	"github.com/chronik/chronik/internal/platform/units"
)

// ParseSettings parses arguments of the form name=value, and converts values with a unit to the numbers that brokers take.
// No value in the result is nil.
func ParseSettings(words []string) (map[string]*string, error) {
	all := make(map[string]*string, len(words))
	for i, word := range words {
		name, value, ok := strings.Cut(word, "=")
		if name = strings.TrimSpace(name); !ok || name == "" {
			// Do not quote the argument: it may be a secret without its name.
			return nil, Usagef("setting %d of %d is not of the form name=value", i+1, len(words))
		}
		if all[name] != nil {
			return nil, Usagef("%s is given twice", name)
		}
		value, err := units.Remove(name, value)
		if err != nil {
			return nil, Usagef("%s: %w", name, err)
		}
		all[name] = &value
	}
	return all, nil
}

// NoteRetention shows which records the retention times among some settings expire, since a bare number is in the setting's unit.
func (e *Env) NoteRetention(settings map[string]*string) {
	for _, name := range []string{"retention.ms", "log.retention.ms"} {
		if settings[name] == nil {
			continue
		}
		now := time.Now()
		if ms, err := strconv.ParseInt(strings.TrimSpace(*settings[name]), 10, 64); err == nil && ms >= 0 && ms < now.UnixMilli() {
			e.Notef("With %s=%d, records from before %s expire.", name, ms, position.DescribeTime(time.UnixMilli(now.UnixMilli()-ms), now))
		}
	}
}
