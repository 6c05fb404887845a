// Package lazygc makes a package's tests collect garbage less often.
//
// Go collects when the heap has doubled. A search keeps a few megabytes alive and allocates gigabytes, so collecting can take
// nearly half of its time. Unlike a higher GOGC, a ballast adds no more memory to a large heap than to a small one.
package lazygc

import (
	"flag"
	"runtime"
	"testing"
)

// ballastBytes is the size of an unused allocation, which the collector counts as live.
const ballastBytes = 48 << 20

// Main is the body of a TestMain. Benchmarks get no ballast, so that they still show what garbage costs.
func Main(m *testing.M) {
	flag.Parse()
	if flag.Lookup("test.bench").Value.String() == "" {
		defer runtime.KeepAlive(Ballast())
	}
	m.Run()
}

// Ballast returns the unused allocation, for a TestMain that cannot call Main. It counts for as long as it is kept alive.
func Ballast() []byte { return make([]byte, ballastBytes) }
