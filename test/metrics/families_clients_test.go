package metrics

import (
	"maps"
	"net/netip"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/node/telemetry"
)

const forgingID = `a"} 1 \`

func pushingClients(time.Time) telemetry.Stats {
	return telemetry.Stats{Clients: 1, Counts: telemetry.Counts{Accepted: 2}, Pushers: []telemetry.Pusher{{
		Client: telemetry.Client{User: "User:ann", ID: forgingID, Address: netip.MustParseAddrPort("192.0.2.1:5")},
		Series: []telemetry.Series{
			{Labels: telemetry.Labels{Name: "lag", Topic: "orders"}, Value: 1.5},
			{Labels: telemetry.Labels{Name: "sent", Counter: true}, Value: 7},
		},
	}}}
}

func TestWhatClientsChooseStaysInLabels(t *testing.T) {
	s := parse(t, newMetrics(t, sources(t)))
	client := "client_id=" + forgingID + ",client_instance_id=AAAAAAAAAAAAAAAAAAAAAA,"
	for name, want := range map[string]map[string]float64{
		"chronik_client_value":         {client + "name=lag,topic=orders,user=User:ann": 1.5},
		"chronik_client_counted_total": {client + "name=sent,user=User:ann": 7},
		"chronik_client_info":          {"address=192.0.2.1," + client + "user=User:ann": 1},
	} {
		if got := s.values(name); !maps.Equal(got, want) {
			t.Errorf("%s is %v, want %v", name, got, want)
		}
	}
}
