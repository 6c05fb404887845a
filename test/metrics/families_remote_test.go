package metrics

import (
	"testing"

	"github.com/chronik/chronik/internal/node/metrics/metricstest"
)

func TestTieredStorage(t *testing.T) {
	s := metricstest.Sources(t)
	got := parse(t, metricstest.New(t, s))
	got.expect(t, map[string]series{
		"kafka_server_brokertopicmetrics_remotelogsizebytes":     {"": 9000, "topic=orders": 9000},
		"kafka_server_brokertopicmetrics_remotecopylagbytes":     {"": 70, "topic=orders": 70},
		"kafka_server_brokertopicmetrics_remotecopyerrors_total": {"": 1},
		"chronik_remote_local_bytes":                             {"": 5000, "topic=orders": 5000},
		"chronik_remote_copy_overdue_seconds":                    {"": 0},
		"chronik_remote_requests_total": {
			"operation=put": 4, "operation=get": 0, "operation=delete": 0, "operation=list": 0,
		},
		"chronik_restore_point_lag_seconds": {"": 1.5},
	})
	if lag := got.values("chronik_remote_copy_lag_seconds")["topic=orders"]; lag < 3600 {
		t.Errorf("what has waited for an hour lags by %v s", lag)
	}
}
