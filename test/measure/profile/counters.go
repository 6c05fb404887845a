package profile

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/test/measure/harness"
)

// counters are a node's metrics and process statistics by name: totals since its start, or the difference of two readings.
type counters map[string]float64

// The names of the counters. The first group must be in /metrics, and the second comes from /proc.
const (
	recordsIn   = "kafka_server_brokertopicmetrics_messagesin_total"
	bytesIn     = "kafka_server_brokertopicmetrics_bytesin_total"
	batchesIn   = "kafka_server_brokertopicmetrics_totalproducerequests_total"
	bytesOut    = "kafka_server_brokertopicmetrics_bytesout_total"
	fetches     = "kafka_server_brokertopicmetrics_totalfetchrequests_total"
	syncs       = "chronik_group_commit_appends_count"
	synced      = "chronik_group_commit_appends_sum"
	syncedBytes = "chronik_group_commit_bytes_sum"
	allocated   = "go_memstats_alloc_bytes_total"
	objects     = "go_memstats_mallocs_total"
	collections = "chronik_gc_cycles_total"

	cpuSeconds  = "CPU seconds"
	voluntary   = "voluntary_ctxt_switches"
	involuntary = "nonvoluntary_ctxt_switches"
)

func metricNames() []string {
	return []string{recordsIn, bytesIn, batchesIn, bytesOut, fetches, syncs, synced, syncedBytes, allocated, objects, collections}
}

// countNode reads a node's counters.
func countNode(ctx context.Context, n *cluster.Node) (counters, error) {
	all, err := harness.Scrape(ctx, n)
	if err != nil {
		return nil, err
	}
	c, err := wanted(all)
	if err != nil {
		return nil, fmt.Errorf("node %d, /metrics: %w", n.ID, err)
	}
	return c, countProcess(n.PID(), c)
}

// wanted returns the wanted series, which have no labels.
func wanted(all harness.Metrics) (counters, error) {
	c := counters{}
	for _, name := range metricNames() {
		v, there := all[name]
		if !there {
			return nil, fmt.Errorf("there is no %s", name)
		}
		c[name] = v
	}
	return c, nil
}

// countProcess adds a process's context switches. Those of threads that have exited are lost, but Go ends few threads.
func countProcess(pid int, c counters) error {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/status", pid)) // the pattern is valid
	if len(threads) == 0 {
		return fmt.Errorf("process %d has ended", pid)
	}
	for _, thread := range threads {
		if err := countLines(thread, c, voluntary, involuntary); err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
	}
	return nil
}

// countLines adds the numbers of the lines of a file that have the names given.
func countLines(path string, c counters, names ...string) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	for line := range strings.Lines(string(text)) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), ":")
		if !slices.Contains(names, name) {
			continue
		}
		v, err := strconv.ParseFloat(strings.TrimSpace(value), 64)
		if err != nil {
			return err
		}
		c[name] += v
	}
	return nil
}

// since returns the increase over before.
func (c counters) since(before counters) counters {
	d := counters{}
	for name, v := range c {
		d[name] = v - before[name]
	}
	return d
}

// sum adds up the counters of several nodes.
func sum(nodes []counters) counters {
	s := counters{}
	for _, c := range nodes {
		for name, v := range c {
			s[name] += v
		}
	}
	return s
}
