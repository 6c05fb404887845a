package meter

import (
	"errors"
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/tools/nodes/process"
)

// Node is a process that is watched.
type Node struct {
	ID  int
	PID int
	// Metrics is the URL of its Prometheus metrics, or empty if it has none.
	Metrics string
}

// Usage is what nodes have used since Begin.
type Usage struct {
	Took             time.Duration
	CPU              time.Duration // of all nodes
	ResidentBytesMax float64       // the peak of the largest node
	// SyncsPerSecond is the highest fsync rate of any node, or -1 if it is unknown.
	SyncsPerSecond float64
}

// Meter watches nodes.
type Meter struct {
	nodes []Node
	began time.Time
	start []point // by node
}

// New returns a meter. Begin starts the measurement.
func New(nodes []Node) *Meter { return &Meter{nodes: nodes, start: make([]point, len(nodes))} }

// point is what a node has used since its start.
type point struct {
	ticks, syncs float64
}

// Begin starts a new interval. Like Usage, it returns an error if a node has exited.
func (m *Meter) Begin() error {
	for i, n := range m.nodes {
		if err := process.ResetResidentMax(n.PID); err != nil {
			return fmt.Errorf("node %d: %w", n.ID, err)
		}
		p, err := sample(n)
		if err != nil {
			return err
		}
		m.start[i] = p
	}
	m.began = time.Now()
	return nil
}

// Usage is what was used since Begin.
func (m *Meter) Usage() (Usage, error) {
	u := Usage{Took: time.Since(m.began), SyncsPerSecond: -1}
	for i, n := range m.nodes {
		p, err := sample(n)
		if err != nil {
			return u, err
		}
		most, err := process.ResidentBytesMax(n.PID)
		if err != nil {
			return u, ended(n, err)
		}
		const tick = 10 * time.Millisecond
		u.CPU += time.Duration(p.ticks-m.start[i].ticks) * tick
		u.ResidentBytesMax = max(u.ResidentBytesMax, most)
		if n.Metrics != "" {
			u.SyncsPerSecond = max(u.SyncsPerSecond, (p.syncs-m.start[i].syncs)/u.Took.Seconds())
		}
	}
	return u, nil
}

// sample reads a node's counters.
func sample(n Node) (point, error) {
	ticks, err := process.Ticks(n.PID)
	if err != nil {
		return point{}, ended(n, err)
	}
	p := point{ticks: ticks}
	if n.Metrics == "" {
		return p, nil
	}
	p.syncs, err = Scrape(n.Metrics, "kafka_log_logflushstats_logflushrateandtimems_count")
	return p, err
}

func ended(n Node, err error) error { return fmt.Errorf("node %d has ended: %w", n.ID, err) }

// Sum adds up a metric over all nodes. known is false if no node has metrics.
func (m *Meter) Sum(name string) (sum float64, known bool, err error) {
	for _, n := range m.nodes {
		if n.Metrics == "" {
			continue
		}
		value, failure := Scrape(n.Metrics, name)
		sum = sum + value
		known = true
		err = errors.Join(err, failure)
	}
	return sum, known, err
}
