package comparison

import (
	"fmt"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/tools/bench/report"
	"github.com/chronik/chronik/internal/tools/bench/result"
	"github.com/chronik/chronik/internal/tools/bench/stats"
)

// Steady is the name of the load that shows the pauses of one node.
const Steady = "minutes"

// steadyShapes returns everyday loads of one node that last long enough to meet its background work: recovery points in the first, and
// also rolls, retention and compaction in the second.
func steadyShapes(length time.Duration) []Shape {
	const partitions, fewer = 288, 24
	shape := func(short, name string, partitions int) Shape {
		s := Shape{
			Name: "one node, 10,000 keyed records of 1 KiB a second, " + name, Short: short, Topic: short, Partitions: partitions,
			RecordBytes: 1024, Keys: usualKeys, Producers: 1, Rate: usualRate, Length: length, Primed: true,
		}
		return s.with(p50Line(), p99Line().with(ratioGoal(1.2))).withPauses(ratioGoal(2)).with(coresLine())
	}
	return []Shape{
		shape(Steady, fmt.Sprint(partitions, " partitions"), partitions),
		shape("minutes-cleaned", fmt.Sprint(fewer, " partitions with retention and compaction"), fewer).cleaned(),
	}
}

// withPauses returns the shape with the lines that show pauses in acknowledgements, and with the probe of the disk that explains them.
func (s Shape) withPauses(goals []report.Goal) Shape {
	s.Probed = true
	probe := func(what string, percentile int) line {
		return line{what: "separate test fsync, " + what, unit: "ms", better: report.Less, explains: true, of: func(l Loaded) (float64, bool) {
			return stats.Percentile(l.syncs, percentile), len(l.syncs) > 0
		}}
	}
	return s.with(
		line{what: "p99.9", unit: "ms", better: report.Less, of: p999, goals: goals},
		line{what: "p99 of the worst second", unit: "ms", better: report.Less, of: worstSecond},
		probe("p99", 99), probe("longest", 100),
	)
}

func p999(l Loaded) (float64, bool) {
	return l.latency(func(of result.Latency) float64 { return of.P999 })
}

// worstSecond is the highest p99 of the acknowledgements of any second.
func worstSecond(l Loaded) (worst float64, known bool) {
	if s := l.side(); s != nil {
		for _, second := range s.Over {
			worst = max(worst, second.P99)
		}
	}
	return worst, worst > 0
}

// DiskSync is one write and fsync of Nodes.ProbeDisk.
type DiskSync struct {
	Began time.Time
	Took  time.Duration
}

// syncsBetween returns how many milliseconds each sync took that began in an interval.
func syncsBetween(all []DiskSync, from, to time.Time) (took []float64) {
	for _, s := range slices.DeleteFunc(all, func(s DiskSync) bool { return s.Began.Before(from) || s.Began.After(to) }) {
		took = append(took, 1000*s.Took.Seconds())
	}
	return took
}

const probeNote = "The separate test fsync is another process's write and fsync of 4 KiB on the nodes' disk, 50 times a second. " +
	"It shows when the disk stalls, whoever causes that."
