package tuning

import (
	"os"
	"runtime"
)

// UseTwoProcessorsAtLeast has Go run two goroutines at once, also on one core, unless an operator has set GOMAXPROCS.
//
// A goroutine keeps its processor during a short system call. With only one, a job that makes several fsyncs in a row, as
// compaction does, holds up all requests for tens of milliseconds while the core is idle.
func UseTwoProcessorsAtLeast() {
	if runtime.GOMAXPROCS(0) == 1 && os.Getenv("GOMAXPROCS") == "" {
		runtime.GOMAXPROCS(2)
	}
}
