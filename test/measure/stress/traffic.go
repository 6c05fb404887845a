package stress

import (
	"cmp"
	"crypto/tls"
	"time"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/tools/bench/load"
	"github.com/chronik/chronik/internal/tools/bench/output"
	"github.com/chronik/chronik/internal/tools/bench/result"
	"github.com/chronik/chronik/test/measure/harness"
	"github.com/chronik/chronik/test/measure/meter"
)

const (
	// warmUp is for connections to be made and buffers to grow.
	warmUp = 5 * time.Second
	// recordBytes is the size of values where the size does not matter.
	recordBytes = 256
)

// plan returns the base plan: one synchronous, idempotent sender with acks=all.
func (o *Options) plan() load.Plan {
	plan := load.SyncPlan(recordBytes)
	plan.WarmUp = warmUp
	plan.Duration = o.length()
	return plan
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
	usage  meter.Usage   // zero where it was not metered
	source *harness.Load // for the read-back
}

// side returns side i, in the order of the mode's sides.
func (m *measured) side(i int) *result.Side { return &m.Sides[i] }

// clientOptions returns the options to connect to the nodes.
func (s *env) clientOptions(secured *tls.Config) client.Options {
	servers := s.cluster.Addrs()
	if secured != nil {
		servers = s.cluster.SecureAddrs()
	}
	return client.Options{Servers: servers, TLS: secured, ID: "stress"}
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
	l, err := harness.NewLoad(s.ctx, s.clientOptions(t.secured), t.topic, t.plan)
	if err != nil {
		return measured{}, err
	}
	progress := output.NewProgress(s.shared.Progress, int(progressInterval.Seconds()))
	l.Early = t.early
	l.Second = func(second load.Second) {
		progress.Second(second.Number, second.Sides, second.Points)
		if t.second != nil {
			t.second(second)
		}
	}
	outcome, err := load.Run(s.ctx, l.Options)
	return measured{traffic: t, Outcome: outcome, source: l}, cmp.Or(err, s.ctx.Err())
}

// readBack reads back the traffic's records, and records a violation if any is missing, damaged or duplicated.
func (s *env) readBack(m *measured) (*result.Verified, error) {
	var v result.Verified
	err := s.step("read back "+m.topic, func() (err error) {
		v, err = m.source.ReadBack(s.ctx, m.Ledger)
		return err
	})
	if err != nil {
		return nil, err
	}
	if err := harness.CheckVerified(m.topic, v); err != nil {
		s.violation("%v", err)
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

// announce measures traffic, and says so before. Kafka is warmed on it first.
func (s *env) announce(what string, t traffic) (measured, error) {
	if err := s.warm(what, t); err != nil {
		return measured{}, err
	}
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

// flood returns traffic of 1 KiB records at full speed, which ends after so many bytes.
func flood(topic string, bytes float64) traffic {
	plan := load.AsyncPlan(harness.KiB, 10_000)
	plan.Clients = 4
	return traffic{topic: topic, plan: plan}.until(bytes)
}
