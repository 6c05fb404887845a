package profile

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/tools/bench/machine"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

// The load ends when a node has the most to recover: just before its checkpoints begin, which is after a minute or 768 MiB.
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
	many.partitions *= 10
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
func measureRecoveries(ctx context.Context, o options, out io.Writer) error {
	for _, o.shape = range o.recoveries {
		fmt.Fprintf(out, "%s; load average %s\n", o.shape, machine.Load())
		var r recovery
		if err := withCluster(ctx, o, nil, func(nodes []node, t *traffic) error { return r.measure(ctx, o, nodes, t) }); err != nil {
			return fmt.Errorf("shape %s: %w", o.shape.name, err)
		}
		fmt.Fprintf(out, "  kill -9 after %.0f MiB in %.0f s: serves after %.2f s, in all ISRs after %.2f s (replayed %s; checked %s)\n",
			r.producedBytes/(1<<20), r.loaded.Seconds(), r.serving.Seconds(), r.inSync.Seconds(), r.replay, r.check)
	}
	return nil
}

// measure kills a node as soon as the load has ended, and starts it again. So it has hardly anything to catch up on.
func (r *recovery) measure(ctx context.Context, o options, nodes []node, t *traffic) error {
	began := time.Now()
	_, err := t.during(ctx, func() (err error) {
		for err == nil && r.producedBytes < recoveryBytes && time.Since(began) < o.length {
			if err = retry.Sleep(ctx, progressInterval); err == nil {
				r.producedBytes, err = producedBytes(ctx, nodes)
			}
		}
		return err
	})
	r.loaded = time.Since(began)
	victim := nodes[0]
	if err := errors.Join(err, victim.process.Kill()); err != nil {
		return err
	}
	before, err := os.Stat(victim.process.LogPath)
	if err != nil {
		return err
	}
	started := time.Now()
	if err := victim.process.Start(); err != nil {
		return err
	}
	if err := victim.awaitReady(ctx); err != nil {
		return err
	}
	r.inSync = time.Since(started)
	return cluster.Await(ctx, readyTimeout, readyInterval, func(context.Context) error {
		log, err := os.ReadFile(victim.process.LogPath)
		if err != nil {
			return err
		}
		return r.readLog(log[before.Size():], started)
	})
}

// producedBytes returns what all nodes have got from producers, which is what each has in its logs.
func producedBytes(ctx context.Context, nodes []node) (sum float64, _ error) {
	for _, n := range nodes {
		c, err := n.count(ctx)
		if err != nil {
			return 0, err
		}
		sum += c[bytesIn]
	}
	return sum, nil
}

// readLog takes the steps of a start from a node's log. It fails if the node does not serve yet.
func (r *recovery) readLog(log []byte, started time.Time) error {
	for line := range bytes.Lines(log) {
		var entry struct {
			Time    time.Time
			Msg     string
			Bytes   int64
			Checked int64 `json:"bytes_checked"`
			Took    string
		}
		switch {
		case json.Unmarshal(line, &entry) != nil: // incomplete, or of no interest
		case strings.HasPrefix(entry.Msg, "Replayed the journal"):
			r.replay = recoveryStep{entry.Bytes, entry.Took}
		case strings.HasPrefix(entry.Msg, "Recovered after an unclean shutdown"):
			r.check = recoveryStep{entry.Checked, entry.Took}
		case entry.Msg == "chronik is ready":
			r.serving = entry.Time.Sub(started)
			return nil
		}
	}
	return errors.New("the node has not logged that it is ready")
}
