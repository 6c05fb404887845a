package httpserver

import (
	"bytes"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chronik/chronik/internal/platform/headroom"
)

func TestANewConnectionEvictsAnOldOne(t *testing.T) {
	const limit = 8
	for name, c := range map[string]struct{ busy, evicted int }{
		"the oldest idle one":                 {busy: 3, evicted: 3},
		"the oldest request, if few are idle": {busy: 7, evicted: 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var log bytes.Buffer
				all, began := newConnections(limit, slog.New(slog.NewTextHandler(&log, nil))), time.Now()
				var conns []net.Conn
				for i := range limit + 1 {
					_, conn := net.Pipe()
					conns = append(conns, conn)
					all.changed(conn, http.StateNew)
					if i < c.busy {
						all.changed(conn, http.StateActive)
					}
					time.Sleep(time.Millisecond)
				}
				if waited := time.Since(began); waited < evictionAgeMin {
					t.Errorf("a connection was evicted after %v", waited)
				}
				for i, conn := range conns {
					if closed := conn.SetDeadline(time.Time{}) != nil; closed != (i == c.evicted) {
						t.Errorf("connection %d: closed is %v", i, closed)
					}
				}
				all.changed(conns[c.evicted], http.StateIdle) // its goroutine has not noticed yet
				if all.count() != limit || !strings.Contains(log.String(), "ulimit -n") {
					t.Errorf("%d are open; logged:\n%s", all.count(), &log)
				}
			})
		})
	}
}

func TestTheUserWithTheMostRequestsMakesRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := newConnections(3, slog.New(slog.DiscardHandler))
		var conns []net.Conn
		for _, user := range []string{"bob", "ann", "ann", "cy"} {
			_, conn := net.Pipe()
			conns = append(conns, conn)
			all.changed(conn, http.StateNew)
			all.changed(conn, http.StateActive)
			all.attribute(conn, user)
			time.Sleep(time.Millisecond)
		}
		for i, conn := range conns {
			if closed := conn.SetDeadline(time.Time{}) != nil; closed != (i == 1) {
				t.Errorf("connection %d: closed is %v", i, closed)
			}
		}
	})
}

func TestConnectionsFollowTheMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const least, most = 3, 10
		all := newConnections(least, slog.New(slog.DiscardHandler))
		fit := func(usedMiB int64) {
			all.fit(headroom.Memory{LimitBytes: 100 << 20, UsedBytes: usedMiB << 20}, least, most)
		}
		fit(10)
		var conns []net.Conn
		for i := range most + 1 {
			_, conn := net.Pipe()
			conns = append(conns, conn)
			all.changed(conn, http.StateNew)
			if i == 1 {
				all.attribute(conn, "bob")
			}
			time.Sleep(time.Millisecond)
		}
		fit(79)
		if all.count() != most {
			t.Errorf("%d are open while the memory is not short", all.count())
		}
		fit(81)
		for i, conn := range conns {
			if open := conn.SetDeadline(time.Time{}) == nil; open != (i == 1 || i >= most-1) {
				t.Errorf("connection %d: open is %v", i, open)
			}
		}
	})
}
