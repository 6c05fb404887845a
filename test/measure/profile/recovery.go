package profile

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/test/measure/harness"
	"github.com/chronik/chronik/test/measure/table"
)

// The load ends when a node has the most to recover: just before its recovery points advance, which is after a minute or 768 MiB.
const (
	recoverySeconds = 55
	recoveryBytes   = 720 << 20
)

// progressInterval is the time between two looks at how much was produced.
const progressInterval = 200 * time.Millisecond

// recoveryShapes returns the loads after which recovery is measured.
func recoveryShapes() []shape {
	scheduled, _ := shapeNamed("partitions")
	full, _ := shapeNamed("partitions-full")
	flood, _ := shapeNamed("large")
	many := scheduled
	many.Partitions *= 10
	return []shape{scheduled, many, full, flood}
}

// recovery is how a node has come back after kill -9. Times count from the start of its process.
type recovery struct {
	loaded          time.Duration
	producedBytes   float64
	serving, inSync time.Duration
	replay, check   recoveryStep
}

// recoveryStep is a part of a recovery, as the node has logged it.
type recoveryStep struct {
	bytes int64
	took  string
}

func (s recoveryStep) String() string {
	if s.took == "" {
		return "nothing"
	}
	return fmt.Sprintf("%d MiB in %s", s.bytes>>20, s.took)
}

// measureRecoveries kills a node after each load, on a new cluster, and prints how long it takes to come back.
func measureRecoveries(ctx context.Context, o Options, out io.Writer) error {
	recoveries := table.New("Recovery after kill -9")
	defer recoveries.Print(out)
	for _, o.shape = range o.recoveries {
		o.env.Logf("%s", o.shape)
		var r recovery
		if err := withCluster(ctx, o, nil, func(nodes []*cluster.Node, t *traffic) error { return r.measure(ctx, o, nodes, t) }); err != nil {
			return fmt.Errorf("shape %s: %w", o.shape.name, err)
		}
		recoveries.Append(o.shape.String()).Add("written, MiB", r.producedBytes/harness.MiB).Add("load, s", r.loaded.Seconds()).
			Add("serves after, s", r.serving.Seconds()).Add("in all ISRs after, s", r.inSync.Seconds()).
			Set("replayed", r.replay.String()).Set("checked", r.check.String())
	}
	return nil
}

// measure kills a node as soon as the load has ended, and starts it again. So it has hardly anything to catch up on.
func (r *recovery) measure(ctx context.Context, o Options, nodes []*cluster.Node, t *traffic) error {
	began := time.Now()
	_, err := t.during(ctx, func() (err error) {
		for err == nil && r.producedBytes < recoveryBytes && time.Since(began) < o.length {
			if err = retry.Sleep(ctx, progressInterval); err == nil {
				var all harness.Metrics
				all, err = harness.Scrape(ctx, nodes...)
				r.producedBytes = all[bytesIn] // which is what each node has in its logs
			}
		}
		return err
	})
	r.loaded = time.Since(began)
	victim := nodes[0]
	if err := errors.Join(err, victim.Kill()); err != nil {
		return err
	}
	before, err := os.Stat(victim.LogPath)
	if err != nil {
		return err
	}
	started := time.Now()
	if err := victim.Start(); err != nil {
		return err
	}
	if err := harness.AwaitInSync(ctx, victim, time.Minute, readyInterval); err != nil {
		return err
	}
	r.inSync = time.Since(started)
	ready, entries, err := harness.AwaitReady(ctx, victim, before.Size())
	r.serving = ready.Sub(started)
	for _, entry := range entries {
		switch {
		case strings.HasPrefix(entry.Msg, "Replayed the journal"):
			r.replay = recoveryStep{entry.Bytes, entry.Took}
		case strings.HasPrefix(entry.Msg, "Recovered after an unclean shutdown"):
			r.check = recoveryStep{entry.Checked, entry.Took}
		}
	}
	return err
}
