package comparison

import (
	"fmt"

	"github.com/chronik/chronik/internal/tools/bench/report"
)

// singleShapes returns the loads of one node with a core of its own.
func singleShapes(z Sizes) []Shape {
	busy := coresLine()
	busy.explains = true // at full speed it shows whether the node or the client is the limit
	roundRobin := sendersShape("single-round-robin", "one node, 128 synchronous senders, round-robin, 256 B, 6 partitions", 6,
		rateLine().with(ratioGoal(1)), p99Line(), busy)
	roundRobin.RoundRobin = true
	tail := tailShape("tail-1", "1 consumer", 96, 10_000, 1)
	tail.main = true
	all := []Shape{
		roundRobin,
		sendersShape("single-callers", "one node, 128 synchronous senders, 256 B, 6 partitions", 6,
			rateLine().with(ratioGoal(1)), p99Line(), busy),
		senderShape("single-one", "one node, one synchronous sender, 1 KiB", p50Line(), p99Line()),
		tail,
		tailShape("tail-3", "3 consumers", 96, 2000, 3),
		tailShape("tail-30", "30 consumers", 96, 200, 30),
	}
	all = append(all, steadyShapes(z.Steady)...)
	for _, codec := range []string{"lz4", "zstd"} {
		s := tailShape(codec, "1 consumer, "+codec, 6, 10_000, 1)
		s.Compression = codec
		all = append(all, s)
	}
	for _, rate := range []float64{5000, 25_000, 50_000, 100_000, 150_000} {
		s := eventShape("ladder", fmt.Sprintf("one node, 6 partitions, %s a second", report.Number(rate)), 6, rate)
		s.JSON = false // the clients need their core for the rate
		all = append(all, s)
	}
	return append(all, fullShape("single-full", "one node, 1 KiB, at full speed, 6 partitions", 6, 1))
}

// eventShape returns a load at a fixed rate: four producers send JSON of 1 KiB with random keys, and a consumer reads at the tail.
func eventShape(short, name string, partitions int, rate float64) Shape {
	return Shape{
		Name: name, Short: short, Topic: fmt.Sprint("events-", partitions), Partitions: partitions, RecordBytes: 1024, JSON: true,
		Keys: usualKeys, Producers: 4, Rate: rate, Consumers: 1,
	}.with(
		line{what: "end-to-end p50", unit: "ms", better: report.Less, of: p50EndToEnd},
		line{what: "end-to-end p99", unit: "ms", better: report.Less, of: p99EndToEnd},
	)
}

// tailShape returns an eventShape that also measures the node's CPU time.
func tailShape(short, name string, partitions int, rate float64, consumers int) Shape {
	s := eventShape(short, fmt.Sprintf("one node, %d partitions, %s a second, %s", partitions, report.Number(rate), name), partitions, rate)
	s.Consumers = consumers
	return s.with(coresLine())
}

const singleNote = "The single node had a core to itself, and the clients had the others. At fixed rates, four producers, or one in the steady loads, sent " +
	"records of 1 KiB with random keys and a linger of 5 ms, and each consumer read the whole topic at its tail. " + probeNote
