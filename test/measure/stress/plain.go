package stress

import (
	"fmt"
	"math"
	"strconv"
	"time"

	"github.com/chronik/chronik/internal/tools/bench/comparison"
	"github.com/chronik/chronik/test/measure/harness"
	"github.com/chronik/chronik/test/measure/table"
)

// bytesMax returns -gib in bytes, but at most so many GiB. It bounds what a load writes to a fast disk.
func (o *Options) bytesMax(gib float64) int64 { return int64(min(o.GiB, gib) * harness.GiB) }

// partitions produces round-robin to many partitions, first with as many synchronous senders and then at a fixed rate. The senders
// share ten clients, because one each would test connections instead.
func partitions(layout comparison.Layout, copies string) workload {
	return workload{
		name: "partitions", layout: layout,
		what: "1,000 partitions written to at once, each record synced before it is acknowledged; " + copies,
		run: func(s *env) error {
			n := s.scaled(1000)
			full := comparison.Shape{
				Name: fmt.Sprintf("%d synchronous senders", n), Partitions: n, Callers: n, Producers: min(n, 10), RoundRobin: true,
				TopicConfig: []string{"flush.messages=1"}, // chronik always fsyncs, and Kafka needs this
			}
			fixed := full
			fixed.Name, fixed.Rate = "2,000 msg/s", 2000
			_, err := s.report(full, fixed)
			return err
		},
	}
}

func producers() workload {
	const many = 2000
	const filesEach = 8 // a connection to each node, the bootstrap connection, and the poller's files
	return workload{
		name: "producers", what: "2,000 producers with their own connections, one record a second each",
		files: func(o *Options) int { return o.scaled(many) * filesEach },
		run: func(s *env) error {
			n := s.scaled(many)
			_, err := s.report(comparison.Shape{Name: fmt.Sprintf("%d producers", n), Callers: n, Producers: n, Rate: float64(n)})
			return err
		},
	}
}

// reportBacklog measures producers beside a consumer that reads so many GiB from disk.
func (s *env) reportBacklog(shape comparison.Shape, gib float64) (comparison.Loaded, error) {
	if err := s.checkDiskSpace(3 * s.GiB * harness.GiB); err != nil {
		return comparison.Loaded{}, err
	}
	shape.Name, shape.Length = "producers, with the reader", 2*time.Hour
	shape.Backlog = max(1, int64(gib*harness.GiB)/int64(shape.RecordBytes))
	found, err := s.report(shape)
	if err != nil {
		return comparison.Loaded{}, err
	}
	if read := found[0].Sides[1].Records; read < shape.Backlog {
		err = fmt.Errorf("the backlog has %d records, and the reader has read %d", shape.Backlog, read)
	}
	return found[0], err
}

func cold() workload {
	return workload{name: "cold", what: "a reader from the beginning, and producers at a fixed rate", run: func(s *env) error {
		shape := comparison.Shape{Name: "producers, 1,000 msg/s", RecordBytes: harness.KiB, Rate: 1000}
		alone, err := s.report(shape)
		if err != nil {
			return err
		}
		beside, err := s.reportBacklog(shape, s.GiB)
		if err != nil {
			return err
		}
		without, with := medianP99(alone[0].Sides[0].Over, math.Inf(1)), medianP99(beside.Sides[0].Over, math.Inf(1))
		s.say("p99 of each second, median: %.2f ms without the reader, %.2f with it", without, with)
		s.goal("p99 of producers with the reader", with/without, 2, " times that without")
		return nil
	}}
}

func catchUp() workload {
	const what = "a reader from the beginning of one partition, to which producers write 60 MB/s"
	return workload{name: "catchup", what: what, run: func(s *env) error {
		// The other half of the disk is for what is written meanwhile.
		l, err := s.reportBacklog(comparison.Shape{Partitions: 1, RecordBytes: harness.KiB, Rate: 60_000}, s.GiB/2)
		if err == nil {
			s.goal("the producers' rate", float64(l.Sides[0].Records)/float64(l.Sides[1].Records), 1, " times the reader's")
		}
		return err
	}}
}

// large produces records of ten times the default size limit.
func large() workload {
	const bytes = 10 * harness.MiB
	limit := strconv.Itoa(bytes + 64*harness.KiB) // a batch is a little larger than its record
	return workload{
		name: "large", what: "records of 10 MiB, written and read back",
		settings: []string{"message.max.bytes=" + limit, "replica.fetch.max.bytes=" + limit},
		run: func(s *env) error {
			_, err := s.report(comparison.Shape{
				Name: "4 synchronous senders", Partitions: 3, RecordBytes: bytes, Callers: 4, Producers: 4, Bytes: s.bytesMax(2),
				TopicConfig: []string{"max.message.bytes=" + limit},
			})
			return err
		},
	}
}

// overload keeps more records in flight than the nodes have memory for.
func overload() workload {
	const memoryMiB = 256
	return workload{
		name: "overload", what: "nodes of 256 MiB of which requests get 32, and producers with 512 MiB under way",
		settings: []string{fmt.Sprint("queued.max.request.bytes=", 32*harness.MiB)},
		env:      []string{fmt.Sprint("GOMEMLIMIT=", memoryMiB*harness.MiB)},
		run: func(s *env) error {
			found, err := s.report(comparison.Shape{
				Name: "64 producers", RecordBytes: 10 * harness.KiB, Producers: 64, InFlight: 800, Bytes: s.bytesMax(4),
			})
			if err != nil {
				return err
			}
			// The goal leaves room for memory that GOMEMLIMIT does not count.
			s.goal("RSS of a node at most", float64(found[0].Used.ResidentBytes)/harness.MiB, 1.5*memoryMiB, " MiB")
			if s.Target != "chronik" {
				return nil
			}
			waits, err := harness.Sum(s.ctx, "chronik_request_memory_waits_total", s.cluster.Nodes...)
			if err == nil {
				s.say("%.0f requests had to wait for memory", waits)
			}
			return err
		},
	}
}

// encrypted runs the same load in plaintext and over TLS on the same nodes. The difference is the cost of TLS to nodes and
// clients, which share the machine. Replication stays in plaintext.
func encrypted() workload {
	return workload{
		name: "tls", what: "records of 1 KiB, in plaintext and by TLS",
		prepare: func(s *env) error { return s.cluster.Measured.AddTLS("") },
		run: func(s *env) error {
			if err := s.compareTLS(comparison.Shape{Name: "at full speed", Producers: 4}); err != nil {
				return err
			}
			return s.compareTLS(comparison.Shape{Name: "128 synchronous senders", Callers: 128})
		},
	}
}

// compareTLS runs a load in plaintext, over TLS, and in plaintext again. The difference between the two plaintext runs is
// the machine's noise, and a smaller difference to TLS means nothing.
func (s *env) compareTLS(shape comparison.Shape) error {
	shape.RecordBytes, shape.Bytes = harness.KiB, s.bytesMax(4)
	first, secured, again := shape, shape, shape
	first.Name, secured.Name, again.Name = shape.Name+", in plaintext", shape.Name+", by TLS", shape.Name+", in plaintext again"
	secured.CommandConfig = s.cluster.Measured.CommandConfig()
	found, err := s.report(first, secured, again)
	if err != nil {
		return err
	}
	times := func(i int) string {
		return table.Number(found[i].Sides[0].Rate(found[i].Seconds) / found[0].Sides[0].Rate(found[0].Seconds))
	}
	micros := func(i int) string {
		return table.Number(found[i].Used.CPU.Seconds() * 1e6 / float64(found[i].Sides[0].Records))
	}
	s.say("%s: by TLS %s times the records a second of the first, in plaintext again %s times", shape.Name, times(1), times(2))
	s.say("%s: CPU of all nodes a record: %s us in plaintext, %s by TLS, %s in plaintext again", shape.Name, micros(0), micros(1), micros(2))
	return nil
}
