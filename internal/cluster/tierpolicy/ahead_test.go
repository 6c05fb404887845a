package tierpolicy

import (
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
)

func TestOnlyBusyPartitionsAreCopiedAhead(t *testing.T) {
	f := func(what string, newBytes int64, change func(*Settings, *Log), want bool) {
		t.Helper()
		s, l := Settings{Copy: true, ObjectBytes: 16 << 20}, Log{Remote: &model.RemoteLog{End: 10, Objects: 1000}, Stable: 20, WaitingBytes: 8 << 20}
		change(&s, &l)
		if CopiesAhead(&s, &l, newBytes) != want {
			t.Errorf("%s: want %t", what, want)
		}
	}
	f("busy", 512<<10, func(*Settings, *Log) {}, true)
	f("quiet, with most records in tails already", 500<<10, func(*Settings, *Log) {}, false)
	f("larger objects", 1<<20, func(s *Settings, _ *Log) { s.ObjectBytes *= 4 }, false)
	f("a large manifest", 1<<20, func(_ *Settings, l *Log) { l.Remote.Objects = 1_000_000 }, false)
	f("an open transaction", 1<<20, func(_ *Settings, l *Log) { l.Stable = 10 }, false)
	f("a first copy", 1<<30, func(_ *Settings, l *Log) { l.WaitingBytes = 1 << 30 }, false)
	f("delayed", 1<<20, func(s *Settings, _ *Log) { s.Delayed = true }, false)
	f("not copied", 1<<20, func(s *Settings, _ *Log) { s.Copy = false }, false)
}
