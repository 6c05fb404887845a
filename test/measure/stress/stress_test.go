package stress

import (
	"crypto/tls"
	"net"
	"path/filepath"
	"testing"

	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/tools/bench/load"
	"github.com/chronik/chronik/internal/tools/bench/result"
	"github.com/chronik/chronik/test/measure/table"
)

func TestErrorsAreFoundInLogs(t *testing.T) {
	f := func(line string, want bool) {
		t.Helper()
		if got := isErrorLine(line); got != want {
			t.Errorf("%q: %t", line, got)
		}
	}
	f(`{"time":"2026-01-01T00:00:00Z","level":"ERROR","msg":"disk"}`, true)
	f(`{"time":"2026-01-01T00:00:00Z","level":"WARN","msg":"ERROR is a word"}`, false)
	f("panic: runtime error", true)
	f("fatal error: out of memory", true)
	f("ERROR [LogManager] disk (kafka.log.LogManager)", true)
	f("WARN [Controller] ERROR is a word", false)
	f("", false)
}

func TestTrafficEndsOnceEnoughWasAcknowledged(t *testing.T) {
	limited := traffic{}.until(250)
	ended := func() bool {
		select {
		case <-limited.early:
			return true
		default:
			return false
		}
	}
	for i, want := range []bool{false, false, true, true} {
		limited.second(load.Second{Number: i, Points: []result.Point{{Bytes: 100}}})
		if ended() != want {
			t.Errorf("after %d bytes it has ended: %t", 100*(i+1), ended())
		}
	}
}

func TestBlockedConsumersAreAViolation(t *testing.T) {
	f := func(want bool, records ...int64) {
		t.Helper()
		s := &env{results: table.New("")}
		var side result.Side
		for _, n := range records {
			side.Records += n
			side.Over = append(side.Over, result.Point{Records: n})
		}
		s.checkProgress(&side)
		if (s.violations == nil) != want {
			t.Errorf("%v: %v", records, s.violations)
		}
	}
	f(true, 1, 0, 0, 1)
	f(false, 0, 0)
	f(true, 5, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1)
	f(false, 5, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0)
}

// A client with the returned roots can connect to a server with the written keystore.
func TestTheCertificateIsTrusted(t *testing.T) {
	path := filepath.Join(t.TempDir(), "keystore.pem")
	roots, err := makeCertificate(path)
	require.NoError(t, err)
	identity, err := tls.LoadX509KeyPair(path, path)
	require.NoError(t, err)
	here, there := net.Pipe()
	defer here.Close()
	defer there.Close()
	answered := make(chan error, 1)
	go func() {
		answered <- tls.Server(there, &tls.Config{Certificates: []tls.Certificate{identity}}).Handshake()
	}()
	if err := tls.Client(here, &tls.Config{RootCAs: roots, ServerName: "localhost"}).Handshake(); err != nil {
		t.Errorf("the client: %v", err)
	}
	if err := <-answered; err != nil {
		t.Errorf("the server: %v", err)
	}
}
