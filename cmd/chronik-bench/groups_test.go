package main

import (
	"encoding/json"
	"strings"
	"sync"
	"testing"

	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/tools/bench/result"
)

// Each group load runs at a small scale, against a broker with short intervals.
func TestLoadsOfGroups(t *testing.T) {
	t.Parallel()
	settings := []string{"group.share.min.record.lock.duration.ms=1000"}
	for _, kind := range []string{"group.consumer.", "group.share."} {
		settings = append(settings, kind+"min.heartbeat.interval.ms=20", kind+"heartbeat.interval.ms=20", kind+"assignment.interval.ms=0")
	}
	b := brokertest.Start(t, t.TempDir(), settings...)
	var loads sync.WaitGroup // they mostly wait
	defer loads.Wait()
	f := func(line string, holds func(result.Result) bool) {
		loads.Go(func() {
			code, out, errs := command(t, strings.Fields("groups "+line+" --format json --bootstrap-servers "+b.Addr)...)
			var r result.Result
			if err := json.Unmarshal([]byte(out), &r); code != exitOK || err != nil || !holds(r) {
				t.Errorf("%s: exit code %d, %v\n%s%s", line, code, err, out, errs)
			}
		})
	}
	f("join --members 2 --partitions 12 --joins 2", func(r result.Result) bool {
		return len(r.Joins) == 2 && r.Joins[0].Moved == 4 && r.Joins[1].Moved == 3 && r.Joins[0].Disturbed == 0 && r.Sides[0].Records == 2
	})
	f("heartbeats --groups 5 --warm-up 0 --duration 1", func(r result.Result) bool { return r.Sides[0].Records > 0 })
	f("queue --members 3 --partitions 2 --records 3001",
		func(r result.Result) bool { return r.Sides[0].Records == 3001 && r.Verified.Read == 6002 })
	f("redelivery --records 1 --lock 2", func(r result.Result) bool { return r.Sides[0].Records == 1 && r.Verified.Read == 2 })
}
