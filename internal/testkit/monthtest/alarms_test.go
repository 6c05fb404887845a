package monthtest

import (
	"context"
	"fmt"
	"log/slog"
	"math/bits"
	"regexp"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/client/admin/doctor"
	"github.com/chronik/chronik/internal/client/admin/doctor/gather"
	"github.com/chronik/chronik/internal/client/admin/health"
	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/testkit/require"
)

// alarming matches the gauges on which monitoring/ has an alert, if they are not 0.
var alarming = regexp.MustCompile(`^(chronik_(storage_alarms|cluster_lost_replicas|replication_stalled_replicas|log_dir_full)|` +
	`kafka_controller_kafkacontroller_(fencedbroker|offlinepartitions)count|kafka_log_logcleanermanager_uncleanable_partitions_count|` +
	`kafka_server_replicamanager_(underreplicatedpartitions|(underminisrpartition|offlinereplica|partitionswithlatetransactions)count))` +
	`(\{.*\})? [1-9]`)

// checkAlarms asks the metrics, the health check and perhaps the doctor, hours after the last restart. While a node is away there
// must be an alarm, and otherwise there must be none.
func (m *month) checkAlarms(withDoctor bool) {
	var alarms []string
	running, strays := 0, time.Now().Before(m.straysUntil)
	for id, n := range m.up {
		running++
		for _, line := range m.scrape(n) {
			if alarming.MatchString(line) && (!strays || !strings.Contains(line, string(nodeinfo.RecordsSetAside))) {
				alarms = append(alarms, fmt.Sprintf("node %d has %s", id, line))
			}
		}
	}
	state, err := survey.Take(m.t.Context(), m.operator, time.Minute)
	if err != nil {
		m.report("the survey has failed", err)
		return
	}
	state.Inspect(m.t.Context(), m.operator, time.Minute)
	verdict := health.Examine(state)
	if running < len(m.nodes) {
		if len(alarms) == 0 || verdict.Status == health.Healthy {
			m.report("a node is away without an alarm", verdict.Status)
		}
		return
	}
	for _, finding := range verdict.Findings {
		if !strays || string(finding.Kind) != string(nodeinfo.RecordsSetAside) {
			alarms = append(alarms, finding.Headline())
		}
	}
	if len(alarms) > 0 {
		m.report("an alarm lasts", alarms)
	}
	if withDoctor {
		m.askDoctor()
	}
}

func (m *month) askDoctor() {
	// The checks of hosts would look at the machine that runs the test.
	report, err := gather.Examine(m.t.Context(), gather.Options{Client: m.options(), Skip: []string{"host"}})
	require.NoError(m.t, err)
	for _, entry := range report.Ordered() {
		if entry.Status >= doctor.Unchecked {
			m.report(fmt.Sprint("the doctor finds ", entry.Checks), entry.What)
		}
	}
}

// warningHoursMax is in how many hours of a day the nodes may log the same warning. No day has restarts in more.
const warningHoursMax = 2

func (m *month) checkWarnings() {
	m.mu.Lock()
	today := m.warnings
	m.warnings = map[string]uint32{}
	m.mu.Unlock()
	for message, hours := range today {
		if count := bits.OnesCount32(hours); count > warningHoursMax {
			m.report("a warning repeats: "+message, fmt.Sprint("in ", count, " hours of a day"))
		}
	}
}

// nodeLog is a node's slog.Handler. It counts warnings, and reports errors.
type nodeLog struct {
	m  *month
	id int
}

func (l nodeLog) Enabled(_ context.Context, level slog.Level) bool { return level >= slog.LevelWarn }
func (l nodeLog) WithAttrs([]slog.Attr) slog.Handler               { return l }
func (l nodeLog) WithGroup(string) slog.Handler                    { return l }

func (l nodeLog) Handle(_ context.Context, r slog.Record) error {
	if l.m.nodes[l.id-1].process.Load() == nil {
		return nil // it is being stopped or killed
	}
	if r.Level >= slog.LevelError {
		var attrs []slog.Attr
		r.Attrs(func(a slog.Attr) bool { attrs = append(attrs, a); return true })
		l.m.report("an error is logged: "+r.Message, attrs)
		return nil
	}
	l.m.mu.Lock()
	defer l.m.mu.Unlock()
	l.m.warnings[r.Message] |= 1 << r.Time.Hour()
	return nil
}
