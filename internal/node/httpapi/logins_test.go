package httpapi

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"

	"github.com/chronik/chronik/internal/gateway/memory"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/security/credential"
	"github.com/chronik/chronik/internal/security/sasl"
	"github.com/chronik/chronik/internal/testkit/require"
)

type noSCRAMUsers struct{ sasl.Credentials }

func (noSCRAMUsers) SCRAM(string, credential.Mechanism) (credential.SCRAM, bool) {
	return credential.SCRAM{}, false
}

func TestPasswordsOfOtherMachinesNeedTLS(t *testing.T) {
	a, err := sasl.New(sasl.Options{
		Config: sasl.Config{Mechanisms: []string{sasl.Plain}, Plain: map[string]string{"ann": "secret"}}, Credentials: noSCRAMUsers{},
	})
	require.NoError(t, err)
	f := func(url string, access Access, refusal int) {
		t.Helper()
		r := httptest.NewRequest(http.MethodGet, url, nil)
		r.SetBasicAuth("ann", "secret")
		l := newLogins(&Options{Access: access, Memory: memory.NewBudget(32 << 20),
			Authenticator: sasl.NewReplaceable(a), Logger: slog.New(slog.DiscardHandler)})
		if _, err := l.identify(httptest.NewRecorder(), r, netip.MustParseAddrPort("192.0.2.1:1")); rest.StatusOf(err) != refusal {
			t.Errorf("%s, %+v: %v", url, access, err)
		}
	}
	f("http://node/", Access{}, 403)
	f("http://node/", Access{PlaintextLogins: true}, 0)
	f("https://node/", Access{}, 0)
}
