package large

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/tools/bench/stats"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/test/measure/harness"
)

// loseRack kills all nodes of a rack at once, and starts them again when all partitions have acknowledged records without them.
func (r *run) loseRack(ctx context.Context, withController bool) error {
	controller, err := r.nodes.View.AwaitController(ctx, 1)
	if err != nil {
		return err
	}
	rack, which := cluster.RackOf(controller+1), "a rack"
	if withController {
		rack, which = cluster.RackOf(controller), "the active controller's rack"
	}
	victims := slices.DeleteFunc(r.nodes.IDs(), func(id int) bool { return cluster.RackOf(id) != rack })
	if err := r.producers.Settle(ctx); err != nil {
		return err
	}
	profiles := r.startProfiles(ctx, victims)
	killed := time.Now()
	err = r.measure(ctx, which+" is killed", func() error { return r.kill(victims) })
	if err := errors.Join(err, profiles.Wait(), r.addTimeline(ctx, which, killed)); err != nil {
		return err
	}
	return r.timed(ctx, which+" returns, and leads again", func() error {
		if err := r.start(ctx, victims...); err != nil {
			return err
		}
		return r.electPreferred(ctx)
	})
}

// kill signals all nodes before it waits for the first.
func (r *run) kill(ids []int) (err error) {
	for _, id := range ids {
		err = errors.Join(err, r.nodes.Node(id).Process().Signal(syscall.SIGKILL))
	}
	for _, id := range ids {
		err = errors.Join(err, r.nodes.Node(id).Kill())
	}
	return err
}

// startProfiles starts CPU profiles of the nodes that will survive, if they are wanted.
func (r *run) startProfiles(ctx context.Context, victims []int) *errgroup.Group {
	var group errgroup.Group
	if r.Profiles == "" {
		return &group
	}
	for _, n := range r.nodes.Nodes {
		path := filepath.Join(r.Profiles, fmt.Sprintf("node%d.cpu.pprof", n.ID))
		if slices.Contains(victims, n.ID) {
			os.Remove(path) // of an earlier loss
			continue
		}
		group.Go(func() error {
			profile, err := harness.AdminPage(ctx, n, "/debug/pprof/profile?seconds=2")
			if err != nil {
				return err
			}
			return errors.Join(os.MkdirAll(r.Profiles, 0o755), os.WriteFile(path, profile, 0o644))
		})
	}
	const startTime = 300 * time.Millisecond
	_ = retry.Sleep(ctx, startTime) // the profiles fail too if ctx has ended
	return &group
}

// addTimeline adds when the stages of a failover ended. It reads the active controller's log, since polling would slow the nodes.
func (r *run) addTimeline(ctx context.Context, row string, killed time.Time) error {
	controller, err := r.nodes.View.AwaitController(ctx, r.nodes.Running()[0].ID)
	if err != nil {
		return err
	}
	text, err := os.ReadFile(r.nodes.Node(controller).LogPath)
	if err != nil {
		return err
	}
	for _, stage := range []struct{ message, column string }{
		{"Active controller", "a new controller is active"},
		{"Leader timeout", "the rack is fenced"},
		{"Elected new leader", "all leaders are elected"},
	} {
		var last time.Time
		for line := range bytes.Lines(text) {
			var entry harness.LogEntry
			if json.Unmarshal(line, &entry) == nil && strings.HasPrefix(entry.Msg, stage.message) {
				last = entry.Time
			}
		}
		cells := r.timeline.Row(row).Set(stage.column, "") // keeps the columns in order
		if last.After(killed) {
			cells.Add(stage.column, stats.Milliseconds(last.Sub(killed)))
		}
	}
	return nil
}
