package membership

import (
	"context"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/platform/retry"
)

// A controller of metadata.version 33's release or earlier ignores Heartbeat.Fitness. Under it, a node that cannot append has itself
// fenced for a moment, as the nodes of those releases do. It is then a follower wherever another node can lead.

const (
	// selfFencePauseMin and selfFencePauseMax bound the pause after that. It doubles while leadership keeps coming back, since the
	// other disks may be full too, and is the shortest again after selfFenceReset without a reason.
	selfFencePauseMin, selfFencePauseMax = time.Second, 10 * time.Minute
	selfFenceReset                       = time.Minute
)

// noteIgnoredFitness passes the report in a heartbeat to yieldUnderOlderController, if the controller has ignored it.
func (m *Member) noteIgnoredFitness(report *controller.Fitness, answer controller.HeartbeatAnswer) {
	if report == nil || answer.Verdict != nil || answer.Fenced || report.Grade == controller.Fit && len(report.Replicas) == 0 {
		return
	}
	select {
	case m.ignored <- report:
	default: // it pauses
	}
}

// yieldUnderOlderController runs until ctx ends.
func (m *Member) yieldUnderOlderController(ctx context.Context) {
	pauses, tries, pausedUntil := retry.Backoff{Min: selfFencePauseMin, Max: selfFencePauseMax}, 0, time.Time{}
	for {
		select {
		case report := <-m.ignored:
			if !m.leadsUnwritable(report) {
				continue
			}
		case <-ctx.Done():
			return
		}
		if time.Since(pausedUntil) > selfFenceReset {
			tries = 0
		}
		pause := pauses.Delay(tries)
		tries, pausedUntil = tries+1, time.Now().Add(pause)
		m.o.Logger.Warn("Moving leadership to other nodes: this node cannot append")
		if _, err := m.o.Router.Submit(ctx, controller.FenceBroker{Node: m.o.Node, Epoch: m.epoch()}); err != nil && ctx.Err() == nil {
			m.o.Logger.Warn("Cannot move leadership to other nodes", "error", err)
		}
		_ = retry.Sleep(ctx, pause)
	}
}

// leadsUnwritable reports whether this node refuses producers that another replica might serve.
func (m *Member) leadsUnwritable(report *controller.Fitness) bool {
	for topic, i := range controller.TransferableLeaderships(m.o.Quorum.Image(), m.o.Node) {
		listed := controller.UnfitReplica{PartitionRef: controller.PartitionRef{Topic: topic.ID, Partition: i}, Grade: controller.Unwritable}
		// Internal topics are written even on a full disk.
		if !topic.Internal && (report.Grade == controller.Unwritable || slices.Contains(report.Replicas, listed)) {
			return true
		}
	}
	return false
}
