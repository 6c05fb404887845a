package metrics

import (
	"maps"
	"testing"

	"github.com/chronik/chronik/internal/node/metrics/metricstest"
)

func TestWhatClientsChooseStaysInLabels(t *testing.T) {
	s := parse(t, metricstest.New(t, metricstest.Sources(t)))
	client := "client_id=" + metricstest.ForgingID + ",client_instance_id=AAAAAAAAAAAAAAAAAAAAAA,"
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
