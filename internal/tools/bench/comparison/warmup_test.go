package comparison

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/tools/bench/result"
)

// The JVM compiles without end on the load "one", and each run of "full" fills its topic.
func TestJVMsAreWarmedUpOnEachLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, f, err := compare(t.Context(), "", func(o *Options) {
			only("callers", "one", "full", "transaction")(o)
			jvm, load := o.Systems[0].(*fakeSystem), o.Load
			jvm.jit, o.JITWarmUp, o.JITLimit = true, 3*time.Minute, time.Minute
			o.Load = func(ctx context.Context, bootstrap []string, s Shape) (result.Result, error) {
				time.Sleep(s.Length)
				r, err := load(ctx, bootstrap, s)
				if s.Short == "one" && !s.Verify {
					jvm.compiled += s.Length
				}
				if s.Short == "full" {
					r.Sides[0].Bytes = 2 * topicBytesMax
				}
				return r, err
			}
		})
		require.NoError(t, err)
		const want = "[{A callers settled after 180 s} {A one not settled after 60 s} {A full settled after 10 s} " +
			"{A transaction settled after 180 s}]"
		if got := fmt.Sprint(c.WarmUps); got != want || len(c.Runs) != 8 {
			t.Errorf("%d runs after %s", len(c.Runs), got)
		}
		for _, r := range c.Rows {
			if strings.HasPrefix(r.What, "one synchronous") != strings.HasSuffix(r.Cell(0), ", not settled") {
				t.Errorf("%s: %s", r.What, r.Cell(0))
			}
		}
		did := strings.Join(f.events, ",")
		if strings.Count(did, "A start") != 1 ||
			!strings.Contains(did, "A delete full-g2,A load full-g3,A delete full-g3,A settle,A load full-g4") {
			t.Error(did)
		}
	})
}

func TestMainLoadsAreRepeatedWithFlush(t *testing.T) {
	var flushed []string
	c, _, err := compare(t.Context(), "", func(o *Options) {
		only("one", "small")(o)
		o.Flush, o.Systems[1].(*fakeSystem).synced = true, true
		load := o.Load
		o.Load = func(ctx context.Context, bootstrap []string, s Shape) (result.Result, error) {
			if len(s.TopicConfig) > 0 {
				flushed = append(flushed, bootstrap[0], s.Topic, s.TopicConfig[0])
			}
			return load(ctx, bootstrap, s)
		}
	})
	require.NoError(t, err)
	const want = "[A one-flushed-g1 flush.messages=1 B one-flushed-g1 flush.ms=30000] [[1] [0.25] [1] [0.25]]"
	if got := fmt.Sprint(flushed, values(t, c, "one synchronous", "p50")); got != want {
		t.Error(got)
	}
	if missed := c.MissedGoals(); len(missed) > 0 { // the third column would miss them
		t.Errorf("%q", missed)
	}
}
