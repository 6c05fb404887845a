package adoption

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"regexp"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/sites"
)

// The topic whose adoption is timed, with a replica of each partition on each node.
const (
	manyTopic      = "many"
	manyPartitions = 1000
	manyRecordSize = 128 << 10
	manyRecords    = 8 // in each partition
)

// measuresAdoption times the adoption of a thousand partitions, with few bytes and with many.
func measuresAdoption(s *harness.Suite, oldSegment string) {
	a := &adoption{Pair: newSites(s), run: &adoptionRun{stop: atOnceUncontrolled}}
	var few int
	a.RunSteps([]sites.Step{
		{Name: "Kafka has 1,000 partitions with a small record each", Run: func(c *harness.Check) {
			a.formatKafka(c)
			a.startKafka(c)
			a.Chronik.CreateTopic(c, manyTopic, manyPartitions)
			a.fill(c, 100)
			a.stopKafka(c, a.Chronik.IDs()...)
		}},
		{Name: "a segment of format v1 among them is refused", Run: func(c *harness.Check) {
			a.refusesOldFormat(c, manyTopic+"-0", oldSegment)
		}},
		{Name: "they are adopted", Run: func(c *harness.Check) { few = a.measure(c, "100 bytes", 1) }},
		{Name: "Kafka has 1 MiB in each", Run: func(c *harness.Check) {
			a.stopChronik(c)
			for _, id := range a.Chronik.IDs() {
				c.Exec(a.adoptLine(id, "--undo", discardFlag))
			}
			a.startKafka(c)
			for range manyRecords {
				a.fill(c, manyRecordSize)
			}
			a.stopKafka(c, a.Chronik.IDs()...)
		}},
		{Name: "they are adopted without being read", Run: func(c *harness.Check) {
			more := a.measure(c, "1 MiB", 1+manyRecords) - few
			c.NoError(harness.ErrorUnless(more < manyPartitions*manyRecords*manyRecordSize/4, "adopt has read %d bytes more", more))
		}},
	})
}

// fill writes a record to each partition.
func (a *adoption) fill(c *harness.Check, size int) {
	value := make([]byte, size)
	rand.Read(value)
	var records []*kgo.Record
	for p := range int32(manyPartitions) {
		records = append(records, &kgo.Record{Topic: manyTopic, Partition: p, Value: value})
	}
	client := a.NewClient(c, a.Chronik, kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.BrokerMaxWriteBytes(4<<20))
	defer client.Close()
	ctx, cancel := context.WithTimeout(c.Ctx, harness.SettleTimeout)
	defer cancel()
	c.NoError(client.ProduceSync(ctx, records...).FirstErr())
}

// measure adopts the nodes in turn, and starts them. It returns the most bytes that an adopt has read.
func (a *adoption) measure(c *harness.Check, size string, records int64) (read int) {
	// Each machine has a disk of its own, with nothing of the others' to write.
	c.Exec(command.Line{Args: []string{"sync", "--file-system", a.Chronik.Dir}, Limit: harness.SettleTimeout})
	var slowest time.Duration
	for _, id := range a.Chronik.IDs() {
		// Linux adds what a child has read to its parent's count.
		adopt, began := a.adoptLine(id), time.Now()
		adopt.Args = append([]string{"sh", "-c", `"$@" && cat /proc/$$/io`, "sh"}, adopt.Args...)
		output := c.Exec(adopt)
		slowest = max(slowest, time.Since(began))
		read = max(read, c.Number(regexp.MustCompile(`rchar: (\d+)`).FindStringSubmatch(output)[1]))
	}
	began := time.Now()
	a.startChronik(c)
	c.Await(func() error {
		ends, err := a.Chronik.EndOffsets(c.Ctx, manyTopic)
		for p, end := range ends {
			if end != records {
				return fmt.Errorf("partition %d ends at %d", p, end)
			}
		}
		return errors.Join(err, harness.ErrorUnless(len(ends) == manyPartitions, "%d partitions", len(ends)))
	})
	serves := time.Since(began)
	a.fill(c, 100)
	figuref(a.Suite, "1,000 partitions × 3 of %s: the slowest adopt took %.1f s and read %.1f MB; all partitions served %.1f s after the start, "+
		"and had taken a record after %.1f s", size, slowest.Seconds(), float64(read)/1e6, serves.Seconds(), time.Since(began).Seconds())
	return read
}
