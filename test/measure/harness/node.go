package harness

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"time"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/internal/tools/nodes/process"
	"github.com/chronik/chronik/test/measure/meter"
)

// Usage is what the nodes have used during a step.
type Usage struct {
	Took     time.Duration
	Ticks    []float64 // the CPU time of each node that runs at the end, in units of 10 ms
	AllTicks float64
}

// CPUSeconds returns the CPU time of all nodes.
func (u Usage) CPUSeconds() float64 { return u.AllTicks / process.TicksPerSecond }

// Time runs a step, which may start and stop nodes. It only reads /proc, so it does not wake an idle node.
func (c *Cluster) Time(step func() error) (u Usage, err error) {
	before := map[int]float64{} // by process id
	for _, n := range c.Running() {
		if before[n.PID()], err = process.Ticks(n.PID()); err != nil {
			return u, err
		}
	}
	began := time.Now()
	if err := step(); err != nil {
		return u, err
	}
	u.Took = time.Since(began)
	for _, n := range c.Running() {
		ticks, err := process.Ticks(n.PID())
		if err != nil {
			return u, err
		}
		u.Ticks = append(u.Ticks, ticks-before[n.PID()])
		u.AllTicks += ticks - before[n.PID()]
	}
	return u, nil
}

// AdminPage fetches a path from a chronik node's admin listener.
func AdminPage(ctx context.Context, n *cluster.Node, path string) ([]byte, error) {
	return meter.Get(ctx, "http://"+n.AdminAddr()+path)
}

// LogEntry is a line of a chronik node's log, with the fields that scenarios read.
type LogEntry struct {
	Time    time.Time
	Msg     string
	Bytes   int64
	Checked int64 `json:"bytes_checked"`
	Took    string
}

// AwaitReady waits until a chronik node logs that it is ready, after byte logOffset of its log. It returns the time of
// that line, and the entries before it.
func AwaitReady(ctx context.Context, n *cluster.Node, logOffset int64) (at time.Time, before []LogEntry, err error) {
	err = cluster.Await(ctx, time.Minute, time.Millisecond, func(context.Context) error {
		text, err := os.ReadFile(n.LogPath)
		if err != nil {
			return err
		}
		before = nil
		for line := range bytes.Lines(text[logOffset:]) {
			var entry LogEntry
			switch {
			case json.Unmarshal(line, &entry) != nil: // incomplete, or of no interest
			case entry.Msg == cluster.ReadyMessage:
				at = entry.Time
				return nil
			default:
				before = append(before, entry)
			}
		}
		return fmt.Errorf("node %d has not logged that it is ready", n.ID)
	})
	return at, before, err
}
