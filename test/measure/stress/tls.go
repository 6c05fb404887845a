package stress

import (
	"crypto/tls"
	"fmt"
	"path/filepath"

	"github.com/chronik/chronik/internal/tools/bench/load"
	"github.com/chronik/chronik/test/measure/harness"
	"github.com/chronik/chronik/test/measure/table"
)

const (
	tlsBytes        = 1024
	tlsCallers      = 128
	tlsAsyncClients = 4
	// tlsBuffered is how many records each asynchronous client has in flight.
	tlsBuffered = 10_000
	// tlsGiB bounds the data that each load writes on a fast disk.
	tlsGiB = 4
)

// encrypted runs the same load in plaintext and over TLS on the same nodes. The difference is the cost of TLS to nodes and
// clients, which share the machine. Replication stays in plaintext.
func encrypted() workload {
	return workload{
		name: "tls",
		what: "records of 1 KiB, in plaintext and by TLS",
		prepare: func(s *env) error {
			keystore := filepath.Join(s.cluster.Dir, "keystore.pem")
			roots, err := makeCertificate(keystore)
			if err != nil {
				return err
			}
			s.secured = &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}
			return s.cluster.Secure(keystore)
		},
		run: func(s *env) error {
			if err := s.create(harness.Topic{Name: "tls", Partitions: commonPartitions}); err != nil {
				return err
			}
			if err := s.printHandshake(); err != nil {
				return err
			}
			async := s.plan()
			async.Async = true
			async.Clients = tlsAsyncClients
			async.Buffered = tlsBuffered
			async.Shape.Size = tlsBytes
			if err := s.compareTLS("at full speed", async); err != nil {
				return err
			}
			callers := s.plan()
			callers.Concurrency = tlsCallers
			callers.Shape.Size = tlsBytes
			return s.compareTLS(fmt.Sprintf("%d synchronous senders", tlsCallers), callers)
		},
	}
}

// printHandshake prints the TLS version and cipher suite that the nodes negotiate with Go's client.
func (s *env) printHandshake() error {
	conn, err := (&tls.Dialer{Config: s.secured}).DialContext(s.ctx, "tcp", s.cluster.Node(1).SecureAddr)
	if err != nil {
		return err
	}
	defer conn.Close()
	state := conn.(*tls.Conn).ConnectionState()
	s.say("%s, %s", tls.VersionName(state.Version), tls.CipherSuiteName(state.CipherSuite))
	return nil
}

// compareTLS runs a load in plaintext, over TLS, and in plaintext again. The difference between the two plaintext runs is
// the machine's noise, and a smaller difference to TLS means nothing.
func (s *env) compareTLS(what string, plan load.Plan) error {
	var ways []measured
	for _, way := range []struct {
		name    string
		secured *tls.Config
	}{{"in plaintext", nil}, {"by TLS", s.secured}, {"in plaintext again", nil}} {
		t := traffic{topic: "tls", plan: plan, secured: way.secured}
		m, err := s.report(what+", "+way.name, t.until(min(s.GiB, tlsGiB)*harness.GiB))
		if err != nil {
			return err
		}
		ways = append(ways, m)
	}
	first := &ways[0]
	secured := &ways[1]
	again := &ways[2]
	s.say("%s: by TLS %s times the records a second of the first, in plaintext again %s times", what,
		table.Number(secured.rate()/first.rate()), table.Number(again.rate()/first.rate()))
	s.say("%s: CPU of all nodes a record: %s us in plaintext, %s by TLS, %s in plaintext again", what,
		table.Number(first.cpuMicros()), table.Number(secured.cpuMicros()), table.Number(again.cpuMicros()))
	return nil
}

// rate returns the throughput in records per second.
func (m *measured) rate() float64 { return m.side(0).Rate(m.Seconds) }

// cpuMicros returns the nodes' CPU time per record, including the warm-up.
func (m *measured) cpuMicros() float64 {
	return m.usage.CPU.Seconds() * 1e6 / float64(m.Ledger.Acknowledged())
}
