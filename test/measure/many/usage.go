package many

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/internal/tools/nodes/process"
)

const (
	kibi = 1 << 10
	mebi = 1 << 20
	// quietPeriod is the wait before memory is measured, so that background work ends and free memory returns to the system.
	quietPeriod = 20 * time.Second
)

// memory is a node's memory and open files.
type memory struct {
	anonymous, resident, heap float64 // bytes
	files                     int
}

// measureMemory waits and then measures each node's memory. The first call records the baseline without partitions, and
// later calls print the growth per replica.
func (s *run) measureMemory(ctx context.Context) error {
	if err := retry.Sleep(ctx, quietPeriod); err != nil {
		return err
	}
	now := make(map[int]memory)
	for _, n := range s.cluster.Nodes {
		m, err := memoryOf(ctx, n)
		if err != nil {
			return err
		}
		now[n.ID] = m
	}
	if s.empty == nil {
		s.empty = now
		for _, n := range s.cluster.Nodes {
			m := now[n.ID]
			s.line(fmt.Sprintf("node %d without partitions", n.ID), "%8.1f MiB resident, %.1f anonymous, %.1f of it live heap; %d files",
				m.resident/mebi, m.anonymous/mebi, m.heap/mebi, m.files)
		}
		return nil
	}
	for _, n := range s.cluster.Nodes {
		m, before := now[n.ID], s.empty[n.ID]
		each := func(now, before float64) float64 { return (now - before) / kibi / float64(s.count()) }
		s.line(fmt.Sprintf("node %d, memory more a replica", n.ID),
			"%8.1f KiB anonymous (resident: %.1f, live heap: %.1f)   goal: 20 KiB;  %.1f MiB resident; %d files",
			each(m.anonymous, before.anonymous), each(m.resident, before.resident), each(m.heap, before.heap), m.resident/mebi, m.files)
	}
	return nil
}

// idle measures the CPU time of the idle nodes.
func (s *run) idle(ctx context.Context) error {
	before := make(map[int]float64)
	for _, n := range s.cluster.Nodes {
		ticks, err := process.Ticks(n.PID())
		if err != nil {
			return err
		}
		before[n.ID] = ticks
	}
	began := time.Now()
	if err := retry.Sleep(ctx, s.o.idle); err != nil {
		return err
	}
	seconds := time.Since(began).Seconds()
	for _, n := range s.cluster.Nodes {
		ticks, err := process.Ticks(n.PID())
		if err != nil {
			return err
		}
		share := (ticks - before[n.ID]) / process.TicksPerSecond / seconds
		s.line(fmt.Sprintf("node %d, idle", n.ID), "%8.2f %% of a core, over %.0f s   goal: 3 %%", 100*share, seconds)
	}
	return nil
}

// memoryOf measures a node's memory. The heap is measured after a garbage collection, and the other figures before it.
func memoryOf(ctx context.Context, n *cluster.Node) (m memory, err error) {
	if m.resident, err = process.ResidentBytes(n.PID()); err != nil {
		return m, err
	}
	if m.anonymous, err = process.AnonymousBytes(n.PID()); err != nil {
		return m, err
	}
	if m.files, err = process.Files(n.PID()); err != nil {
		return m, err
	}
	if _, err := adminGet(ctx, n, "/debug/pprof/heap?gc=1"); err != nil {
		return m, err
	}
	text, err := adminGet(ctx, n, "/metrics")
	if err != nil {
		return m, err
	}
	for line := range strings.Lines(text) {
		if value, found := strings.CutPrefix(line, "go_memstats_heap_alloc_bytes "); found {
			m.heap, err = strconv.ParseFloat(strings.TrimSpace(value), 64)
			return m, err
		}
	}
	return m, fmt.Errorf("node %d does not say how large its heap is", n.ID)
}

// adminGet fetches a path from a node's admin listener.
func adminGet(ctx context.Context, n *cluster.Node, path string) (string, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+n.AdminAddr()+path, http.NoBody)
	if err != nil {
		return "", err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		return "", fmt.Errorf("node %d: %s: %s", n.ID, path, response.Status)
	}
	return string(text), err
}

// logsLeft returns an error if a node still has a directory of the run's topics.
func (s *run) logsLeft() error {
	for _, n := range s.cluster.Nodes {
		entries, err := os.ReadDir(n.DataDir)
		if err != nil {
			return err
		}
		for _, e := range entries {
			if strings.HasPrefix(e.Name(), "many-") {
				return fmt.Errorf("%s is left", filepath.Join(n.DataDir, e.Name()))
			}
		}
	}
	return nil
}
