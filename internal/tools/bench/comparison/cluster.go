package comparison

import "github.com/chronik/chronik/internal/tools/bench/report"

// backlogRate is how many records of backlog there are for each second of the measured time.
const backlogRate = 100_000

// clusterShapes returns the main loads of three nodes. Those at full speed come last, because a disk may stay slow after them.
func clusterShapes(z Sizes) []Shape {
	roundRobin := sendersShape("round-robin", "128 synchronous senders, round-robin, 256 B, 3 partitions", 3,
		rateLine().with(ratioGoal(3)), p99Line())
	roundRobin.RoundRobin = true
	callers := sendersShape("callers", "128 synchronous senders, 256 B, 3 partitions", 3,
		rateLine().with([]report.Goal{{Name: "required", Of: report.Value, Limit: 40_000}, {Name: "goal", Of: report.Ratio, Limit: 3}}),
		p99Line().with([]report.Goal{{Name: "required", Of: report.Value, Limit: 100}}))
	one := senderShape("one", "one synchronous sender, 1 KiB", p50Line().with(ratioGoal(0.5)), p99Line().with(valueGoal(3)))

	steady := keyedShape("steady", "3 partitions, 20 MB/s", 3, 20_000, p99Line())
	backlog := keyedShape("backlog", "3 partitions, 20 MB/s, beside a reader of a backlog on disk", 3, steady.Rate,
		line{what: "read", unit: "MB/s", better: report.More, of: consumedMB, goals: ratioGoal(1.5)},
		p99Line(), p99Line().overBase("without the reader", 2))
	backlog.Topic, backlog.Backlog, backlog.base = "backlog", max(1, int64(backlogRate*z.Length.Seconds())), steady.Short

	few := keyedShape("few-full", "3 partitions, full speed", 3, 0, rateLine())
	many := keyedShape("keyed-full", "288 partitions, full speed", 288, 0, rateLine().with(ratioGoal(1.3)), rateLine().overBase(ofFew, 0.5))
	many.base, many.Primed = few.Short, true

	return []Shape{roundRobin, callers, one, steady, backlog, few, many, fullShape("full", "1 KiB, at full speed, 3 partitions", 3, 2)}
}

// sendersShape returns the load of 128 synchronous senders. The size of its batches explains its rate.
func sendersShape(short, name string, partitions int, lines ...line) Shape {
	s := Shape{Name: name, Short: short, Topic: short, Partitions: partitions, RecordBytes: 256, Callers: 128, CountBatches: true, main: true}
	return s.with(lines...).with(
		line{what: "batch", unit: "records", better: report.More, of: perBatch, explains: true, optional: true},
		line{what: "request", unit: "records", better: report.More, of: perRequest, explains: true, optional: true},
	)
}

// senderShape returns the load of one synchronous sender.
func senderShape(short, name string, lines ...line) Shape {
	return Shape{Name: name, Short: short, Topic: short, Partitions: 1, RecordBytes: 1024, Callers: 1, main: true}.with(lines...)
}

// fullShape returns the load of one asynchronous producer at full speed.
func fullShape(short, name string, partitions int, goal float64) Shape {
	s := Shape{Name: name, Short: short, Topic: short, Partitions: partitions, RecordBytes: 1024, main: true}
	return s.with(rateLine().with(ratioGoal(goal)), line{what: "nodes' CPU time", unit: "s/GB", better: report.Less, of: cpuPerGB})
}
