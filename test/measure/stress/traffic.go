package stress

import (
	"crypto/tls"
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/tools/bench/load"
	"github.com/chronik/chronik/internal/tools/bench/output"
	"github.com/chronik/chronik/internal/tools/bench/payload"
	"github.com/chronik/chronik/internal/tools/bench/result"
	"github.com/chronik/chronik/internal/tools/bench/target"
	"github.com/chronik/chronik/internal/tools/bench/verify"
	"github.com/chronik/chronik/test/measure/meter"
)

const (
	// warmUp is for connections to be made and buffers to grow.
	warmUp = 5 * time.Second
	// recordBytes is the size of values where the size does not matter.
	recordBytes = 256
	// unlimited is the duration of a load that something else ends.
	unlimited = 24 * time.Hour
)

// plan returns the base plan: one synchronous, idempotent sender with acks=all.
func (o *options) plan() load.Plan {
	return load.Plan{
		Mode: load.Produce, WarmUp: warmUp, Duration: o.length, Concurrency: 1, Clients: 1, Buffered: 1,
		Acks: -1, Idempotent: true, InFlight: 1, DeliveryTimeout: time.Minute,
		Compression: "none", Partitioner: "sticky",
		Shape: payload.Shape{Size: recordBytes, Pattern: payload.Random},
	}
}

// traffic is a load on one topic.
type traffic struct {
	topic string
	plan  load.Plan
	// secured is the TLS configuration, or nil for plaintext.
	secured *tls.Config
	// Closing early ends the measured time. It may be nil.
	early <-chan struct{}
	// second, if not nil, is called after each second.
	second func(load.Second)
}

// measured is finished traffic with its results.
type measured struct {
	traffic
	load.Outcome
	usage  meter.Usage // zero where it was not metered
	run    uint64
	before map[int32]int64 // the partitions' end offsets before the traffic
}

// side returns side i, in the order of the mode's sides.
func (m *measured) side(i int) *result.Side { return &m.Sides[i] }

// servers are the nodes' addresses, by TLS or not.
func (s *env) servers(secured *tls.Config) []string {
	if secured != nil {
		return s.cluster.SecureAddrs()
	}
	return s.cluster.Addrs()
}

// clientOptions returns the options to connect to the nodes.
func (s *env) clientOptions(secured *tls.Config) client.Options {
	return client.Options{Servers: s.servers(secured), TLS: secured, ID: "stress"}
}

func (s *env) kafka(secured *tls.Config) []kgo.Opt { return s.clientOptions(secured).Kafka() }

// openTarget opens the traffic's topic, over TLS if the traffic uses it.
func (s *env) openTarget(t *traffic) (*target.Target, error) {
	return target.Open(s.ctx, s.clientOptions(t.secured), target.Spec{Topic: t.topic})
}

// measure runs traffic, and meters the nodes' resource use.
func (s *env) measure(t traffic) (measured, error) {
	if err := s.meter.Begin(); err != nil {
		return measured{}, err
	}
	m, err := s.runTraffic(t)
	if err != nil {
		return m, err
	}
	m.usage, err = s.meter.Usage()
	return m, err
}

// runTraffic runs traffic. It may be called concurrently.
func (s *env) runTraffic(t traffic) (measured, error) {
	m := measured{traffic: t, run: rand.Uint64()}
	if err := t.plan.Check(); err != nil {
		return m, err
	}
	to, err := s.openTarget(&t)
	if err != nil {
		return m, err
	}
	defer to.Close()
	starts, err := to.Starts(s.ctx)
	if err != nil {
		return m, err
	}
	if m.before, err = to.Ends(s.ctx); err != nil {
		return m, err
	}
	progress := output.NewProgress(s.progress, int(progressInterval.Seconds()))
	m.Outcome, err = load.Run(s.ctx, load.Options{
		Plan: t.plan, Client: s.kafka(t.secured), Topic: t.topic, Run: m.run, Starts: starts, Ends: m.before, Early: t.early,
		Second: func(second load.Second) {
			progress.Second(second.Number, second.Sides, second.Points)
			if t.second != nil {
				t.second(second)
			}
		},
	})
	if err == nil {
		err = s.ctx.Err()
	}
	return m, err
}

// readBack reads back the traffic's records, and records a violation if any is missing, damaged or duplicated.
func (s *env) readBack(m *measured) (*result.Verified, error) {
	var v result.Verified
	err := s.step("read back "+m.topic, func() error {
		to, err := s.openTarget(&m.traffic)
		if err != nil {
			return err
		}
		defer to.Close()
		after, err := to.Ends(s.ctx)
		if err != nil {
			return err
		}
		v, err = verify.ReadBack(s.ctx, verify.Reading{
			Client: s.kafka(m.secured), Topic: m.topic, From: m.before, To: after, Run: m.run, Bytes: m.plan.Shape.Size,
		}, m.Ledger)
		return err
	})
	if err != nil {
		return nil, err
	}
	if v.Missing+v.Damaged+v.Duplicated > 0 {
		s.violation("%s: %d records missing, %d damaged, %d there more than once", m.topic, v.Missing, v.Damaged, v.Duplicated)
	}
	if m.side(0).Records == 0 {
		s.violation("%s: not one record was acknowledged", m.topic)
	}
	return &v, nil
}

// report measures traffic, reads it back, and prints it as a row.
func (s *env) report(what string, t traffic) (measured, error) {
	m, err := s.announce(what, t)
	if err != nil {
		return m, err
	}
	return m, s.conclude(what, &m)
}

// announce measures traffic, and says so before.
func (s *env) announce(what string, t traffic) (measured, error) {
	s.note("%s: %s of warm-up, then %s at most", what, t.plan.WarmUp, t.plan.Duration)
	return s.measure(t)
}

// conclude reads back what was measured, and prints it.
func (s *env) conclude(what string, m *measured) error {
	v, err := s.readBack(m)
	if err != nil {
		return err
	}
	s.row(what, m, v)
	return nil
}

// until returns traffic that ends once the given number of bytes is acknowledged.
func (t traffic) until(bytes float64) traffic {
	enough := make(chan struct{})
	sum := 0.0
	t.early = enough
	t.second = func(second load.Second) {
		before := sum
		sum += float64(second.Points[0].Bytes)
		if before < bytes && sum >= bytes {
			close(enough)
		}
	}
	return t
}
