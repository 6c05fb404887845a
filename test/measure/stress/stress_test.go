package stress

import (
	"testing"

	"github.com/chronik/chronik/internal/tools/bench/result"
	"github.com/chronik/chronik/test/measure/table"
)

func TestErrorsAreFoundInLogs(t *testing.T) {
	f := func(line string, want bool) {
		t.Helper()
		if got := isErrorLine(line); got != want {
			t.Errorf("%q: %t", line, got)
		}
	}
	f(`{"time":"2026-01-01T00:00:00Z","level":"ERROR","msg":"disk"}`, true)
	f(`{"time":"2026-01-01T00:00:00Z","level":"WARN","msg":"ERROR is a word"}`, false)
	f("panic: runtime error", true)
	f("fatal error: out of memory", true)
	f("ERROR [LogManager] disk (kafka.log.LogManager)", true)
	f("WARN [Controller] ERROR is a word", false)
	f("", false)
}

func TestBlockedConsumersAreAViolation(t *testing.T) {
	f := func(want bool, records ...int64) {
		t.Helper()
		s := &env{results: table.New("")}
		var side result.Side
		for _, n := range records {
			side.Records += n
			side.Over = append(side.Over, result.Point{Records: n})
		}
		if err := s.checkProgress(&side); (err == nil) != want {
			t.Errorf("%v: %v", records, err)
		}
	}
	f(true, 1, 0, 0, 1)
	f(false, 0, 0)
	f(true, 5, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1)
	f(false, 5, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0)
}
