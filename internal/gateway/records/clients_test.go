package records

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chronik/chronik/internal/gateway/login"
	"github.com/chronik/chronik/internal/gateway/memory"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// No client of this test connects.
func TestClientsAreBoundedAndEndWhenIdle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cs := newClients(&Options{Gate: login.NewGate(login.Listener{}, login.Self{Advertised: "127.0.0.1:1"}), ClientsMax: 100,
			Memory: memory.NewBudget(8 * clientBytes)})
		with := func(user string, p purpose, use func(*lease) error) error {
			c := &call{Request: httptest.NewRequest(http.MethodGet, "/", nil)}
			c.Principal = model.Principal{Type: "User", Name: user}
			return cs.with(c, p, use)
		}
		open := func(want int) {
			t.Helper()
			synctest.Wait()
			cs.mu.Lock()
			defer cs.mu.Unlock()
			if len(cs.open) != want {
				t.Errorf("%d clients are open, want %d", len(cs.open), want)
			}
		}
		seen := map[*lease]bool{}
		note := func(l *lease) error { seen[l] = true; return nil }
		var hold func(more int) error
		hold = func(more int) error {
			if more > 0 {
				return with("ann", forReading, func(*lease) error { return hold(more - 1) })
			}
			if err := with("ann", forReading, note); rest.StatusOf(err) != 503 {
				t.Errorf("one user's reads have more than half of the clients: %v", err)
			}
			require.NoError(t, with("ann", forWriting, note))
			return with("bo", forReading, note)
		}
		require.NoError(t, hold(4))
		for i, user := range []string{"cy", "cy", "di", "ed", "flo"} {
			require.NoError(t, with(user, forWriting, note))
			open(min(6+max(i, 1), 8))
		}
		if len(seen) != 6 {
			t.Errorf("six owners have had %d clients", len(seen))
		}
		time.Sleep(idleMax)
		open(0)
	})
}
