package host

import (
	"slices"
	"testing"
	"testing/fstest"
	"time"
)

func TestTheInnermostMountCounts(t *testing.T) {
	const mounts = `2 1 8:16 / /data rw shared:1 - ext4 /dev/b rw,nobarrier
1 0 8:0 / / rw - xfs /dev/a rw
damaged
3 2 8:32 / /data/my\040disk rw - ext4 /dev/c rw,barrier=0
4 3 0:31 / /data/my\040disk rw - tmpfs  rw
`
	f := func(path string, want mount) {
		t.Helper()
		if got := mountOf(mounts, path); got != want {
			t.Errorf("%s is on %+v", path, got)
		}
	}
	f("/", mount{"8:0", "xfs", ""})
	f("/database", mount{"8:0", "xfs", ""})
	f("/data", mount{"8:16", "ext4", "nobarrier"})
	f("/data/my disk/logs", mount{"0:31", "tmpfs", ""})
}

func TestSystemReadsWhatThereIs(t *testing.T) {
	s := System{fstest.MapFS{
		"proc/meminfo":     {Data: []byte("MemTotal:    4 kB\nMemAvailable:  3 kB\n")},
		"proc/self/status": {Data: []byte("RssAnon:\t  2 kB\nVmSwap:\t 1 kB\n")},
		"proc/self/limits": {Data: []byte("Max processes  9  9\nMax open files   1024   4096  files\n")},
		"proc/self/fd/0":   {},
	}}
	if m, f := s.Memory(), s.Files(); m != (Memory{4096, 3072, 2048, 1024, 0, 0}) || f != (Files{Open: 1, OpenMax: 1024}) {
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

func TestCPUTimeAndCores(t *testing.T) {
	s := System{fstest.MapFS{
		"proc/self/stat":                {Data: []byte("7 (a) b) S 1 7 7 0 -1 4194304 100 0 0 0 120 30 9 9 20 0 8\n")},
		"proc/self/cgroup":              {Data: []byte("0::/pod/app\n")},
		"sys/fs/cgroup/pod/app/cpu.max": {Data: []byte("max 100000\n")},
		"sys/fs/cgroup/pod/cpu.max":     {Data: []byte("50000 100000\n")},
	}}
	if used, cores := s.CPUTime(), s.Cores(2); used != 1500*time.Millisecond || cores != 0.5 {
		t.Errorf("%v of %v cores", used, cores)
	}
	s = System{fstest.MapFS{}}
	if used, cores := s.CPUTime(), s.Cores(4); used != 0 || cores != 4 {
		t.Errorf("without /proc: %v of %v cores", used, cores)
	}
}
