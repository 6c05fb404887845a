package monthtest

import (
	"flag"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/testkit/inprocess"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

var wholeMonth = flag.Bool("month", false, "run TestMonth, which takes minutes")

const (
	day  = 24 * time.Hour
	week = 7 * day
	// inspectEvery is how often the nodes are measured and asked for alarms. It costs more CPU time than the hours in between.
	inspectEvery = 4 * time.Hour
)

func TestMonth(t *testing.T) {
	if !*wholeMonth {
		t.Skip("run make month")
	}
	virtual.Test(t, func(t *testing.T) {
		m := begin(t, nil)
		// Nodes restart only in the first half, since a restart would hide a leak from the comparison of the last two weeks.
		m.trouble = map[time.Duration]func(){
			6 * time.Hour:  func() { m.restart(stopped, 1); m.restart(stopped, 2); m.restart(stopped, 3) },
			12 * time.Hour: func() { m.restart(killed, m.controller()) },
			1 * day:        func() { m.end(powerLost, 3) },
			5 * day:        func() { m.restart(stopped, 2) },
			9 * day:        func() { m.start(3); m.straysUntil = time.Now().Add(week + time.Hour) },
			10 * day:       func() { m.restart(killed, 1); m.restart(killed, 2) },
			11 * day:       func() { m.restart(powerLost, 1, 2, 3) },
			12 * day:       func() { m.restart(stopped, 1, 2, 3) },
			13 * day:       func() { m.restart(powerLost, m.controller()) },
		}
		m.run(30 * day)
		for _, problem := range append(m.found(), growth(m.days[16:23], m.days[23:])...) {
			t.Error(problem)
		}
	})
}

// TestHours keeps the month's code working. It plants an expiry that is too early, which must be all that is found.
func TestHours(t *testing.T) {
	require.NotShort(t)
	virtual.Test(t, func(t *testing.T) {
		// By default a node looks for expired ids an hour after its start, which is when the test looks too.
		m := begin(t, map[string]any{"transactional.id.expiration.ms": 1, "transaction.remove.expired.transaction.cleanup.interval.ms": 1_500_000})
		m.trouble = map[time.Duration]func(){time.Hour: func() { m.restart(killed, m.controller()) }}
		m.run(2 * time.Hour)
		if found := m.found(); len(found) != 1 || !strings.Contains(found[0], "transactional id: expired early") {
			t.Errorf("found:\n%s", strings.Join(found, "\n"))
		}
		// They take 17 MiB. A buffer of 256 KiB for each of the coordinators' partitions would add 13.
		if heap := m.days[0][heapKiB] >> 10; heap > 25 {
			t.Errorf("three nearly empty nodes hold %d MiB", heap)
		}
	})
}

func TestALeakIsFound(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		m := begin(t, nil)
		before := m.measure()
		var leaked [][]byte
		for range 1000 {
			leaked = append(leaked, make([]byte, 4<<10))
			go func() { <-t.Context().Done() }()
		}
		found := growth([]usage{before}, []usage{m.measure()})
		runtime.KeepAlive(leaked)
		if len(found) != 3 || !strings.HasPrefix(found[0], "heap") || !strings.HasPrefix(found[2], "goroutines") {
			t.Errorf("found: %q", found)
		}
	})
}

// month is a cluster with its clients, and what has been seen of them. Only report, logged and the nodes' processes are used by other
// goroutines than the test's.
type month struct {
	t        *testing.T
	began    time.Time
	network  *inprocess.Network
	settings map[string]any
	nodes    [3]node
	clients
	kinds   []*kind
	trouble map[time.Duration]func() // by the time since the beginning, in whole hours
	// straysUntil is how long a node that was away may tell of the replicas that it has set aside, since their topics were
	// deleted meanwhile. It keeps them for a week (ADR 45).
	straysUntil time.Time
	days        []usage // the peaks of each day

	mu       sync.Mutex
	problems map[string]*problem
	warnings map[string]uint32 // by message: a bit for each hour of today in which it was logged
}

// problem is a failed check. The month goes on, so that one run finds all that it can.
type problem struct {
	first string
	count int
}

func begin(t *testing.T, settings map[string]any) *month {
	m := &month{
		t: t, began: time.Now(), network: inprocess.NewNetwork(time.Millisecond), settings: settings,
		problems: map[string]*problem{}, warnings: map[string]uint32{},
	}
	m.start(1, 2, 3)
	t.Cleanup(func() { m.end(killed, 1, 2, 3) })
	m.connect()
	m.kinds = m.allKinds()
	return m
}

// run makes a new thing of each kind every hour, and checks the cluster.
func (m *month) run(length time.Duration) {
	m.t.Log(usageHeading())
	var peak usage
	for now := time.Duration(0); now < length; {
		if trouble := m.trouble[now]; trouble != nil {
			trouble()
		}
		for _, k := range m.kinds {
			m.arrive(k)
		}
		now += time.Hour
		time.Sleep(time.Until(m.began.Add(now)))
		m.renewAdmin()
		dayEnds := now%day == 0 || now == length
		if dayEnds || now%inspectEvery == 0 {
			peak.raise(m.measure())
			m.checkAlarms(dayEnds)
		}
		for _, k := range m.kinds {
			m.checkExpiry(k)
		}
		if dayEnds {
			m.days = append(m.days, peak)
			m.t.Log(peak.row(len(m.days)))
			m.checkWarnings()
			peak = usage{}
		}
	}
}

// report records a problem. Of those with the same title, only the first one's detail is kept.
func (m *month) report(title string, detail any) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.problems[title] == nil {
		now := time.Since(m.began)
		m.problems[title] = &problem{first: fmt.Sprintf("on day %d at %v: %v", now/day+1, (now % day).Round(time.Second), detail)}
		m.t.Logf("%s, %s", title, m.problems[title].first)
	}
	m.problems[title].count++
}

func (m *month) found() (all []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, title := range slices.Sorted(maps.Keys(m.problems)) {
		all = append(all, fmt.Sprintf("%s, %d times, first %s", title, m.problems[title].count, m.problems[title].first))
	}
	return all
}
