package load

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/tools/bench/verify"
)

func TestALimitedRunSendsNumberedRecordsToPartitionsInTurn(t *testing.T) {
	for _, start := range []func(sender) runner{syncSenders, asyncSenders} {
		synctest.Test(t, func(t *testing.T) {
			var history verify.History
			partitions := []verify.Partition{{Topic: "a", Index: 3}, {Topic: "b"}}
			runSenders(t, Plan{Duration: time.Minute, Records: 250}, 1, newFakeCluster(t), func(w sender) runner {
				w.hooks = Numbered(&history, partitions...)
				return start(w)
			})
			if got := len(history.Acks()); got != 250 {
				t.Errorf("%d records were acknowledged", got)
			}
			for i, a := range history.Acks() {
				if a.Number != int64(i) || a.Partition != partitions[i%2] {
					t.Fatalf("acknowledgement %d is %+v", i, a)
				}
			}
		})
	}
}

func TestAFailureEndsALimitedRun(t *testing.T) {
	for _, start := range []func(sender) runner{syncSenders, asyncSenders} {
		synctest.Test(t, func(t *testing.T) {
			var history verify.History
			fake := newFakeCluster(t)
			fake.fail = func(int) error { return kerr.InvalidRecord }
			s := runSenders(t, Plan{Duration: time.Minute, Records: 10_000}, 1, fake, func(w sender) runner {
				w.hooks = Numbered(&history)
				return start(w)
			})
			side := s.collector.Side(sideProduce)
			if n := side.Failures(); n == 0 || n > 101 || !errors.Is(history.Err(), kerr.InvalidRecord) {
				t.Errorf("%d records have failed: %v", n, history.Err())
			}
		})
	}
}
