package require

import (
	"errors"
	"time"
)

const (
	// pollTimeout is far above what a busy machine needs. Only a failing test waits that long.
	pollTimeout = 90 * time.Second
	// The pause between two attempts doubles from pollPauseMin to pollPauseMax.
	pollPauseMin = time.Millisecond
	pollPauseMax = 10 * time.Millisecond
)

// Eventually calls try until it returns nil. After 90 seconds, it ends the test with the last error. It is for a state that
// no channel announces, such as what a client sees of a cluster.
func Eventually(t T, try func() error) {
	t.Helper()
	deadline := time.Now().Add(pollTimeout)
	pause := pollPauseMin
	for err := try(); err != nil; err = try() {
		if time.Now().After(deadline) {
			t.Fatal(err)
			return
		}
		time.Sleep(pause)
		pause = min(2*pause, pollPauseMax)
	}
}

// Until calls done until it returns true. After 90 seconds, it ends the test with a message that names what was expected.
func Until(t T, what string, done func() bool) {
	t.Helper()
	timedOut := errors.New("timed out waiting for: " + what)
	Eventually(t, func() error {
		if done() {
			return nil
		}
		return timedOut
	})
}
