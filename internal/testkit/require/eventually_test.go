package require

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

type recordingT struct{ failure string }

func (*recordingT) Helper()             {}
func (r *recordingT) Fatal(args ...any) { r.failure = fmt.Sprint(args...) }

func TestUntilFailsOnlyAfterItsTimeout(t *testing.T) {
	for after, want := range map[time.Duration]string{
		0: "", pollTimeout - time.Second: "", pollTimeout + time.Second: "timed out waiting for: a leader",
	} {
		synctest.Test(t, func(t *testing.T) {
			var r recordingT
			began := time.Now()
			Until(&r, "a leader", func() bool { return time.Since(began) >= after })
			if r.failure != want {
				t.Errorf("true after %s: got %q, want %q", after, r.failure, want)
			}
		})
	}
}
