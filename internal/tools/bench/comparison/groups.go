package comparison

import (
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/tools/bench/report"
	"github.com/chronik/chronik/internal/tools/bench/result"
)

// heartbeatWarmUps multiplies the warm-up for heartbeats. They are few requests, and a JVM compiles only hot code.
const heartbeatWarmUps = 5

// queueRate is how many records a share group works off for each second of Sizes.Length.
const queueRate = 200_000

// shareShapes returns the loads of share groups.
func shareShapes(z Sizes) []Shape {
	return []Shape{
		{
			Name: "a share group of 12 works off records of 100 B, 6 partitions", Short: "queue",
			Groups: fmt.Sprintf("--members 12 --partitions 6 --records %.0f --replication-factor 3", max(1, queueRate*z.Length.Seconds())),
			lines: []line{
				{what: "share group of 12, 100 B, 6 partitions: acknowledged and confirmed", unit: "records/s",
					better: report.More, of: rate, goals: ratioGoal(2)},
			},
		},
		{
			Name: "a member of a share group goes silent", Short: "redelivery", Length: 20 * time.Second,
			Groups: "--records 1000 --lock 15s --replication-factor 3",
			lines: []line{
				{what: "share group, from the end of a silent member's lock until another has the record: p99",
					unit: "ms", better: report.Less, of: p99, goals: valueGoal(100)},
			},
		},
	}
}

// groupShapes returns the loads of consumer groups. The one that leaves the nodes the most to clean up comes last.
func groupShapes(z Sizes) []Shape {
	const joins = "one joins 1,000 members on 10,000 partitions: "
	warmUp, length := heartbeatWarmUps*z.WarmUp, z.Length
	return []Shape{
		{
			Name: "heartbeats of 10,000 groups of one member", Short: "heartbeats", WarmUp: warmUp, Length: length,
			Groups: fmt.Sprintf("--groups 10000 --warm-up %s --duration %s --replication-factor 3", warmUp, length),
			lines: []line{
				{what: "10,000 groups of one member, heartbeats: CPU time of all three nodes", unit: "% of a core",
					better: report.Less, of: shareOfCore, goals: valueGoal(5)},
			},
		},
		{
			Name: "joins of a group of 1,000 members on 10,000 partitions", Short: "join", Length: 25 * time.Second,
			Groups:      "--members 1000 --partitions 10000 --joins 5 --replication-factor 1",
			groupsRound: " --partitions 1000", // creating all of them again would take most of a round
			lines: []line{
				{what: joins + "heartbeat that computes the assignment, p50 of 5", unit: "ms",
					better: report.Less, of: p50, goals: valueGoal(50)},
				// The last member learns of the rebalance with its next heartbeat, up to 5 s later.
				{what: joins + "until all have settled, longest of 5", unit: "s", better: report.Less,
					of: worstJoin(func(j result.Join) float64 { return j.Seconds }), goals: valueGoal(5.5)},
				{what: joins + "disturbed though their partitions stay, most of 5", unit: "members", better: report.Less,
					of: worstJoin(func(j result.Join) float64 { return float64(j.Disturbed) }), goals: valueGoal(0)},
				// The new member's even share is nine partitions.
				{what: joins + "moved, most of 5", unit: "partitions", better: report.Less,
					of: worstJoin(func(j result.Join) float64 { return float64(j.Moved) }), goals: valueGoal(9)},
			},
		},
	}
}

const groupsNote = "Rows of groups were measured with members that send the protocol's requests themselves, " +
	"each on connections of its own. " +
	"Members send heartbeats at the interval that the broker tells them, evenly spread. " +
	"The share group works off its records in batches of 16 KiB, after as many to warm up. It fetches 500 at a time, and a " +
	"record counts " +
	"when the broker has confirmed its acknowledgement. The 10,000 partitions have one replica each."

func shareOfCore(l Loaded) (float64, bool) {
	used, known := cores(l)
	return 100 * used, known
}

func worstJoin(of func(result.Join) float64) func(Loaded) (float64, bool) {
	return func(l Loaded) (worst float64, known bool) {
		for _, j := range l.Joins {
			worst = max(worst, of(j))
		}
		return worst, len(l.Joins) > 0
	}
}
