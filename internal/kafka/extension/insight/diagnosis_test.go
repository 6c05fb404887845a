package insight

import (
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
)

func TestDiagnosis(t *testing.T) {
	const minute, hour = 60_000, 3_600_000
	// f makes each pace a partition with a lag of 1000, and a window of a minute.
	var owners []string
	f := func(want Verdict, partition model.Partition, paces ...Pace) {
		t.Helper()
		var lag Lag
		for i, p := range paces {
			p.WindowMs, p.Overdue = minute, 1000
			lag = append(lag, PartitionLag{Partition: model.Partition(i), Records: new(int64(1000)), Pace: &p})
			if owners != nil {
				lag[i].Owner = owners[i]
			}
		}
		if got := lag.Diagnose(); got.Verdict != want || got.Partition != partition {
			t.Errorf("%+v, want %q in %d", got, want, partition)
		}
	}
	standing := func(stillMs, runningMs, commitMs int64) Pace {
		return Pace{Read: new(int64(0)), Arrived: 100, LatestGrowth: 50, StillMs: stillMs, RunningMs: runningMs, CommitMs: commitMs}
	}
	moving := func(read, arrived, latestGrowth, commitMs int64) Pace {
		return Pace{Read: &read, Arrived: arrived, LatestGrowth: latestGrowth, RunningMs: hour, CommitMs: commitMs, StillMs: commitMs}
	}
	f("", 0)
	f(Stuck, 1, standing(2*minute, hour, 5000), standing(3*minute, hour, 5000))
	f(Stopped, 0, standing(hour, 0, 5000))
	f("", 0, standing(hour, 10_000, 5000))        // a batch job has just started
	f("", 0, standing(9*minute, hour, 10*minute)) // a sink commits every ten minutes
	f(Stuck, 0, standing(16*minute, hour, 10*minute))
	f(CatchingUp, 0, moving(900, 100, -400, 5000), standing(hour, hour, 5000)) // one partition after another
	f(TooSlow, 0, moving(100, 100, 0, 5000), standing(hour, hour, 5000))
	f(TooSlow, 0, moving(100, 200, 50, 5000))
	f("", 0, moving(100, 9000, -50, 5000))                         // a burst is over
	f("", 0, moving(100, 105, 3, 0))                               // it is delayed on purpose
	f("", 0, moving(100, 125, 20, 25_000))                         // its last commit is a while ago
	f("", 0, Pace{Arrived: 100, LatestGrowth: 1, RunningMs: hour}) // it was just set back
	f("", 0, moving(140, 136, -2, 0))

	batches := moving(100, 120, 10, 50_000) // two commits of 50 records fall into the window
	batches.StillMs = 5000
	f(TooSlow, 0, batches)

	left := standing(hour, 0, 5000)
	left.LeftAfterMs = 5 * minute
	f(Stuck, 0, left)
	left.LeftAfterMs = 10_000
	f(Stopped, 0, left)

	hung := standing(hour, hour, 5000)
	owners = []string{"a", "b"}
	f(CatchingUp, 0, moving(900, 100, -400, 5000), hung) // b has only just got the partition
	hung.StableMs = hour
	f(Stuck, 1, moving(900, 100, -400, 5000), hung)
	owners = []string{"a", "a"}
	f(CatchingUp, 0, moving(900, 100, -400, 5000), hung)
}
