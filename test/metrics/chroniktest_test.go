package metrics

import (
	"net/http"
	"testing"

	"github.com/chronik/chronik/chroniktest"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestChroniktestSettingsTurnOnTheAdminListenerAndTheRegistry(t *testing.T) {
	admin := "127.0.0.1:" + brokertest.FreePort(t)
	registry := "127.0.0.1:" + brokertest.FreePort(t)
	chroniktest.Start(t, chroniktest.Setting("admin.addr", admin), chroniktest.Setting("http.addr", registry),
		chroniktest.Setting("console.enable", "true")) // accepted, although there is no console
	defer http.DefaultClient.CloseIdleConnections()
	for _, page := range []string{admin + "/healthz", registry + "/subjects"} {
		response, err := http.Get("http://" + page)
		require.NoError(t, err)
		response.Body.Close()
		if response.StatusCode != http.StatusOK {
			t.Errorf("%s: %s", page, response.Status)
		}
	}
}
