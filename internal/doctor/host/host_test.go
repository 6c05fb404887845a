package host

import (
	"slices"
	"testing"
	"testing/fstest"
	"time"
)

func TestTheInnermostMountCounts(t *testing.T) {
	const mounts = `/dev/b /data ext4 rw,nobarrier 0 0
/dev/a / xfs rw 0 0
damaged
/dev/c /data/my\040disk ext4 rw,barrier=0 0 0
none /data/my\040disk tmpfs rw 0 0
`
	f := func(path, wantSystem, wantOption string) {
		t.Helper()
		if system, option := mountOf(mounts, path); system != wantSystem || option != wantOption {
			t.Errorf("%s is on %q with %q", path, system, option)
		}
	}
	f("/", "xfs", "")
	f("/database", "xfs", "")
	f("/data", "ext4", "nobarrier")
	f("/data/my disk/logs", "tmpfs", "")
}

func TestSystemReadsWhatThereIs(t *testing.T) {
	s := System{fstest.MapFS{
		"meminfo":     {Data: []byte("MemTotal:    4 kB\nMemAvailable:  3 kB\n")},
		"self/status": {Data: []byte("RssAnon:\t  2 kB\nVmSwap:\t 1 kB\n")},
		"self/limits": {Data: []byte("Max processes  9  9\nMax open files   1024   4096  files\n")},
		"self/fd/0":   {},
	}}
	if m, f := s.Memory(), s.Files(); m != (Memory{4096, 3072, 2048, 1024}) || f != (Files{Open: 1, OpenMax: 1024}) {
		t.Errorf("%+v, %+v", m, f)
	}
	s = System{fstest.MapFS{}}
	if m, f := s.Memory(), s.Files(); m != (Memory{}) || f != (Files{}) {
		t.Errorf("without /proc: %+v, %+v", m, f)
	}
}

func TestTurnoverKeepsTheLatestChanges(t *testing.T) {
	var turnover Turnover
	at := func(i int) time.Time { return time.Unix(int64(i), 0) }
	for i, serves := range []bool{false, true, true, false, false} {
		turnover.Serves(at(i), 2, serves)
		turnover.Leads(at(i), 1, 7)
	}
	if dropouts, controllers := turnover.Events(); !slices.Equal(dropouts, []Event{{2, at(3)}}) || len(controllers) != 0 {
		t.Errorf("%v, %v", dropouts, controllers)
	}
	for i := range eventsMax + 1 {
		turnover.Leads(at(i), 1, uint64(8+i))
	}
	if _, controllers := turnover.Events(); len(controllers) != eventsMax || !controllers[0].Time.Equal(at(1)) {
		t.Errorf("%v", controllers)
	}
}
