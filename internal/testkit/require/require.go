// Package require has what nearly every test needs. It imports nothing of chronik, so that the tests
// of any package can use it.
package require

import (
	"fmt"
	"os"
	"testing"

	"github.com/chronik/chronik/internal/platform/invariants"
)

// T is the part of testing.TB that an assertion uses.
type T interface {
	Helper()
	Fatal(args ...any)
}

// NoError ends the test if err is not nil.
func NoError(t T, err error) {
	if err != nil {
		t.Helper()
		t.Fatal(err)
	}
}

// Equal ends the test if two values differ.
func Equal[V comparable](t T, got, want V) {
	if got != want {
		t.Helper()
		t.Fatal(fmt.Sprintf("got %v, want %v", got, want))
	}
}

// NotShort skips a test under -short, with which the race detector is run. It is for expensive tests in which the detector can
// find nothing: searches on one goroutine, and tests of a separate process.
func NotShort(t testing.TB) {
	if testing.Short() {
		t.Helper()
		t.Skip("nothing for the race detector")
	}
}

// Slow skips a test unless CHRONIK_SLOW or CHRONIK_LONG is set. CI sets the first for every change. It is for a test that has
// to wait or compute for seconds, which would add up to minutes in README's test command.
func Slow(t testing.TB) {
	if os.Getenv("CHRONIK_SLOW") == "" && !Long() {
		t.Helper()
		t.Skip("set CHRONIK_SLOW=1")
	}
}

// Invariants skips a test unless the checks of invariants are on. It is for a test of such a check.
func Invariants(t testing.TB) {
	if !invariants.Enabled {
		t.Helper()
		t.Skip("set CHRONIKDEBUG=invariants")
	}
}

// Long reports whether CHRONIK_LONG is set, as it is at night. A search then tries more cases.
func Long() bool { return os.Getenv("CHRONIK_LONG") != "" }
