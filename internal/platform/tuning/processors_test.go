package tuning

import (
	"runtime"
	"testing"
)

func TestOneProcessorBecomesTwoUnlessItWasChosen(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	f := func(variable string, before, want int) {
		t.Helper()
		t.Setenv("GOMAXPROCS", variable)
		runtime.GOMAXPROCS(before)
		UseTwoProcessorsAtLeast()
		if got := runtime.GOMAXPROCS(0); got != want {
			t.Errorf("with GOMAXPROCS=%s, %d processors have become %d, not %d", variable, before, got, want)
		}
	}
	f("", 1, 2)
	f("", 4, 4)
	f("1", 1, 1)
}
