package comparison

import (
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/tools/bench/report"
)

const (
	// Linger is how long a producer of keyed records waits for more. It is the default of Kafka's Java client.
	Linger = 5 * time.Millisecond
	// usualRate is the number of keyed records a second at which partition counts, disks and clients are compared.
	usualRate = 10_000
	// javaWarmUps multiplies the warm-up of the Java producers, whose JVM is new.
	javaWarmUps = 3

	usualKeys      = 1_000_000
	keyedProducers = 10
	ofFew          = "with 3 partitions"
)

// keyedShape returns the load of a usual production cluster: ten producers send records of 1 KiB with random keys. Shapes
// share a topic where they can, because partitions take time to create.
func keyedShape(short, name string, partitions int, rate float64, lines ...line) Shape {
	s := Shape{
		Name: "keys, " + name, Short: short, Topic: fmt.Sprint("keyed-", partitions), Partitions: partitions,
		RecordBytes: 1024, Keys: usualKeys, Producers: keyedProducers, Rate: rate,
	}
	return s.with(lines...)
}

// keyedShapes returns the loads with keyed records at fixed rates.
func keyedShapes(z Sizes) []Shape {
	median, tail := p50Line(), p99Line()
	writes := line{what: "disk writes of three nodes", unit: "a second", better: report.Less, of: diskWrites, explains: true, optional: true}
	few := keyedShape("few", "3 partitions, 10,000 a second", 3, usualRate, median, tail, writes)

	hundreds := keyedShape("keyed", "288 partitions, 10,000 a second", 288, usualRate, median, tail, writes,
		median.overBase(ofFew, 1.5), tail.overBase(ofFew, 2), writes.overBase(ofFew, 1.5))
	hundreds.base, hundreds.Primed = few.Short, true

	light := keyedShape("light", "288 partitions, 2,000 a second", 288, 2000, median, tail, coresLine())

	java := keyedShape("java", "288 partitions, 10,000 a second, Java producers", 288, usualRate, median, tail)
	java.Java, java.WarmUp = true, javaWarmUps*z.WarmUp

	slow := keyedShape("slow-disk", "288 partitions, 10,000 a second, 3,000 disk writes a second for each node", 288, usualRate,
		median.with(ratioGoal(0.3)), tail, writes)
	slow.DiskWrites = 3000

	many := keyedShape("many", "2,880 partitions, 10,000 a second", 2880, usualRate, median, tail, writes, writes.overBase(ofFew, 1.5))
	many.base, many.Primed = few.Short, true

	return []Shape{few, hundreds, light, slow, java, many}
}

const keyedNote = "In rows with keys, ten idempotent producers, each with its own connections, sent " +
	"records of 1 KiB with random keys and a linger of 5 ms. " +
	"The Java producers got the same records through a pipe, and their latency includes it. " +
	"The backlog was written by the same producers at full speed, and dropped from the page cache; the producers' p99 is of the " +
	"time in which it was read. " +
	"Disk writes are the requests that the block device completed in the measured time, of all processes, as iostat counts them. " +
	"They leave out what a system writes back later. " +
	"The slow disk is a cgroup for each node. With cgroup v1 it does not limit the kernel's write-back."
